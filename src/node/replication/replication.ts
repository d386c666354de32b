/**
 * Manages the shards that a node holds. `applyMap` assigns the roles: a primary records the effect of
 * each change and sends it (`source-links.ts`), and its followers apply it (`follower-links.ts`).
 *
 * Guarantees:
 * - An effect is in the shard's stream before the command's reply is sent.
 * - A synced follower has, at each offset, exactly its primary's data there, less expired keys
 *   and deferred effects.
 * - No frame from a replaced primary changes a follower's data.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  asEpoch,
  followsFrom,
  ledSince,
  roleOf,
  SLOT_COUNT,
  splitsBetween,
  type Epoch,
  type NodeId,
  type Shard,
  type ShardId,
  type ShardMap,
} from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import { slotIn } from '../slots.ts';
import { AckWaits } from './ack-waits.ts';
import { Arrivals } from './arrivals.ts';
import { BacklogPool } from './backlog.ts';
import { DeferredEffects } from './deferred-effects.ts';
import { DeposedReports } from './deposed-reports.ts';
import type { FollowerHost } from './follower-host.ts';
import { FollowerLinks } from './follower-links.ts';
import { HeldShard } from './held-shard.ts';
import type { PrimaryTerm } from './primary-term.ts';
import type { LinkFacts } from './link-facts.ts';
import type { NodeAddresses } from './reach.ts';
import {
  REPLICATION_RULES,
  type ReplicationOptions,
  type ReplicationRules,
} from './replication-options.ts';
import { ShardData } from './shard-data.ts';
import { freeShareOf } from './shard-records.ts';
import { SourceLinks } from './source-links.ts';
import { divide } from './split.ts';
import { NOTHING, type StreamPosition } from './stream-history.ts';
import type { Ranges } from './string-patches.ts';
import { StreamWriter } from './stream-writer.ts';

export class Replication {
  /** Called when a shard's stale records are gone, so that it can be served. */
  onCleared: ((held: HeldShard) => void) | undefined;
  /** Called when a full sync completes, this node becomes a primary, or reachability changes. */
  onProgress: (() => void) | undefined;
  readonly deposed = new DeposedReports();
  readonly #options: ReplicationOptions;
  readonly #rules: ReplicationRules;
  readonly #pool: BacklogPool;
  readonly #held = new Map<ShardId, HeldShard>();
  readonly #bySlot = new Array<HeldShard | undefined>(SLOT_COUNT).fill(undefined);
  readonly sources: SourceLinks;
  /** Receives the changes that this node's commands make. */
  readonly writer: StreamWriter;
  readonly #following: FollowerLinks;
  readonly #waits = new AckWaits();
  readonly deferred: DeferredEffects;
  readonly arrivals = new Arrivals(this.#held, (held) => this.deferred.positionOf(held));
  readonly #data: ShardData;
  #shards: readonly Shard[] = [];

  constructor(options: ReplicationOptions) {
    this.#options = options;
    this.#rules = { ...REPLICATION_RULES, ...options.rules };
    const onAck = (held: HeldShard): void => this.#waits.acked(held.term);
    this.sources = new SourceLinks(options, this.#rules, this.#held, onAck);
    this.writer = new StreamWriter(options, this.#rules, this.sources.all);
    this.#pool = new BacklogPool(options.backlogBytesMax, (backlog, offset) => {
      for (const source of this.sources.all) source.sendAhead(backlog, offset);
    });
    const { runtime, spaces, clusterId, nodeId } = options;
    const data = new ShardData(options, {
      isPrimary: (shard) => this.isPrimary(shard),
      onCleared: (held) => this.onCleared?.(held),
      rules: this.#rules,
    });
    this.#data = data;
    this.deferred = new DeferredEffects(options, data, () => this.arrivals.report());
    const host: FollowerHost = {
      runtime,
      clusterId,
      nodeId,
      credentialFor: options.credentialFor,
      rules: this.#rules,
      readers: options.readers,
      deferred: this.deferred,
      domainOf: (namespace) => spaces.numbered(namespace),
      begin: () => data.beginBatch(),
      apply: (held, effects, start, end) => data.apply(held, effects, start, end),
      isValid: (held, effects, start, end) => data.isValid(held, effects, start, end),
      storeInSteps: (held, effects, start) => data.storeInSteps(held, effects, start),
      beginSync: (held, done) => data.beginSync(held, done),
      finishSync: (held, done) => data.finishSync(held, done),
      freeShare: () => freeShareOf(spaces),
      sinceBlockedUs: options.sinceBlockedUs,
      frameContinues: options.frameContinues,
      onReached: () => this.onProgress?.(),
      onWhole: () => this.onProgress?.(),
      onApplied: () => this.arrivals.report(),
    };
    this.#following = new FollowerLinks(host, this.#held, () => this.onProgress?.());
  }

  /** Whether some tenant limits unreplicated writes, so that each batch must be acknowledged at once. */
  setLimitsLag(limitsLag: boolean): void {
    if (limitsLag && !this.sources.limitsLag) this.writer.hurry();
    this.sources.limitsLag = limitsLag;
  }

  /** Applies the rest of each long frame whose shard the map changes: see `long-frame.ts`. */
  finishFramesFor({ shards }: ShardMap): void {
    const before = this.#shards;
    const changes = (id: ShardId): boolean =>
      shards.length !== before.length || !isDeepStrictEqual(shards[id], before[id]);
    for (const link of this.#following.all) link.finishFrameIf(changes);
  }

  /** Call when suspended work on a replica has ended: the stream goes before the next such work. */
  readEnded(): void {
    for (const link of this.#following.all) link.wake();
  }

  stop(done: () => void): void {
    for (const link of this.#following.all) link.finishFrame();
    this.#data.stop();
    this.#following.close();
    this.sources.stop(done);
  }

  held(shard: ShardId): HeldShard | undefined {
    return this.#held.get(shard);
  }

  isPrimary(shard: ShardId): boolean {
    return this.#held.get(shard)?.role === 'primary';
  }

  get shards(): Iterable<HeldShard> {
    return this.#held.values();
  }

  /** The shard of a slot that this node holds, in whatever role. */
  ofSlot(slot: number): HeldShard | undefined {
    return this.#bySlot[slot];
  }

  /** Whether a follower does not keep up with the slot's shard; without a slot, with any. */
  hasFollowerBehind(slot: number | undefined, isOfRepair = false): boolean {
    const held = slot === undefined ? undefined : this.ofSlot(slot);
    return [...this.sources.all].some((it) =>
      it.isBehind(held, this.#pool.bytesMax / 2, isOfRepair),
    );
  }

  get backlogBytes(): number {
    return this.#pool.bytesUsed;
  }

  /** Nodes in the map that this node has failed to connect to. */
  unreached(): NodeId[] {
    return this.#following.unreached();
  }

  /** The connections with other nodes. */
  links(): Array<LinkFacts & { readonly node: NodeId; readonly direction: 'to' | 'from' }> {
    const to = [...this.#following.all].flatMap(({ node, facts }) =>
      facts === undefined ? [] : [{ ...facts, node, direction: 'to' as const }],
    );
    const from = [...this.sources.all].flatMap(({ node, facts }) =>
      node === undefined ? [] : [{ ...facts, node, direction: 'from' as const }],
    );
    return [...to, ...from];
  }

  /** Assumes the roles that the map assigns to this node, and releases all other shards. */
  applyMap(map: ShardMap, addresses: NodeAddresses): void {
    const { nodeId } = this.#options;
    this.finishFramesFor(map);
    this.#applySlots(map);
    for (const shard of map.shards) {
      const role = roleOf(shard, nodeId);
      if (role === undefined) {
        this.#release(shard);
        continue;
      }
      const held = this.#hold(shard, role);
      invariant(held.role === role && held.epoch === shard.epoch, 'a shard disagrees with the map');
      held.setMembers(shard.replicas, shard.learners);
    }
    this.#following.applyMap(map, addresses);
    this.sources.dropGoneFollowers(map);
    // A new replica may already have acknowledged a pending write.
    this.#options.runtime.timers.defer(() => {
      for (const held of this.#held.values())
        if (held.role === 'primary') this.#waits.acked(held.term);
    });
  }

  /** Divides the shards that the map has split. Their parts then get their roles like any other. */
  #applySlots(map: ShardMap): void {
    const before = this.#shards;
    this.#shards = map.shards;
    if (!followsFrom(before, map.shards)) {
      for (const shard of before) this.#release({ ...shard, primary: null });
      this.#data.restart(map);
      return;
    }
    this.#data.setMap(map);
    const splits = splitsBetween(before, map.shards);
    if (splits.size === 0) return;
    this.writer.pump();
    for (const [{ id }, shards] of splits) {
      this.#data.split(shards.map((shard) => shard.id));
      const whole = this.#held.get(id);
      if (whole === undefined) continue;
      this.#following.unfollow(whole);
      this.sources.drop(whole);
      for (const part of divide(whole, shards, this.#rules)) this.#add(part);
      this.#waits.split(whole.term);
    }
    for (const source of this.sources.all) source.announceSplit();
    this.onProgress?.();
  }

  #add(held: HeldShard): void {
    this.#held.set(held.id, held);
    this.#bySlot.fill(held, held.slotFirst, held.slotLast + 1);
  }

  #hold(shard: Shard, role: HeldShard['role']): HeldShard {
    let held = this.#held.get(shard.id);
    if (held === undefined) {
      held = new HeldShard(shard, role, this.#pool);
      this.#add(held);
      if (role === 'primary') this.#lead(held, shard.epoch);
      return held;
    }
    held.emptyAt = shard.emptyAt ?? asEpoch(0);
    if (held.role === role && held.epoch === shard.epoch) return held;
    const isServing = held.role === 'primary' && !held.isFrozen && !held.isClearing;
    if (role === 'primary' && isServing && held.epoch >= ledSince(shard)) {
      held.continueIn(shard.epoch);
    } else if (role === 'primary') {
      this.#lead(held, shard.epoch);
    } else if (held.role !== 'primary' && held.epoch === shard.epoch) {
      // Between learner and replica only the role changes; the stream continues.
      held.role = role;
    } else {
      if (held.role === 'primary') this.#stepDown(held, shard);
      held.follow(role, shard.epoch);
      this.#following.unfollow(held);
    }
    return held;
  }

  #lead(held: HeldShard, epoch: Epoch): void {
    this.#following.unfollow(held);
    const mustClear = !this.#data.hasCopy(held);
    if (mustClear) held.resetForSync(NOTHING);
    else if (held.isBeingRenewed || held.isLacking) held.settle();
    held.lead(epoch, this.#options.runtime.clock.monotonicUs());
    this.sources.drop(held);
    this.onProgress?.();
    this.#data.lead(held, mustClear);
  }

  /** Writes that wait for replicas fail, unless the shard was handed over with all of them. */
  #stepDown(held: HeldShard, { primary, handedOver }: Shard): void {
    const isHandedOver = primary !== null && handedOver === held.epoch;
    const term = held.stepDown(isHandedOver ? primary : undefined);
    if (!isHandedOver) {
      held.supersededAtUs = this.#options.runtime.clock.monotonicUs();
      this.deposed.add(held, held.supersededAtUs);
    }
    this.sources.drop(held);
    this.#data.assign(held);
    const report = this.#waits.end(term, isHandedOver);
    // A waiting client runs its next command, which must see the whole new map.
    if (report !== undefined) this.#options.runtime.timers.defer(report);
  }

  /** Gives up a shard. Its records are removed in the background. */
  #release(shard: Shard): void {
    const held = this.#held.get(shard.id);
    if (held === undefined) return;
    this.#following.unfollow(held);
    if (held.role === 'primary') this.#stepDown(held, shard);
    this.#held.delete(held.id);
    this.#bySlot.fill(undefined, held.slotFirst, held.slotLast + 1);
    held.backlog.clear(0);
    this.#data.clear(held);
  }

  /**
   * Appends the new state of the key in `bytes[start, end)`, which a command has changed.
   *
   * @param ref its record; 0 if it was deleted
   * @returns the shard, whose stream now ends after this change
   */
  changed(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    slot: number,
    ref: number,
    ranges?: Ranges,
  ): HeldShard | undefined {
    const held = this.#bySlot[slot];
    if (held?.role !== 'primary') return undefined;
    this.writer.changed(held, domain, bytes, start, end, ref, ranges);
    return held;
  }

  /** Replicates an expiry or an eviction. */
  removed(domain: Domain, octets: Uint8Array, start: number, length: number): void {
    const held = this.#bySlot[slotIn(domain, octets, start, start + length)];
    // A frozen shard's position must not move. It only loses the expired keys that its followers remove too.
    if (held?.role !== 'primary' || held.isFrozen) return;
    this.writer.removed(held, domain, octets, start, length);
  }

  /** The error for creating a collection in this slot; undefined if that is allowed. */
  refusalOfCollections(slot: number): string | undefined {
    const node = this.#bySlot[slot]?.stringsOnlyNode;
    if (node === undefined) return undefined;
    return `ERR node ${node} replicates this key, and its release supports only strings: upgrade it first`;
  }

  /** Whether this node may evict the key: it must be the primary, and the shard not frozen. */
  mayEvict(domain: Domain, octets: Uint8Array, start: number, end: number): boolean {
    const held = this.#bySlot[slotIn(domain, octets, start, end)];
    return held?.role === 'primary' && !held.isFrozen;
  }

  /** Ends the loading of a primary's saved records, and keeps or removes them. */
  endLoad(held: HeldShard, isKept: boolean): void {
    invariant(held.role === 'primary', 'saved records were loaded into a replica');
    invariant(held.followers.size === 0, 'a shard was followed while it was being loaded');
    held.isLoading = false;
    this.#data.lead(held, !isKept);
  }

  /** Unblocks writes to the shard. */
  thaw(shard: ShardId): void {
    const held = this.#held.get(shard);
    if (held?.role !== 'primary') return;
    held.setFrozen(false);
    // Some of its records were taken out of the eviction order while it was frozen.
    this.#data.assign(held);
  }

  /** Calls `done` once `count` replicas have applied up to `offset`, or the term has ended. */
  whenAcked(
    term: PrimaryTerm,
    offset: number,
    count: number,
    done: (isAcked: boolean) => void,
  ): void {
    if (term.isAckedBy(count, offset)) return done(true);
    if (term.hasFailed(count, offset)) return this.#options.runtime.timers.defer(() => done(false));
    this.#waits.add(term, offset, count, done);
    this.writer.hurry();
  }

  /**
   * Sets an epoch fence against primaries below `epoch`, and returns the position of each shard. A
   * shard from a split that this node has yet to learn of is left out rather than reported as
   * empty, since the node may hold its parent.
   */
  seal(shards: readonly ShardId[], epoch: Epoch): Array<StreamPosition & { shard: ShardId }> {
    for (const link of this.#following.all) link.finishFrameOf(shards);
    this.fence(shards, epoch);
    const known = shards.filter((id) => id < this.#shards.length || this.#shards.length === 0);
    return known.map((shard) => ({ shard, ...(this.#held.get(shard)?.reached ?? NOTHING) }));
  }

  /** Only the fence, for a handover, which waits for the position. */
  fence(shards: readonly ShardId[], epoch: Epoch): void {
    for (const shard of shards) {
      const held = this.#held.get(shard);
      if (held !== undefined && epoch > held.epochMin) held.epochMin = asEpoch(epoch);
    }
  }
}
