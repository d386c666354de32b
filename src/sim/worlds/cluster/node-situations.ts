/** Watches the nodes, and emits coverage points and the signals that trigger faults. */
import { SHARD_ROLE, type Cluster } from '../../../node/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';

/** The part of a cache node that is watched. */
interface WatchedNode {
  readonly cluster: Cluster | undefined;
  readonly stats: { readonly errorsByCode: ReadonlyMap<string, number> };
}

/** The last observed state of a node. */
interface Seen {
  isOpen: boolean;
  stoodStillUs: number;
  /** The ids of its frozen shards. */
  frozen: string;
  /** How many CLUSTERDOWN errors it has returned. */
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

  /** Called after each step of a node. */
  stepped(process: SimProcess, node: WatchedNode, isOpen: boolean): void {
    const { cluster } = node;
    if (cluster === undefined) return;
    const seen = (this.#seen[process.id] ??= unseen(0));
    this.#observeRefusals(seen, node);
    const wasOpen = seen.isOpen;
    seen.isOpen = isOpen;
    if (wasOpen && !isOpen && cluster.routing.shardRoles.includes(SHARD_ROLE.primary)) {
      this.#simulation.reachable('cluster: a primary’s lease runs out');
    }
    if (isOpen && !cluster.hasLeader() && cluster.routing.shardRoles.includes(SHARD_ROLE.primary)) {
      this.#simulation.reachable('cluster: a primary serves without a leader');
    }
    this.#observeSleep(seen, process, cluster, isOpen);
    this.#observeFreezes(seen, process, cluster);
  }

  /** Called when a node's process ends. */
  forget(process: SimProcess): void {
    this.#seen[process.id] = unseen(this.#seen[process.id]?.stoodStillUs ?? 0);
  }

  #observeRefusals(seen: Seen, { stats, cluster }: WatchedNode): void {
    const refusals = stats.errorsByCode.get('CLUSTERDOWN') ?? 0;
    if (refusals === seen.refusals) return;
    seen.refusals = refusals;
    // A node that has just started has no map and refuses everything, which does not count.
    this.#simulation.sometimes(
      cluster?.routing.map.epoch !== 0,
      'cluster: a client is told that the cluster is down',
    );
  }

  #observeSleep(seen: Seen, { clock }: SimProcess, { routing }: Cluster, isOpen: boolean): void {
    if (clock.stoodStillUs === seen.stoodStillUs) return;
    seen.stoodStillUs = clock.stoodStillUs;
    if (!routing.shardRoles.includes(SHARD_ROLE.primary)) return;
    const point = isOpen ? 'and does not know that it slept' : 'and its lease is over';
    this.#simulation.reachable(`cluster: a primary wakes, ${point}`);
  }

  #observeFreezes(
    seen: Seen,
    process: SimProcess,
    { routing, states, replication }: Cluster,
  ): void {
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
    const unfrozen = before.split(' ').find((id) => id !== '' && !frozen.includes(`${id} `));
    this.#simulation.sometimes(
      unfrozen !== undefined && routing.shardRoles[Number(unfrozen)] === SHARD_ROLE.primary,
      'cluster: a shard is let go on',
    );
  }
}
