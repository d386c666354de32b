/**
 * A model for tests of moves: the real key space and controller loops, with model nodes that get
 * pushes late or never. The test takes the steps, in any order.
 *
 * Checked at each step: only the primary in the store acknowledges writes; a new primary has
 * every acknowledged write; and no commit drops a replica that the primary still counts, or leaves
 * a shard with fewer complete copies than both its earlier and its desired number.
 */
import {
  asEpoch,
  asShardId,
  FIRST_COUNTERS,
  holders,
  isMoveOver,
  METADATA_KEYS,
  nodeIdOfName,
  placeShards,
  replicaSet,
  roleOf,
  type HeartbeatCall,
  type Move,
  type NodeId,
  type NodeRecord,
  type PlannedMove,
  type ReportCall,
  type Shard,
  type ShardMap,
  type ShardReport,
} from '../../../model/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { FleetWatch } from '../../fleet/index.ts';
import {
  watchOf,
  nodeRecord,
  heartbeatFrom,
  shardReport,
  TestStore,
} from '../../fleet/test-support.ts';
import { Change, type ControllerLoop, type NodePush } from '../../change/index.ts';
import { put } from '../../store/test-support.ts';
import { CONTROLLER_RULES, type ControllerRules } from '../../rules.ts';
import { MoveLoop } from './moves.ts';
import { RepairLoop } from './repair.ts';

const COPY_STEPS = 3;

/** A node's copy of a shard. */
interface Copy {
  epoch: number;
  offset: number;
  /** The remaining steps of its full sync; 0: it is complete. */
  toCopy: number;
  frozenBy: number | undefined;
  thawedBy: number;
}

class ModelNode {
  readonly id: NodeId;
  readonly name: string;
  map: ShardMap;
  isAlive = true;
  readonly copies = new Map<number, Copy>();
  readonly inbox: NodePush[] = [];

  constructor(name: string, map: ShardMap) {
    this.name = name;
    this.id = nodeIdOfName(name);
    this.map = map;
  }

  copyOf(shard: number): Copy {
    const copy = this.copies.get(shard) ?? {
      epoch: 0,
      offset: 0,
      toCopy: COPY_STEPS,
      frozenBy: undefined,
      thawedBy: -1,
    };
    this.copies.set(shard, copy);
    return copy;
  }
}

export class MoveModel {
  readonly #store = new TestStore();
  readonly state = this.#store.state;
  readonly nodes: ModelNode[];
  readonly #rules: ControllerRules;
  #fleet = this.#watch();
  #loops: ControllerLoop[] = [];
  #reports = new Map<number, Map<NodeId, ReportCall>>();
  #heartbeats = new Map<NodeId, HeartbeatCall>();
  /** Commits with an unknown outcome, which may still be applied. */
  readonly #late: Change[] = [];
  /** The acknowledged offset of each shard. */
  readonly #acknowledged: number[];
  nowUs = 0;
  /** The age of every node's last heartbeat. */
  heardAgoMs = 0;

