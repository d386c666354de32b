/**
 * Slot → shard → what this node may do with it. Pure.
 *
 * The hot path reads only two typed arrays, `shardBySlot` and `shardRoles`. Any request that this node
 * cannot simply serve as the primary goes through `decide`, which may allocate.
 */
import {
  EMPTY_SHARD_MAP,
  roleOf,
  SLOT_COUNT,
  type MapNode,
  type NodeId,
  type Shard,
  type ShardId,
  type ShardMap,
} from '../../model/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import { EndpointBook, type Prove } from './endpoints.ts';
import type { RouteState } from './route-state.ts';

/** A node's role for a shard. */
export const SHARD_ROLE = Object.freeze({ none: 0, primary: 1, frozen: 2, replica: 3 });

/** The properties of a request that affect routing. */
export interface Access {
  readonly isWrite: boolean;
  /** The connection has sent READONLY. */
  readonly takesStale: boolean;
  /** It arrived on the replica port. */
  readonly isToReplica: boolean;
  /** It names channels, which a replica serves however stale its data is. */
  readonly isOfChannels: boolean;
  /** It arrived over TLS. */
  readonly isSecure?: boolean;
}

/** The inputs to a routing decision besides the map. */
export interface ServingConditions {
  /** Whether the lease is held. */
  readonly isLeased: boolean;
  /** Whether a renewal of the expired lease is still expected. */
  readonly isLeaseDue: boolean;
  /** How far the node's copy of a shard may be behind, in milliseconds, as far as it knows. */
  staleMs(shard: ShardId, role: 'primary' | 'replica'): number;
  readonly staleMsMax: number;
}

export type Verdict =
  | { readonly kind: 'serve' }
  /** Block the client until a handover ends or the lease is renewed. */
  | { readonly kind: 'hold'; readonly shard: ShardId }
  | { readonly kind: 'refuse'; readonly text: string };

/** Redis' error texts, where it has them. */
export const CLUSTER_ERRORS = Object.freeze({
  down: 'CLUSTERDOWN The cluster is down',
  notServed: 'CLUSTERDOWN Hash slot not served',
  noTls: 'CLUSTERDOWN the node of this slot has no TLS port',
  onlyTls: 'CLUSTERDOWN the node of this slot accepts only TLS clients',
  readOnly: "READONLY You can't write against a read only replica.",
  crossSlot: "CROSSSLOT Keys in request don't hash to the same slot",
});

const SERVE: Verdict = Object.freeze({ kind: 'serve' });
const DOWN: Verdict = Object.freeze({ kind: 'refuse', text: CLUSTER_ERRORS.down });

/** Tests replace these to inject bugs. */
export interface RoutingRules {
  /** Whether requests for a frozen shard are blocked. */
  holdsBack(shard: ShardId): boolean;
  /** Whether client-side caches are flushed when invalidations may be missed. */
  warnsReaders(): boolean;
}

export const ROUTING_RULES: RoutingRules = Object.freeze({
  holdsBack: () => true,
  warnsReaders: () => true,
});

export class Routing {
  readonly self: NodeId;
  readonly #rules: RoutingRules;
  map: ShardMap = EMPTY_SHARD_MAP;
  nodes: ReadonlyMap<NodeId, MapNode> = new Map();
  readonly endpoints: EndpointBook;
  /** All 0 before the first map, when no shard has a duty either. */
  readonly shardBySlot = new Int16Array(SLOT_COUNT);
  /** By shard. */
  shardRoles = new Uint8Array(1);
  /** Operations served since the start, by shard. */
  operations = new Float64Array(1);

  /** @param prove given if this node presents a certificate to other nodes */
  constructor(self: NodeId, rules: RoutingRules = ROUTING_RULES, prove?: Prove) {
    this.self = self;
    this.endpoints = new EndpointBook(self, prove);
    this.#rules = rules;
  }

  /** Applies a map. The caller must call `setFrozen` again for shards that are still frozen. */
  apply(map: ShardMap, nodes: readonly MapNode[]): void {
    invariant(map.epoch >= this.map.epoch, 'the epoch of the shard map has decreased');
    this.map = map;
    this.nodes = new Map(nodes.map((node) => [node.id, node]));
    this.endpoints.takeNodes(nodes);
    const shards = Math.max(1, map.shards.length);
    const operations = new Float64Array(shards);
    operations.set(this.operations.subarray(0, shards));
    this.operations = operations;
    this.shardRoles = new Uint8Array(shards);
    for (const shard of map.shards) {
      this.shardBySlot.fill(shard.id, shard.slotFirst, shard.slotLast + 1);
      this.shardRoles[shard.id] = shardRoleOf(shard, this.self);
    }
  }

  /** The map for a single-slot namespace, whose shard covers all slots. Unchanged if `slot` < 0. */
  mapOfSlot(slot: number): ShardMap {
    if (slot < 0) return this.map;
    const { epoch, shards } = this.map;
    const home = shards.at(this.shardBySlot[slot]);
    if (home === undefined) return this.map;
    return { epoch, shards: [{ ...home, slotFirst: 0, slotLast: SLOT_COUNT - 1 }] };
  }

