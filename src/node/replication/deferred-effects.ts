/**
 * A replica's effects for a namespace that suspended work is reading. They wait here, so that the stream
 * can go on for other namespaces, and the work applies them before it releases its lock.
 *
 * They count towards the position and are acknowledged, so they must not fail later. An effect is
 * deferred only if its key is there and its size is known, and is then applied even beyond the overdraft.
 * Nothing sees the shard without them: a change of its role or epoch, and a full sync, first finish the
 * work, and a handover waits for it.
 */
import {
  type Domain,
  type DomainAccount,
  EDIT,
  headroomBytesOf,
  isOfOther,
  pinOf,
} from '../../engine/index.ts';
import { isRecoverable, OutputBuffer } from '../../base/runtime/index.ts';
import { EffectReader, endOfStep } from './effects.ts';
import type { HeldShard } from './held-shard.ts';
import type { ReplicationOptions } from './replication-options.ts';
import type { ShardData } from './shard-data.ts';
import type { StreamPosition } from './stream-history.ts';
import { lengthOfPatched } from './string-patches.ts';

/** The limit for the whole node, and for a run, which is sorted in one step. */
const BYTES_MAX = 4 * 1024 ** 2;
const RUN_BYTES_MAX = 1024 ** 2;

/** The effects of one namespace in one shard. */
interface Queue {
  readonly account: DomainAccount;
  readonly held: HeldShard;
  readonly effects: OutputBuffer;
  /** The offset at which the first one arrived. */
  readonly offset: number;
  /** The keys that it names, by hash, each with the greatest length that it has as a string. */
  readonly keys: Map<number, number>;
  /**
   * The most that it can free or add. The primary may already have given freed memory to others, so
   * the overdraft is extended by this much.
   */
  memoryBytes: number;
  readonly onLacking: (held: HeldShard) => void;
}

export class DeferredEffects {
  readonly #options: ReplicationOptions;
  readonly #data: ShardData;
  readonly #onApplied: () => void;
  readonly #reader = new EffectReader();
  #queues: Queue[] = [];
  /** These take no more effects, or their locks might never be released. */
  readonly #applying = new Set<DomainAccount>();

  constructor(options: ReplicationOptions, data: ShardData, onApplied: () => void) {
    this.#options = options;
    this.#data = data;
    this.#onApplied = onApplied;
  }

  /** The position up to which all of the shard's effects have been applied. */
  positionOf(held: HeldShard): StreamPosition {
    const first = this.#queues.find((it) => it.held === held);
    if (first === undefined) return held.position;
    return { epoch: held.history.epochAt(first.offset), offset: first.offset };
  }

  has(account: DomainAccount): boolean {
    return this.#queues.some((it) => it.account === account);
  }

