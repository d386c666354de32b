/** Watches the peers and nodes of the control plane world, and checks that leases do not overlap. */
import type { NodeId, ShardId } from '../../../model/index.ts';
import type { MetaPeer } from '../../../meta/index.ts';
import type { RaftCore } from '../../../raft/core.ts';
import type { Effects } from '../../../raft/effects.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { SimNode } from './node.ts';
import type { Revisions } from './revisions.ts';
import type { ControlScenario, Keeper } from './scenario.ts';
import { DRIFT_PPM_MAX } from '../../runner/draw.ts';

/** One incarnation of a meta peer. */
export interface Running {
  /** Set once it has opened. */
  peer: MetaPeer | undefined;
  core: Pick<RaftCore, 'role' | 'term'> | undefined;
  /** Undefined with an external store. */
  raft: RaftCore | undefined;
  wasLeading: boolean;
  revision: number;
  nodesSeen: number;
  mapSeen: number;
}

export class ControlObserver {
  readonly #simulation: Simulation;
  readonly #scenario: ControlScenario;
  readonly #keeper: Keeper;
  readonly #nodes: ReadonlyMap<SimProcess, SimNode>;
  readonly #revisions: Revisions;
  /** Whether each node was a primary with a lease at its last step. */
  readonly #hadLease = new Map<SimProcess, boolean>();
  readonly #nodeStates = new Map<NodeId, { readonly state: string; readonly bootId: string }>();
  readonly #primaries = new Map<ShardId, NodeId | null>();
  #leaders = 0;

  constructor(
    simulation: Simulation,
    scenario: ControlScenario,
    keeper: Keeper,
    nodes: ReadonlyMap<SimProcess, SimNode>,
    revisions: Revisions,
  ) {
    this.#simulation = simulation;
    this.#scenario = scenario;
    this.#keeper = keeper;
    this.#nodes = nodes;
    this.#revisions = revisions;
  }

  observePeer(process: SimProcess, running: Running, peer: MetaPeer): void {
    if (this.#keeper === 'store') this.#observeRole(process, running, peer);
    const view = peer.store.view();
    if (view.revision !== running.revision) {
      running.revision = view.revision;
      this.#revisions.reached(process.name, view);
    }
    if (peer.isLeading && !running.wasLeading) {
      this.#leaders += 1;
      this.#simulation.note(process, 'leads');
      this.#simulation.sometimes(this.#leaders > 1, 'control: a second leader takes over');
      this.#simulation.sometimes(
        this.#leaders > 1 && [...this.#nodes.values()].some(({ hasLease }) => hasLease),
        'control: a leader changes while nodes hold leases',
      );
      this.#simulation.signal('leading', process);
    }
    running.wasLeading = peer.isLeading;
    if (peer.isLeading) this.#observeCluster(process, running, peer);
  }

  #observeCluster(process: SimProcess, running: Running, { state }: MetaPeer): void {
    const { changes } = state;
    if (changes.nodes !== running.nodesSeen) {
      running.nodesSeen = changes.nodes;
      for (const { id, name, state: now, bootId } of state.nodes.values()) {
        const before = this.#nodeStates.get(id);
        this.#nodeStates.set(id, { state: now, bootId });
        if (now === before?.state && bootId === before.bootId) continue;
        this.#simulation.note(process, `${name} is ${now}`);
        this.#simulation.sometimes(now === 'down', 'control: a node is declared dead');
        this.#simulation.sometimes(
          before?.state === 'down' && now !== 'down' && bootId === before.bootId,
          'control: a node that was dead comes back with its memory',
        );
      }
    }
    if (changes.map === running.mapSeen) return;
    running.mapSeen = changes.map;
    for (const { id, primary } of state.map.shards) {
      const before = this.#primaries.get(id);
      this.#primaries.set(id, primary);
      if (before === undefined || before === primary) continue;
      this.#simulation.note(process, `shard ${id} gets a new primary`);
      this.#simulation.reachable('control: a shard fails over');
      this.#simulation.signal('failover', process);
    }
  }

  /** A lease starts or is renewed only in a step of its node, so checking then is enough. */
  observeNode(process: SimProcess, node: SimNode): void {
    const hasLease = node.hasLease && node.primaryOf.length > 0;
    const hadLease = this.#hadLease.get(process) ?? false;
    this.#hadLease.set(process, hasLease);
    this.#simulation.sometimes(
      hadLease && !node.hasLease && node.primaryOf.length > 0,
      'control: a primary’s lease runs out',
    );
    if (!hasLease || this.#clockHasStopped(process)) return;
    const shards = new Set(node.primaryOf);
    for (const [otherProcess, other] of this.#nodes) {
      if (other === node || !other.hasLease || this.#clockHasStopped(otherProcess)) continue;
      const shard = other.primaryOf.find((id) => shards.has(id));
      if (shard === undefined) continue;
      const message = `${process.name} (map ${node.mapEpoch}) and ${otherProcess.name} (map ${other.mapEpoch})`;
      throw new OracleViolation(
        'one-leased-primary',
        `${message} both hold a lease as primary of shard ${shard}`,
      );
    }
  }

  /** Whether the node is suspended, or both its clocks stopped and hid the expiry of its lease. */
  #clockHasStopped({ isAsleep, clock }: SimProcess): boolean {
    const { leaseMs, marginMs } = this.#scenario.options;
    const leaseUs = ((leaseMs - marginMs) * 1000) / (1 - DRIFT_PPM_MAX / 1_000_000);
    return isAsleep || clock.wasCoverageLost(this.#simulation.queue.nowUs, leaseUs);
  }

  /** Tracks the role of a peer with an external store, which has no Raft observer. */
  #observeRole(process: SimProcess, running: Running, peer: MetaPeer): void {
    const { role, term } = peer.raftStatus();
    if (role === running.core?.role && term === running.core.term) return;
    running.core = { role, term };
    this.#simulation.note(process, `${role} of term ${term}`);
    if (role !== 'follower') this.#simulation.signal(role, process);
  }

  stepped(process: SimProcess, core: RaftCore, { events }: Effects): void {
    const simulation = this.#simulation;
    for (const event of events) {
      if (event.kind === 'role') {
        simulation.note(process, `${event.role} of term ${event.term}`);
        if (event.role !== 'follower') simulation.signal(event.role, process);
      } else if (event.kind === 'snapshotInstalled') {
        simulation.note(process, `installs a snapshot of ${event.index}, term ${core.term}`);
        simulation.reachable('control: a peer that runs takes a snapshot in place of its state');
        simulation.signal('snapshotInstalled', process);
      }
    }
  }
}