  setFrozen(shard: ShardId, isFrozen: boolean): void {
    const shardRole = this.shardRoles.at(shard);
    const isBlocked = isFrozen && this.#rules.holdsBack(shard);
    if (shardRole === SHARD_ROLE.primary && isBlocked) this.shardRoles[shard] = SHARD_ROLE.frozen;
    else if (shardRole === SHARD_ROLE.frozen && !isFrozen)
      this.shardRoles[shard] = SHARD_ROLE.primary;
  }

  /** The node's role for the shard of a slot. */
  shardRoleOf(slot: number): number {
    return this.shardRoles[this.shardBySlot[slot]];
  }

  /** Whether the node is the primary of a slot, frozen or not. */
  isPrimaryOf(slot: number): boolean {
    const shardRole = this.shardRoleOf(slot);
    return shardRole === SHARD_ROLE.primary || shardRole === SHARD_ROLE.frozen;
  }

  isReplicaOf(slot: number): boolean {
    return this.shardRoleOf(slot) === SHARD_ROLE.replica;
  }

  /** Whether the node is a replica of a slot, or its primary and not frozen. */
  isServing(slot: number): boolean {
    return this.shardRoleOf(slot) === SHARD_ROLE.primary || this.isReplicaOf(slot);
  }

  /** Whether the topology assigns a slot to the endpoint that the client connected to. */
  isShownTo({ isToReplica }: Pick<Access, 'isToReplica'>, slot: number): boolean {
    return isToReplica ? this.shardRoleOf(slot) === SHARD_ROLE.replica : this.isPrimaryOf(slot);
  }

  /** Whether this node leads the slot in a map that may be an earlier one. */
  leadsIn(map: ShardMap, slot: number): boolean {
    if (map === this.map) return this.isPrimaryOf(slot);
    return map.shards.some(
      (it) => it.primary === this.self && it.slotFirst <= slot && slot <= it.slotLast,
    );
  }

  /** The present shards of those slots. */
  shardsLedIn(map: ShardMap): Shard[] {
    return this.map.shards.filter(({ slotFirst }) => this.leadsIn(map, slotFirst));
  }

  /** Whether a client may use this node for a slot, regardless of staleness. */
  shows(slot: number, client: Pick<Access, 'isToReplica'> & { readonly route: RouteState }) {
    if (this.shardRoleOf(slot) === SHARD_ROLE.replica)
      return client.isToReplica || client.route.readonlyMode;
    return this.isShownTo(client, slot);
  }

  /** Decides whether to serve, block or refuse a command on one slot. */
  decide(slot: number, access: Access, conditions: ServingConditions): Verdict {
    const shard = this.map.shards.at(this.shardBySlot[slot]);
    if (shard === undefined) return DOWN;
    const shardRole = this.shardRoles[shard.id];
    if (shardRole === SHARD_ROLE.none) return this.#elsewhere(shard, slot, access);
    const takesStale = access.takesStale && !access.isWrite;
    if (access.isToReplica && shardRole !== SHARD_ROLE.replica)
      return this.#elsewhere(shard, slot, access);
    if (shardRole === SHARD_ROLE.replica) {
      if (access.isToReplica && access.isOfChannels) return SERVE;
      const isFresh =
        takesStale && conditions.staleMs(shard.id, 'replica') <= conditions.staleMsMax;
      return isFresh ? SERVE : this.#elsewhere(shard, slot, access);
    }
    if (!conditions.isLeased) {
      const isFresh =
        takesStale && conditions.staleMs(shard.id, 'primary') <= conditions.staleMsMax;
      if (isFresh) return SERVE;
      return conditions.isLeaseDue ? { kind: 'hold', shard: shard.id } : DOWN;
    }
    if (shardRole === SHARD_ROLE.frozen && !takesStale) return { kind: 'hold', shard: shard.id };
    return SERVE;
  }

  #elsewhere(shard: Shard, slot: number, { isSecure = false }: Access): Verdict {
    return { kind: 'refuse', text: this.#redirectionTo(shard.primary, slot, isSecure) };
  }

  /** The `MOVED` error for a slot, or `CLUSTERDOWN` if the client cannot reach its primary. */
  redirection(slot: number, isSecure: boolean): string {
    const primary = this.map.shards.at(this.shardBySlot[slot])?.primary ?? null;
    return this.#redirectionTo(primary, slot, isSecure);
  }

  #redirectionTo(id: NodeId | null, slot: number, isSecure: boolean): string {
    const { nodes, unreached } = this.endpoints.for(isSecure);
    const primary = id === null ? undefined : nodes.get(id);
    if (id === null || primary === undefined) return CLUSTER_ERRORS.notServed;
    if (unreached.has(id)) return isSecure ? CLUSTER_ERRORS.noTls : CLUSTER_ERRORS.onlyTls;
    return `MOVED ${slot} ${primary.host}:${primary.port}`;
  }
}

function shardRoleOf(shard: Shard, self: NodeId): number {
  switch (roleOf(shard, self)) {
    case 'primary':
      return SHARD_ROLE.primary;
    case 'replica':
      return SHARD_ROLE.replica;
    case 'learner':
    case undefined:
      return SHARD_ROLE.none;
  }
}
