/** Calls out what nodes come to: points that campaigns must reach, and signals that faults wait for. */
import { DUTY, type Cluster } from '../../../node/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';

/** What is looked at in a cache node. */
interface WatchedNode {
  readonly cluster: Cluster | undefined;
  readonly stats: { readonly errorsByCode: ReadonlyMap<string, number> };
}

/** A node when it was last looked at. */
interface Seen {
  isOpen: boolean;
  stoodStillUs: number;
  /** The shards that it held back. */
  frozen: string;
  /** How often it has told clients that the cluster is down. */
  refusals: number;
}

function unseen(stoodStillUs: number): Seen {
  return { isOpen: false, stoodStillUs, frozen: '', refusals: 0 };
}

export class NodeSituations {
  readonly #simulation: Simulation;
  readonly #leader: () => SimProcess | undefined;
  /** By process. */
  readonly #seen: Array<Seen | undefined> = [];

  constructor(simulation: Simulation, leader: () => SimProcess | undefined) {
    this.#simulation = simulation;
    this.#leader = leader;
  }

  /** A node has taken a step. */
  stepped(process: SimProcess, node: WatchedNode, isOpen: boolean): void {
    const { cluster } = node;
    if (cluster === undefined) return;
    const seen = (this.#seen[process.id] ??= unseen(0));
    this.#lookAtRefusals(seen, node);
    const wasOpen = seen.isOpen;
    seen.isOpen = isOpen;
    if (wasOpen && !isOpen && cluster.routing.duties.includes(DUTY.primary)) {
      this.#simulation.reachable('cluster: a primary’s lease runs out');
    }
    if (isOpen && !cluster.hasLeader() && cluster.routing.duties.includes(DUTY.primary)) {
      this.#simulation.reachable('cluster: a primary serves without a leader');
    }
    this.#lookAtSleep(seen, process, cluster, isOpen);
    this.#lookAtFreezes(seen, process, cluster);
  }

  /** To be told of each node that has ended. */
  forget(process: SimProcess): void {
    this.#seen[process.id] = unseen(this.#seen[process.id]?.stoodStillUs ?? 0);
  }

  #lookAtRefusals(seen: Seen, { stats, cluster }: WatchedNode): void {
    const refusals = stats.errorsByCode.get('CLUSTERDOWN') ?? 0;
    if (refusals === seen.refusals) return;
    seen.refusals = refusals;
    // One that has just started knows of nobody, and says so.
    this.#simulation.sometimes(
      cluster?.routing.map.epoch !== 0,
      'cluster: a client is told that the cluster is down',
    );
  }

  #lookAtSleep(seen: Seen, { clock }: SimProcess, { routing }: Cluster, isOpen: boolean): void {
    if (clock.stoodStillUs === seen.stoodStillUs) return;
    seen.stoodStillUs = clock.stoodStillUs;
    if (!routing.duties.includes(DUTY.primary)) return;
    const point = isOpen ? 'and does not know that it slept' : 'and its lease is over';
    this.#simulation.reachable(`cluster: a primary wakes, ${point}`);
  }

  #lookAtFreezes(seen: Seen, process: SimProcess, { routing, states, replication }: Cluster): void {
    let frozen = '';
    for (const held of replication.shards) {
      if (held.isFrozen && held.role === 'primary' && states.isReady(held.id))
        frozen += `${held.id} `;
    }
    const before = seen.frozen;
    if (frozen !== '') {
      const leader = this.#leader();
      this.#simulation.sometimes(
        leader === undefined,
        'cluster: a shard is held back while its leader is dead',
      );
    }
    if (frozen === before) return;
    seen.frozen = frozen;
    this.#simulation.note(process, frozen === '' ? 'holds nothing back' : `holds back ${frozen}`);
    if (frozen.length > before.length) {
      this.#simulation.reachable('cluster: a shard is held back');
      this.#simulation.signal('frozen', process);
    }
    const letGo = before.split(' ').find((id) => id !== '' && !frozen.includes(`${id} `));
    this.#simulation.sometimes(
      letGo !== undefined && routing.duties[Number(letGo)] === DUTY.primary,
      'cluster: a shard is let go on',
    );
  }
}
