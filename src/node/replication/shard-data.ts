/**
 * Manages the records of held shards: applies effects, runs full syncs, and starts the background
 * walks that a change of role needs.
 *
 * A shard's resync ends before any other task on its records begins. If the shard is split
 * meanwhile, all parts wait for that resync.
 */
import { shardBySlot, type ShardId, type ShardMap } from '../../model/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import { EffectApplier } from './effect-applier.ts';
import type { HeldShard } from './held-shard.ts';
import type { ReplicationOptions, ReplicationRules } from './replication-options.ts';
import { Resync } from './resync.ts';
import { isMemoryShort, WALK_BUCKETS } from './shard-records.ts';
import { ShardTasks, type ShardTask } from './shard-tasks.ts';
import { NOTHING } from './stream-history.ts';

export interface ShardDataHost {
  readonly isPrimary: (shard: ShardId) => boolean;
  /** A shard that this node leads can be served now. */
  readonly onCleared: (held: HeldShard) => void;
  readonly rules: Pick<ReplicationRules, 'buffersSync' | 'skipsOtherSlots'>;
}

export class ShardData {
  readonly #options: ReplicationOptions;
  readonly #host: ShardDataHost;
  readonly #applier: EffectApplier;
  readonly #tasks: ShardTasks;
  readonly #resyncs = new Map<ShardId, Resync>();
  /** The task that waits for the end of each shard's resync. */
  readonly #next = new Map<ShardId, { readonly held?: HeldShard; readonly task: ShardTask }>();

