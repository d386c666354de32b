/**
 * A full sync of a shard for which this node already has data. It may be promoted at any point.
 *
 * Effects are buffered, and applied only once committed. Committed effects are always applied in
 * full, with or without the primary; the others are discarded if the sync is abandoned.
 *
 * - With enough free memory they are committed when all have arrived, and suspended reads have ended.
 *   A promoted node or a reader then has either the old state of the shard or the new one.
 * - Otherwise they are committed whenever no collection is unfinished. Each key is then either old
 *   or new.
 * - If a single collection does not fit, its old version is dropped, and the node reports offset 0:
 *   any other replica is preferred, and the receipt of a failover shows the loss. So it does if a key
 *   is missing because only a part of a long request is committed: see `shard-block.ts`.
 *
 * The buffer counts against the engine's memory limit.
 */
import { invariant, isRecoverable, type Runtime } from '../../base/runtime/index.ts';
import { Backlog, BacklogPool } from './backlog.ts';
import { EffectReader } from './effects.ts';
import type { HeldShard } from './held-shard.ts';
import { evictableBytesOf, type KeySpaces } from './shard-records.ts';
import { UnfinishedKeys } from './unfinished-keys.ts';

/** Records and buffers may take this share of the memory before a sync is applied key by key. */
const ATOMIC_SHARE = 0.8;
/** Each event loop turn applies slices of this size, up to a time limit and a count. */
const SLICE_BYTES = 4096;
const TURN_US = 500;
const SLICES_A_TURN = 16;
const READERS_POLL_MS = 5;

export interface ResyncHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'log'>;
  readonly spaces: KeySpaces;
  /** See `ReplicationRules.buffersSync`. */
  readonly isBuffered: boolean;
  /** Whether suspended work reads the shard. */
  isRead(): boolean;
  /** Runs that work to its end, now. */
  finishReads(): void;
  apply(effects: Uint8Array, start: number, end: number): void;
  /** Removes the old records that the sync has not replaced. */
  prune(done: () => void): void;
  /** Called when the sync ends, for any reason. */
  onEnd(): void;
}

export class Resync {
  readonly #held: HeldShard;
  readonly #host: ResyncHost;
  readonly #pool = new BacklogPool(Infinity, () => {});
  readonly #buffer = new Backlog(this.#pool, 0);
  readonly #unfinished = new UnfinishedKeys();
  readonly #reader = new EffectReader();
  /** Offsets in the buffer; at `#finished` no collection is unfinished. */
  #applied = 0;
  #committed = 0;
  #finished = 0;
  /** The run, as `HeldShard.halfApplied`, in whose steps `#finished` was set. */
  #finishedIn: object | undefined;
  /** Whether the rest of that run waits for a renamed collection. It may have the value of a deleted key. */
  #isTorn = false;
  #chargedBytes = 0;
  #state: 'receiving' | 'complete' | 'pruning' | 'ended' = 'receiving';
  #isAbandoned = false;
  #willStep = false;
  #done: (() => void) | undefined;

  constructor(held: HeldShard, host: ResyncHost) {
    this.#held = held;
    this.#host = host;
  }