  constructor(settings: {
    nodes: number;
    shards: number;
    replicas: number;
    rules?: ControllerRules;
  }) {
    const { shards: shardCount, replicas } = settings;
    this.#rules = settings.rules ?? CONTROLLER_RULES;
    const names = Array.from({ length: settings.nodes }, (_, index) => `n${index}`);
    const records = names.map((name) => nodeRecord(name));
    const epoch = asEpoch(1);
    // The last node is new: it holds nothing.
    const map = placeShards({ shardCount, replicas, nodes: records.slice(0, -1), epoch });
    this.nodes = names.map((name) => new ModelNode(name, map));
    this.#acknowledged = map.shards.map(() => 0);
    for (const shard of map.shards) {
      for (const id of replicaSet(shard)) {
        Object.assign(this.#node(id).copyOf(shard.id), { epoch: 1, toCopy: 0 });
      }
    }
    this.#store.commit([
      put(METADATA_KEYS.settings, { id: 'c', shardCount, replicas, createdAtMs: 0 }),
      put(METADATA_KEYS.epoch, epoch),
      put(METADATA_KEYS.counters, FIRST_COUNTERS),
      ...map.shards.map((shard) => put(METADATA_KEYS.shard(shard.id), shard)),
      ...records.map((record) => put(METADATA_KEYS.node(record.id), record)),
    ]);
    this.newLeader();
  }

  get moves(): readonly Move[] {
    return [...this.state.moves.values()];
  }

  indexOf(id: NodeId | null): number {
    return this.nodes.findIndex((node) => node.id === id);
  }

  /** Repeats `round` until the condition holds. */
  until(isSo: () => boolean, round: (model: MoveModel) => void): void {
    for (let rounds = 0; !isSo(); rounds++) {
      if (rounds === 3000) throw new Error(`never ${String(isSo)}: ${JSON.stringify(this.moves)}`);
      round(this);
    }
  }

  newLeader(): void {
    this.#fleet = this.#watch();
    this.#loops = [new MoveLoop(this.#rules), new RepairLoop()];
    this.#reports = new Map();
    this.#heartbeats = new Map();
    // The previous leader's pushes stay in flight.
  }

  #watch(): FleetWatch {
    return watchOf(
      this.state,
      {
        isAlive: (node) => this.#node(node).isAlive,
        heartbeatOf: (node) => this.#heartbeats.get(node),
        heardAgoMs: () => this.heardAgoMs,
      },
      (id) => this.#reports.get(id) ?? new Map(),
    );
  }

  begin(planned: readonly PlannedMove[]): void {
    const change = new Change(this.state, 0);
    change.begin(this.state.map, planned);
    this.#store.commit(change.transaction().changes);
  }

  /** Changes an open move, as the admin API does. */
  change(pick: number, change: Partial<Move>): void {
    const open = this.moves.filter((move) => !isMoveOver(move) && move.phase !== 'dropping');
    if (open.length === 0) return;
    const move = open[pick % open.length];
    this.#store.commit([put(METADATA_KEYS.move(move.id), { ...move, ...change })]);
  }

  setState(pick: number, state: NodeRecord['state']): void {
    const node = this.nodes[pick % this.nodes.length];
    const record = this.state.nodes.get(node.id);
    invariant(record !== undefined, 'the store does not have the node');
    this.#store.commit([put(METADATA_KEYS.node(node.id), { ...record, state })]);
  }

  /** Fails a replica or learner, or brings it back with its data. */
  setAlive(pick: number, isAlive: boolean): void {
    const node = this.nodes[pick % this.nodes.length];
    // Failover is not modelled, so primaries never fail.
    const leads = this.state.map.shards.some(({ primary }) => primary === node.id);
    if (leads || node.isAlive === isAlive) return;
    node.isAlive = isAlive;
    node.inbox.length = 0;
    this.#heartbeats.delete(node.id);
    this.setState(pick, isAlive ? 'up' : 'down');
  }

  /** Steps the loops. `fate` says when their commits are applied. */
  step(fate: 'now' | 'late' | 'never'): void {
    for (const loop of this.#loops) {
      const fleet = this.#fleet.tick(this.nowUs);
      const { commit, pushes } = loop.step(fleet, { nowUs: this.nowUs, wallMs: 0 });
      for (const push of pushes ?? []) {
        const node = this.#node(push.node);
        if (node.isAlive) node.inbox.push(push);
      }
      if (commit === undefined) continue;
      if (fate === 'now') this.#commit(commit);
      else if (fate === 'late') this.#late.push(commit);
    }
  }

  /** Applies the oldest commit whose outcome was unknown. */
  lateCommit(): void {
    const commit = this.#late.shift();
    if (commit !== undefined) this.#commit(commit);
  }

  /** Delivers or drops a node's oldest push. */
  deliver(pick: number, isLost: boolean): void {
    const node = this.nodes[pick % this.nodes.length];
    const push = node.inbox.shift();
    if (push !== undefined && !isLost && node.isAlive) this.#take(node, push);
  }

  /** Delivers all of a node's pushes. */
  deliverAll(index: number): void {
    while (this.nodes[index].inbox.length > 0) this.deliver(index, false);
  }

  pushMap(pick: number): void {
    const node = this.nodes[pick % this.nodes.length];
    if (!node.isAlive || node.map.epoch === this.state.map.epoch) return;
    const before = node.map;
    node.map = this.state.map;
    for (const shard of node.map.shards) {
      const copy = node.copyOf(shard.id);
      const role = roleOf(shard, node.id);
      if (role === undefined) {
        node.copies.set(shard.id, {
          epoch: 0,
          offset: 0,
          toCopy: COPY_STEPS,
          frozenBy: undefined,
          thawedBy: copy.thawedBy,
        });
      } else if (shard.epoch !== before.shards[shard.id].epoch) {
        copy.frozenBy = undefined;
        if (role === 'primary') copy.epoch = shard.epoch;
      }
    }
  }

  heartbeat(pick: number): void {
    const node = this.nodes[pick % this.nodes.length];
    if (node.isAlive) this.#heartbeats.set(node.id, heartbeatOf(node));
  }

  /** Acknowledges a write, if the node believes that it is the shard's primary. */
  write(pick: number, shard: number): void {
    const node = this.nodes[pick % this.nodes.length];
    const own = node.map.shards[shard % node.map.shards.length];
    const copy = node.copyOf(own.id);
    if (!node.isAlive || own.primary !== node.id || copy.frozenBy !== undefined) return;
    const truth = this.state.map.shards[own.id];
    invariant(
      truth.primary === node.id && truth.epoch === own.epoch,
      `${node.name} acknowledges for shard ${own.id} of another`,
    );
    invariant(copy.offset >= this.#acknowledged[own.id], `shard ${own.id} lost writes in a switch`);
    copy.offset += 10;
    this.#acknowledged[own.id] = copy.offset;
  }

  /** Advances a follower by one step of its full sync, or to the end of the stream. */
  follow(pick: number, shard: number): void {
    const node = this.nodes[pick % this.nodes.length];
    const own = node.map.shards[shard % node.map.shards.length];
    const role = roleOf(own, node.id);
    if (!node.isAlive || own.primary === null || role === undefined || role === 'primary') return;
    const primary = this.#node(own.primary);
    const source = primary.copyOf(own.id);
    if (!primary.isAlive || primary.map.shards[own.id].primary !== primary.id) return;
    const copy = node.copyOf(own.id);
    if (source.epoch < copy.epoch) return;
    if (copy.toCopy > 0) copy.toCopy--;
    if (copy.toCopy === 0) Object.assign(copy, { epoch: source.epoch, offset: source.offset });
  }

  /** Runs without faults until all moves have ended. */
  heal(): void {
    for (const [index] of this.nodes.entries()) this.setAlive(index, true);
    for (let round = 0; round < 3000; round++) {
      this.nowUs += 50_000;
      this.lateCommit();
      this.step('now');
      for (const [index, node] of this.nodes.entries()) {
        this.deliverAll(index);
        this.pushMap(index);
        for (const { id } of node.map.shards) {
          this.write(index, id);
          // Followers usually lag, even while writes are blocked.
          if (round % 5 === 0) this.follow(index, id);
        }
        this.heartbeat(index);
      }
      if (this.moves.every(isMoveOver) && this.#isQuiet() && round > 300) return;
    }
    throw new Error(`moves do not end: ${JSON.stringify(this.moves)}`);
  }

  get isAnythingFrozen(): boolean {
    return this.nodes.some((node) =>
      [...node.copies.values()].some(({ frozenBy }) => frozenBy !== undefined),
    );
  }

  /** The number of live nodes in the replica set that have a complete copy. */
  fullReplication(shard: Shard): number {
    return replicaSet(shard).filter((id) => {
      const node = this.#node(id);
      return node.isAlive && node.copyOf(shard.id).toCopy === 0;
    }).length;
  }

  #isQuiet(): boolean {
    return !this.isAnythingFrozen && this.#late.length === 0;
  }

  #take(node: ModelNode, push: NodePush): void {
    if (push.topic === 'freeze') {
      const { id, shard, epoch } = push.body;
      const copy = node.copyOf(shard);
      const own = node.map.shards[shard];
      const isPrimary = own.primary === node.id && own.epoch === epoch;
      if (!isPrimary || id < (copy.frozenBy ?? 0) || id <= copy.thawedBy) return;
      copy.frozenBy = id;
      this.#report(id, node, shard);
    } else if (push.topic === 'thaw') {
      const { id, shard } = push.body;
      const copy = node.copyOf(shard);
      copy.thawedBy = Math.max(copy.thawedBy, id);
      if (copy.frozenBy !== undefined && copy.frozenBy < id) copy.frozenBy = undefined;
    } else if (push.topic === 'seal') {
      for (const shard of push.body.shards) this.#report(push.body.id, node, shard);
    }
  }

  #report(id: number, node: ModelNode, shard: number): void {
    const { epoch, offset } = positionOf(node, shard);
    const position = { shard: asShardId(shard), epoch: asEpoch(epoch), offset, lagMs: 0 };
    const reports = this.#reports.get(id) ?? new Map<NodeId, ReportCall>();
    const before = reports.get(node.id)?.positions ?? [];
    const others = before.filter((other) => other.shard !== position.shard);
    reports.set(node.id, { id, nodeId: node.id, positions: [...others, position] });
    this.#reports.set(id, reports);
  }

  #commit(change: Change): void {
    const before = this.state.map;
    const { changes, compares } = change.transaction();
    this.#store.commit(changes, compares);
    for (const shard of this.state.map.shards) {
      const had = this.fullReplication(before.shards[shard.id]);
      const floor = Math.min(had, (this.state.settings?.replicas ?? 0) + 1);
      invariant(this.fullReplication(shard) >= floor, `shard ${shard.id} has a copy less`);
      this.#checkCounted(shard);
    }
  }

  /** A failover asks only the shard's holders, so the primary must not count any other node. */
  #checkCounted(shard: Shard): void {
    if (shard.primary === null) return;
    const { primary, epoch, replicas } = this.#node(shard.primary).map.shards[shard.id];
    if (primary !== shard.primary || epoch !== shard.epoch) return;
    for (const node of replicas) {
      invariant(
        holders(shard).includes(node),
        `the primary of shard ${shard.id} counts ${this.#node(node).name}, which has left`,
      );
    }
  }

  #node(id: NodeId): ModelNode {
    const found = this.nodes.find((node) => node.id === id);
    invariant(found !== undefined, 'the model does not have the node');
    return found;
  }
}

function positionOf(node: ModelNode, shard: number): { epoch: number; offset: number } {
  const { epoch, offset, toCopy } = node.copyOf(shard);
  return toCopy > 0 ? { epoch: 0, offset: 0 } : { epoch, offset };
}

function heartbeatOf(node: ModelNode): HeartbeatCall {
  const shards = node.map.shards.flatMap((shard): ShardReport[] => {
    const role = roleOf(shard, node.id);
    if (role === undefined) return [];
    const { frozenBy, toCopy } = node.copyOf(shard.id);
    const state = {
      role,
      isCaughtUp: toCopy === 0,
      ...(frozenBy === undefined ? {} : { frozenBy }),
    };
    return [shardReport({ shard: shard.id, ...positionOf(node, shard.id), ...state })];
  });
  return heartbeatFrom(node.id, { mapEpoch: node.map.epoch, shards });
}