  constructor(options: ReplicationOptions, host: ShardDataHost) {
    this.#options = options;
    this.#host = host;
    this.#applier = new EffectApplier(options);
    const { runtime, spaces, itemsOf, isOverloaded, walkBuckets = WALK_BUCKETS } = options;
    this.#tasks = new ShardTasks({
      runtime,
      spaces,
      walkBuckets,
      itemsOf,
      isPrimary: host.isPrimary,
      isMemoryShort: () => isMemoryShort(spaces),
      isOverloaded,
      onPruned: options.onApplied,
    });
  }

  setMap(map: ShardMap): void {
    this.#tasks.shardBySlot = shardBySlot(map);
  }

  /** Call after `setMap`, for a shard that the map has split. The first part has its id. */
  split(parts: readonly ShardId[]): void {
    this.#tasks.split(parts);
    const resync = this.#resyncs.get(parts[0]);
    if (resync === undefined) return;
    const kind = this.#isClearing(parts[0]) ? 'clear' : 'assign';
    for (const part of parts) {
      this.#resyncs.set(part, resync);
      this.#next.set(part, { task: { kind } });
    }
    resync.abandon();
  }

  /** Removes all records, for a map whose slot ranges are unrelated to the last one's. */
  restart(map: ShardMap): void {
    this.#next.clear();
    for (const resync of new Set(this.#resyncs.values())) resync.cancel();
    this.setMap(map);
    for (const { id } of map.shards) this.#tasks.begin(id, { kind: 'clear' });
  }

  stop(): void {
    this.#tasks.stop();
    this.#next.clear();
    for (const resync of this.#resyncs.values()) resync.cancel();
  }

  /** Whether the shard could continue with the records that are here. */
  hasCopy(held: HeldShard): boolean {
    return held.hasCopy && !this.#isClearing(held.id);
  }

  #isClearing(shard: ShardId): boolean {
    return this.#tasks.isClearing(shard) || this.#next.get(shard)?.task.kind === 'clear';
  }

  /** The effects that follow are in another array. */
  beginBatch(): void {
    this.#options.onBatch();
    this.#applier.begin();
  }

  isValid(held: HeldShard, effects: Uint8Array, start: number, end: number): boolean {
    return this.#applier.isValid(held, effects, start, end);
  }

  /** @returns false if the effects are invalid, in which case none is applied */
  apply(held: HeldShard, effects: Uint8Array, start: number, end: number): boolean {
    invariant(held.role !== 'primary', "a primary applies another node's effects");
    if (!this.#applier.isValid(held, effects, start, end)) return false;
    const resync = this.#resyncs.get(held.id);
    if (resync !== undefined) return resync.add(effects, start, end);
    try {
      if (this.#host.rules.skipsOtherSlots(held)) this.#applier.applyOwn(held, effects, start, end);
      else this.#applier.apply(held, effects, start, end);
    } catch (error) {
      // Some of them have been applied, so the stream cannot be resumed: a full sync follows.
      held.resetForSync(held.hasCopy ? held.reached : NOTHING);
      held.mix();
      throw error;
    }
    return true;
  }

  /** See `FollowerHost`. */
  *storeInSteps(held: HeldShard, effects: Uint8Array, at: number): Generator<undefined, boolean> {
    const isPlain = !this.#resyncs.has(held.id) && !this.#host.rules.skipsOtherSlots(held);
    return isPlain && (yield* this.#applier.storeInSteps(held, effects, at));
  }

  /** Prepares for a full sync. Old records stay until it replaces them, unless obsolete. */
  beginSync(held: HeldShard, done: () => void): void {
    invariant(held.role !== 'primary', 'a full sync would replace the data of a primary');
    const isKept = this.hasCopy(held);
    held.resetForSync(isKept ? held.reached : NOTHING);
    const beginResync = (): void => {
      invariant(!this.#resyncs.has(held.id), 'a shard has two full syncs at once');
      this.#resyncs.set(held.id, this.#resyncOf(held));
      done();
    };
    this.#begin(held, isKept ? { kind: 'outdate', done: beginResync } : { kind: 'clear', done });
  }

  /** All of a full sync has arrived: `done` once it has replaced the old records. */
  finishSync(held: HeldShard, done: () => void): void {
    const resync = this.#resyncs.get(held.id);
    if (resync === undefined) done();
    else resync.complete(done);
  }

  /** This node has become the shard's primary. It is not served while `held.isClearing`. */
  lead(held: HeldShard, mustClear: boolean): void {
    if (mustClear) this.#begin(held, { kind: 'clear', done: () => this.#cleared(held) });
    else this.#begin(held, { kind: 'assign' });
    if (mustClear || this.#resyncs.has(held.id)) held.setClearing(true);
  }

  /** Makes the records evictable on a primary, and not evictable on a follower. */
  assign(held: HeldShard): void {
    if (!this.#isClearing(held.id)) this.#begin(held, { kind: 'assign' });
  }

  clear(held: HeldShard): void {
    this.#begin(held, { kind: 'clear' });
  }

  #begin(held: HeldShard, task: ShardTask): void {
    const resync = this.#resyncs.get(held.id);
    if (resync === undefined) {
      this.#tasks.begin(held.id, task);
      return;
    }
    this.#next.set(held.id, { held, task });
    if (task.kind === 'clear' && this.#shardsOf(resync).length === 1) resync.cancel();
    else resync.abandon();
  }

  #shardsOf(resync: Resync): ShardId[] {
    return [...this.#resyncs].flatMap(([shard, own]) => (own === resync ? [shard] : []));
  }

  #resyncEnded(resync: Resync): void {
    for (const shard of this.#shardsOf(resync)) {
      this.#resyncs.delete(shard);
      const { held, task } = this.#next.get(shard) ?? {};
      this.#next.delete(shard);
      if (task !== undefined) this.#tasks.begin(shard, task);
      if (task?.kind !== 'clear' && held?.isClearing === true) this.#cleared(held);
    }
  }

  #cleared(held: HeldShard): void {
    held.setClearing(false);
    this.#host.onCleared(held);
  }

  #resyncOf(held: HeldShard): Resync {
    const { runtime, spaces, readers } = this.#options;
    const resync: Resync = new Resync(held, {
      runtime,
      spaces,
      isBuffered: this.#host.rules.buffersSync(),
      finishReads: () => readers?.finishReads([held.id]),
      isRead: () => readers?.isRead(held.id) === true,
      apply: (effects, start, end) => {
        this.beginBatch();
        this.#applier.apply(held, effects, start, end, true);
        // The link may be in the middle of a frame.
        this.#applier.begin();
      },
      prune: (done) => this.#tasks.beginAll(this.#shardsOf(resync), { kind: 'prune', done }),
      onEnd: () => this.#resyncEnded(resync),
    });
    return resync;
  }
}
