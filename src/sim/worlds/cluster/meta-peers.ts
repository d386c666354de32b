/** Runs the cluster world's meta peers, and follows which of them leads. */
import { openMetaPeer, type MetaPeer } from '../../../meta/index.ts';
import type { RaftCore } from '../../../raft/core.ts';
import type { Effects } from '../../../raft/effects.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { leaderAmong, type Supervisor } from '../../kernel/supervisor.ts';
import type { Chronicle } from './chronicle.ts';
import { metaPeerOptions, type ClusterBugs } from './parts.ts';
import type { ClusterScenario } from './scenario.ts';

/** One incarnation of a meta peer. */
interface Running {
  /** Set once the peer has opened. */
  peer: MetaPeer | undefined;
  core: RaftCore | undefined;
  wasLeading: boolean;
}

interface Host {
  readonly simulation: Simulation;
  readonly scenario: ClusterScenario;
  readonly bugs: ClusterBugs;
  readonly supervisor: Supervisor;
  readonly chronicle: Chronicle;
  readonly health: { disturb(): void };
}

export class MetaPeers {
  readonly #host: Host;
  readonly #running = new Map<SimProcess, Running>();
  #lastLeader: MetaPeer | undefined;
  #leaders = 0;
  /** The latest term that has had a leader. */
  #ledTerm = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  /** The leader with the highest revision. A paused leader may seem to lead after its successor. */
  get lastLeader(): MetaPeer | undefined {
    return this.#lastLeader;
  }

  leader(): SimProcess | undefined {
    return leaderAmong(this.#running);
  }

  leadingPeer(): MetaPeer | undefined {
    const leader = this.leader();
    const peer = leader === undefined ? undefined : this.#running.get(leader)?.peer;
    return peer?.isLeading === true ? peer : undefined;
  }

  /** Whether it has a successor, which may have ended since. It can then confirm no read. */
  isDeposed(leader: SimProcess): boolean {
    return (this.#running.get(leader)?.core?.term ?? 0) < this.#ledTerm;
  }

  describe(process: SimProcess): string | undefined {
    const core = this.#running.get(process)?.core;
    return core === undefined ? undefined : `${core.role} ${core.term}`;
  }

  forget(process: SimProcess): void {
    this.#running.delete(process);
  }

  stepped(process: SimProcess): void {
    const running = this.#running.get(process);
    if (running?.peer === undefined) return;
    const { peer } = running;
    const { simulation, scenario, chronicle, health } = this.#host;
    chronicle.stepped(process, peer);
    // The state of a new shard is unknown until its nodes have reported it.
    if (peer.state.map.shards.length > scenario.options.shards) health.disturb();
    if (peer.isLeading && peer.state.revision >= (this.#lastLeader?.state.revision ?? 0)) {
      this.#lastLeader = peer;
    }
    if (peer.isLeading && !running.wasLeading) {
      this.#leaders += 1;
      if (this.#leaders > 1) health.disturb();
      simulation.note(process, 'leads');
      simulation.sometimes(this.#leaders > 1, 'cluster: a second leader takes over');
      simulation.signal('leading', process);
    }
    running.wasLeading = peer.isLeading;
  }

  open(process: SimProcess, runtime: Runtime): void {
    const { scenario, bugs, supervisor } = this.#host;
    const running: Running = { peer: undefined, core: undefined, wasLeading: false };
    this.#running.set(process, running);
    openMetaPeer(
      runtime,
      {
        ...metaPeerOptions(process.name, scenario, bugs),
        observer: {
          onStep: (core, _input, effects) => {
            running.core = core;
            this.#noteRoles(process, effects);
          },
        },
        onFailure: (error) => supervisor.gaveUp(process, error),
      },
      (opening) => {
        if (opening.error !== undefined) {
          supervisor.gaveUp(process, opening.error);
          return;
        }
        const { peer } = opening;
        running.peer = peer;
        peer.listen((error) => {
          if (error !== undefined) supervisor.gaveUp(process, error);
        });
      },
    );
  }

  #noteRoles(process: SimProcess, { events }: Effects): void {
    const { simulation } = this.#host;
    for (const event of events) {
      if (event.kind !== 'role') continue;
      simulation.note(process, `${event.role} of term ${event.term}`);
      if (event.role === 'leader') this.#ledTerm = Math.max(this.#ledTerm, event.term);
      if (event.role !== 'follower') simulation.signal(event.role, process);
    }
  }
}
