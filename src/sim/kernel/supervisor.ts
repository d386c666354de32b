/**
 * Shared by the worlds with Raft peers: finding the leader, and a process supervisor. A peer that
 * stops on an error is restarted, unless its disk is unrecoverable. After healing, only peers in
 * the core are restarted.
 */
import type { RaftCore } from '../../raft/core.ts';
import { StorageError } from '../../raft/index.ts';
import { InvariantError } from '../../base/runtime/index.ts';
import type { SimProcess } from './process.ts';
import { OracleViolation, type Simulation } from './simulation.ts';

/** The restart delay. */
const SUPERVISOR_US = 200_000;

export class Supervisor {
  isHealed = false;
  /** The processes that must converge. */
  core: readonly SimProcess[] = [];
  readonly #simulation: Simulation;
  readonly #world: string;
  readonly #lost = new Set<SimProcess>();

  /** @param world the prefix of its coverage points */
  constructor(simulation: Simulation, world: string) {
    this.#simulation = simulation;
    this.#world = world;
  }

  /** The processes whose disk is not lost. */
  get usable(): SimProcess[] {
    return this.#simulation.processes.filter((process) => !this.isLost(process));
  }

  isLost(process: SimProcess): boolean {
    return this.#lost.has(process);
  }

  healed(core: readonly SimProcess[]): void {
    this.isHealed = true;
    this.core = core;
  }

  isWanted(process: SimProcess): boolean {
    return !this.isHealed || this.core.includes(process);
  }

  /**
   * Handles a peer that stopped on a fatal error.
   *
   * @throws {OracleViolation} if the error is a failed assertion
   */
  gaveUp(process: SimProcess, error: Error): void {
    if (error instanceof InvariantError) {
      throw new OracleViolation('no-exception', `${process.name} stops: ${error.message}`);
    }
    this.#simulation.note(process, `stops: ${error.message}`);
    this.#simulation.reachable(`${this.#world}: a peer stops because of its disk`);
    if (error instanceof StorageError && error.code !== 'unusable' && error.code !== 'locked') {
      this.#lost.add(process);
    }
    process.kill();
    this.#simulation.schedule(SUPERVISOR_US, 'supervisor', () => {
      const mayStart = this.isWanted(process) && process.hasPower && !this.isLost(process);
      if (process.status === 'down' && mayStart) process.start();
    });
  }
}

/** Of the peers that consider themselves leader, the one with the highest term. */
export function leaderAmong(
  running: ReadonlyMap<SimProcess, { readonly core: Pick<RaftCore, 'role' | 'term'> | undefined }>,
): SimProcess | undefined {
  let leader: SimProcess | undefined;
  let term = 0;
  for (const [process, { core }] of running) {
    if (core?.role !== 'leader' || core.term <= term) continue;
    leader = process;
    term = core.term;
  }
  return leader;
}