  /**
   * Takes the next effects, which are valid: records of the sync, or changes from the stream.
   *
   * @returns false where the sync was abandoned
   */
  add(effects: Uint8Array, start: number, end: number): boolean {
    if (this.#isAbandoned) return false;
    this.#buffer.appendFrom(effects, start, end);
    const { renames } = this.#unfinished;
    const run = this.#held.halfApplied;
    this.#unfinished.scan(effects, start, end);
    if (this.#unfinished.isEmpty) {
      this.#finished = this.#buffer.end;
      this.#finishedIn = run;
      this.#isTorn = false;
    } else if (run !== undefined && run === this.#finishedIn) {
      this.#isTorn ||= this.#unfinished.renames > renames;
    }
    if (this.#state === 'receiving' && this.#host.isBuffered) this.#commitForMemory();
    else this.#committed = this.#buffer.end;
    // At least as much as has arrived: the buffer drains however fast the primary writes.
    const until = Math.min(this.#committed, this.#applied + end - start);
    while (this.#applied < until) this.#applySlice();
    this.#advance();
    return true;
  }

  /** Call after the last record. Calls `done` once the old ones are replaced, unless abandoned. */
  complete(done: () => void): void {
    if (this.#isAbandoned || this.#state === 'ended') return;
    // No further read begins from here on.
    this.#held.setReplacing(true);
    if (this.#host.isRead()) {
      this.#host.runtime.timers.after(READERS_POLL_MS, () => this.complete(done));
      return;
    }
    this.#state = 'complete';
    this.#committed = this.#buffer.end;
    this.#done = done;
    this.#advance();
  }

  /** Stops receiving. The sync ends, possibly at once, when the committed effects are applied. */
  abandon(): void {
    this.#isAbandoned = true;
    this.#done = undefined;
    this.#advance();
  }

  /** Discards everything: the shard's records are no longer wanted. */
  cancel(): void {
    this.#done = undefined;
    this.#end();
  }

  #commitForMemory(): void {
    const { spaces, runtime } = this.#host;
    const { engine } = spaces;
    const usedBytes = engine.arena.bytesLive + engine.tables.bytesOfOthers;
    if (this.#committed === 0 && usedBytes <= engine.memoryBytes * ATOMIC_SHARE) return;
    if (this.#committed === 0) this.#host.finishReads();
    if (this.#committed === 0 && this.#finished > 0) {
      const message = 'not enough memory to buffer a full sync: keys are replaced one by one';
      runtime.log.write('warn', message, { shard: this.#held.id });
    }
    // Past `#finished` only where a collection was given up: buffering the rest of it would not help.
    const isGivenUp =
      this.#committed > this.#finished ||
      (!this.#unfinished.isEmpty &&
        usedBytes - evictableBytesOf(spaces.all()) > engine.memoryBytes);
    if (isGivenUp || this.#isTorn) this.#held.forgo();
    this.#committed = isGivenUp ? this.#buffer.end : this.#finished;
  }

  #advance(): void {
    this.#charge(this.#buffer.end - this.#committed);
    if (this.#applied < this.#committed) {
      if (!this.#willStep) this.#host.runtime.timers.defer(this.#step);
      this.#willStep = true;
    } else if (this.#state === 'complete') {
      invariant(this.#applied === this.#buffer.end, 'old records are pruned before the sync ends');
      this.#state = 'pruning';
      this.#host.prune(() => this.#end());
    } else if (this.#state === 'receiving' && this.#isAbandoned) {
      this.#end();
    }
  }

  readonly #step = (): void => {
    this.#willStep = false;
    if (this.#state === 'ended') return;
    const { clock } = this.#host.runtime;
    const untilUs = clock.monotonicUs() + TURN_US;
    for (let slices = 0; slices < SLICES_A_TURN && this.#applied < this.#committed; slices++) {
      this.#applySlice();
      if (clock.monotonicUs() >= untilUs) break;
    }
    this.#advance();
  };

  #applySlice(): void {
    const buffer = this.#buffer;
    this.#held.mix();
    invariant(buffer.read(this.#applied), 'committed effects are missing from the buffer');
    const { readBytes, readStart, readEnd } = buffer;
    const until = Math.min(
      readEnd,
      readStart + Math.min(SLICE_BYTES, this.#committed - this.#applied),
    );
    let end = readStart;
    while (end < until) end = this.#reader.next(readBytes, end, readEnd);
    this.#applied += end - readStart;
    invariant(this.#applied <= this.#committed, 'an uncommitted effect is being applied');
    // Before the records are stored: they may need the memory that the buffer was charged.
    this.#charge(buffer.end - this.#committed);
    try {
      // The applier prefetches to the end of its array, and the rest of a chunk is uninitialized.
      this.#host.apply(readBytes.subarray(0, end), readStart, end);
    } catch (error) {
      if (!isRecoverable(error)) throw error;
      const message = `failed to apply a part of a full sync: ${error.stack ?? error.message}`;
      this.#host.runtime.log.write('error', message, { shard: this.#held.id });
      this.#held.lack();
    }
    buffer.trim(this.#applied);
  }

  /** Committed effects are not charged: they are about to take the place of the old records. */
  #charge(bytes: number): void {
    const { engine } = this.#host.spaces;
    const isLess = bytes < this.#chargedBytes;
    engine.tables.bytesOfOthers += bytes - this.#chargedBytes;
    this.#chargedBytes = bytes;
    // The engine recomputes its budget.
    if (isLess) engine.maintain(0);
  }

  #end(): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#held.setReplacing(false);
    this.#buffer.clear(0);
    this.#charge(0);
    this.#host.onEnd();
    this.#done?.();
  }
}
