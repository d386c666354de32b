/**
 * A simulated operator that replaces a meta peer whose disk is lost: it removes the peer from the
 * group and adds it again, as docs/operations.md describes. A run loses at most one disk, since a
 * group of three tolerates only one peer that has forgotten its votes and entries.
 */
import type { MetaPeer } from '../../../meta/index.ts';
import type { RaftCore } from '../../../raft/core.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { META_PEERS } from './scenario.ts';

const POLL_US = 1_000_000;
const TIMEOUT_MS = 2000;

interface Host {
  readonly simulation: Simulation;
  /** The port of the meta peers. */
  readonly port: number;
  /** The Raft core of a running process. */
  coreOf(process: SimProcess): RaftCore | undefined;
  leading(): { readonly process: SimProcess; readonly peer: MetaPeer } | undefined;
}

export class LostDisk {
  readonly #host: Host;
  #process: SimProcess | undefined;
  #isBack = false;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Call before each meta peer opens its data. */
  opens(process: SimProcess): void {
    if (process.life === 1 || process.disk.bytesUsed > 0 || this.#process === process) return;
    this.#process = process;
    this.#poll();
  }

  /** Whether the group can do without this peer from now on. */
  isSpare(process: SimProcess): boolean {
    const { simulation } = this.#host;
    const peers = META_PEERS.map((name) => simulation.processNamed(name));
    // A wiped peer that has not restarted yet has not been reported to `opens`.
    const lost = this.#process ?? peers.find((peer) => peer?.disk.bytesUsed === 0);
    return lost === undefined || lost === process || this.#votes(lost);
  }

  /** Whether a committed, non-joint configuration has the peer as a voter with its new disk. */
  #votes(lost: SimProcess): boolean {
    const { simulation, coreOf } = this.#host;
    const id = coreOf(lost)?.id;
    return simulation.processes.some((process) => {
      const log = coreOf(process)?.log;
      if (log === undefined || id === undefined) return false;
      const { voters, votersOutgoing } = log.configurationAt(log.commit);
      return voters.includes(id) && votersOutgoing.length === 0;
    });
  }

  #poll(): void {
    const { simulation } = this.#host;
    simulation.schedule(POLL_US, 'operator', () => {
      this.#bringBack();
      this.#poll();
    });
  }

  #bringBack(): void {
    const { simulation, port, coreOf, leading } = this.#host;
    const lost = this.#process;
    const id = lost === undefined ? undefined : coreOf(lost)?.id;
    const leader = leading();
    if (lost === undefined || id === undefined || leader === undefined) return;
    const { process, peer } = leader;
    if (coreOf(process)?.log.configuration.addresses.has(id) === true) {
      if (!this.#isBack && this.#votes(lost)) {
        this.#isBack = true;
        simulation.note(lost, 'votes again, with a new disk');
        simulation.reachable('control: a peer that lost its disk votes again');
      }
      return;
    }
    const { name } = lost;
    const isKnown = peer.peers().some((one) => one.name === name);
    const [method, body] = isKnown
      ? ['meta.remove', { name }]
      : ['meta.add', { name, address: `${name}:${port}` }];
    simulation.note(process, `receives the request ${method} ${name}`);
    process.enter(process.life, 'operator', () => peer.call(method, body, TIMEOUT_MS, () => {}));
  }
}