  /**
   * Takes the effects of these domains out of a valid run.
   *
   * @returns the others; undefined if it cannot take all, and has taken none
   */
  take(
    held: HeldShard,
    run: Uint8Array,
    domains: ReadonlySet<Domain>,
    onLacking: Queue['onLacking'],
  ): Uint8Array | undefined {
    const { engine } = this.#options.spaces;
    const bytes = this.#queues.reduce((sum, { effects }) => sum + effects.length, run.length);
    if (run.length > RUN_BYTES_MAX || bytes > BYTES_MAX) return undefined;
    if (!held.isConsistent() || held.isBehindEpoch || !engine.allocator.isWithinOverdraft)
      return undefined;
    if ([...domains].some(({ account }) => this.#applying.has(account))) return undefined;
    const before = this.#queues.map((it) => [it, it.effects.length] as const);
    const others = new OutputBuffer(run.length);
    const reader = this.#reader;
    let leftBytes = headroomBytesOf(engine.memoryBytes) / 2 - this.#memoryBytes;
    for (let at = 0, next; at < run.length && leftBytes >= 0; at = next) {
      next = reader.next(run, at, run.length);
      const domain = this.#options.spaces.numbered(reader.namespace);
      const queue = domain && domains.has(domain) && this.#queueOf(domain, held, onLacking);
      (queue ? queue.effects : others).append(run, at, next);
      if (queue) leftBytes -= this.#note(queue, domain, run);
    }
    if (leftBytes >= 0) {
      engine.allocator.extendOverdraft(this.#memoryBytes);
      return others.view();
    }
    // Their keys and memory need no undoing: the shard's stream now waits until they are applied.
    this.#queues = before.map(([queue]) => queue);
    for (const [queue, length] of before) queue.effects.length = length;
    return undefined;
  }

  get #memoryBytes(): number {
    return this.#queues.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  #queueOf({ account }: Domain, held: HeldShard, onLacking: Queue['onLacking']): Queue {
    const known = this.#queues.find((it) => it.account === account && it.held === held);
    if (known !== undefined) return known;
    const effects = new OutputBuffer(1024);
    const offset = held.backlog.end;
    const queue = { account, held, onLacking, effects, offset, keys: new Map(), memoryBytes: 0 };
    this.#queues.push(queue);
    return queue;
  }

  /** Invalidates the key of the reader's effect. Returns the memory that it adds to the queue's. */
  #note(queue: Queue, domain: Domain, run: Uint8Array): number {
    const { engine } = this.#options.spaces;
    const { keyStart, keyLength, valueStart, valueLength, isEdit, isPatch } = this.#reader;
    const kind = isEdit && valueLength > 0 ? run[valueStart] : undefined;
    if (kind !== undefined && isOfOther(kind)) return Infinity;
    let bytes = keyLength + valueLength;
    const key = pinOf(domain, engine.hash.of(run, keyStart, keyLength));
    let length = queue.keys.get(key);
    if (length === undefined) {
      const ref = engine.findCopy(domain, run, keyStart, keyLength);
      if (ref === 0 && (isPatch || (isEdit && kind !== EDIT.begin))) return Infinity;
      bytes += ref === 0 ? 0 : engine.arena.recordBytes(ref);
      length = ref === 0 ? 0 : engine.arena.valueLength(ref);
    }
    const newLength = isPatch ? lengthOfPatched(run, valueStart) : isEdit ? 0 : valueLength;
    if (isPatch) bytes += Math.max(0, newLength - length);
    queue.keys.set(key, Math.max(length, newLength));
    queue.memoryBytes += bytes;
    this.#options.onApplied(domain, run, keyStart, valueStart);
    return bytes;
  }

  /** Applies the namespace's effects. Call it under the lock, and release that without a yield. */
  *apply(account: DomainAccount): Generator<undefined, void> {
    if (!this.has(account)) return;
    this.#applying.add(account);
    for (const queue of this.#queues.filter((it) => it.account === account)) {
      const effects = queue.effects.view();
      for (let at = 0, end; at < effects.length; at = end) {
        if (at > 0) yield;
        end = endOfStep(effects, at);
        this.#applyStep(queue, effects, at, end);
      }
    }
    this.#queues = this.#queues.filter((it) => it.account !== account);
    this.#applying.delete(account);
    this.#options.spaces.engine.allocator.extendOverdraft(this.#memoryBytes);
    this.#onApplied();
  }

  #applyStep(queue: Queue, effects: Uint8Array, start: number, end: number): void {
    const { held } = queue;
    const { spaces, runtime } = this.#options;
    const { engine } = spaces;
    const wasLacking = held.isLacking;
    this.#data.beginBatch();
    engine.allocator.extendOverdraft(Infinity);
    try {
      if (!this.#data.apply(held, effects, start, end)) held.lack();
    } catch (error) {
      if (!isRecoverable(error)) throw error;
      runtime.log.write('error', `replica incomplete after an internal error: ${error.stack}`);
      held.lack();
    } finally {
      engine.allocator.extendOverdraft(this.#memoryBytes);
      // A link may be in the middle of a frame.
      this.#data.beginBatch();
    }
    if (!held.isLacking) return;
    held.lack(queue.offset);
    if (!wasLacking) queue.onLacking(held);
  }
}
