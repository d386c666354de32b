/** Appends a primary's changes to the streams of its shards, and schedules their sending. */
import { FIRST_FEATURE_VERSION, hasFeature } from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import { copyBytes, invariant, type OutputBuffer } from '../../base/runtime/index.ts';
import {
  bytesOfDel,
  bytesOfEdit,
  bytesOfPatchEffect,
  bytesOfSet,
  writeDel,
  writeEditHead,
  writePatchEffect,
  writeSet,
} from './effects.ts';
import type { HeldShard } from './held-shard.ts';
import type { BlockContext, ReplicationOptions, ReplicationRules } from './replication-options.ts';
import type { SourceLink } from './source-link.ts';
import { AtomicEffects } from './atomic-effects.ts';
import type { BlockHost, ShardBlock } from './shard-block.ts';
import type { KeySpaces } from './shard-records.ts';
import { Batches } from './batches.ts';
import type { Ranges } from './string-patches.ts';

/** The client whose block is written. It is told of each shard whose stream ends after the block. */
interface Author {
  noteWrite(held: HeldShard): void;
}

export class StreamWriter implements BlockHost {
  /** The cluster's feature version, which determines the effects that all followers understand. */
  featureVersion = FIRST_FEATURE_VERSION;
  /** The size of all effects so far that were to be sent. */
  bytesAdded = 0;
  readonly #options: ReplicationOptions;
  readonly #rules: ReplicationRules;
  readonly #sources: ReadonlySet<SourceLink>;
  readonly batches: Batches;
  #isHurried = false;
  readonly #host: { readonly context: BlockContext };

  constructor(
    options: ReplicationOptions,
    rules: ReplicationRules,
    sources: ReadonlySet<SourceLink>,
  ) {
    this.#options = options;
    this.#rules = rules;
    this.#sources = sources;
    this.batches = new Batches(options, () => this.#send());
    this.#host = options.host ?? { context: {} };
  }

  get spaces(): KeySpaces {
    return this.#options.spaces;
  }

  get #block(): AtomicEffects | undefined {
    return this.#host.context.block;
  }

  /** Collects the following changes in the context's `block`, to be written as one block at the end. */
  beginAtomic(): void {
    invariant(this.#block === undefined, 'transactions or scripts are nested');
    const { context } = this.#host;
    context.block = context.spareBlock ??= new AtomicEffects();
  }

  /** Returns the bytes that followers have to apply. */
  endAtomic(author?: Author): number {
    const effects = this.#block;
    let bytes = 0;
    this.#host.context.block = undefined;
    try {
      for (const block of effects?.blocks ?? []) {
        bytes += block.length;
        this.#writeBlock(block);
        author?.noteWrite(block.held);
      }
    } finally {
      effects?.clear();
    }
    return bytes;
  }

  #writeBlock(block: ShardBlock): void {
    const { held, out, length, isTooLong } = block;
    const { backlog } = held;
    held.writes += block.writes;
    this.#noteGrowth(held);
    // After one that is too long, followers need a full sync.
    if (isTooLong || !held.isWatched) backlog.skip(isTooLong ? block.omittedBytes : length);
    else if (length > out.length) backlog.appendBlock(block.spill().retain());
    else backlog.appendFrom(out.bytes, 0, length);
    this.#pumpSoon(isTooLong ? undefined : length);
  }

  /** Appends a command's change of a key. `ref` is its record, or 0 if it was deleted. */
  changed(
    held: HeldShard,
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    ref: number,
    written?: Ranges,
  ): void {
    const { engine } = this.#options.spaces;
    const isCollection = ref !== 0 && engine.arena.isCollection(ref);
    const edits = isCollection ? engine.collections.store.journal.out : undefined;
    const ranges =
      written && hasFeature(this.featureVersion, 'stringPatches') ? written : undefined;
    const block = this.#block?.blockOf(this, held);
    if (block !== undefined) {
      block.note(domain, bytes, start, end, ref, edits ?? ranges);
      block.writes++;
      return;
    }
    held.writes++;
    if (ref === 0) this.removed(held, domain, bytes, start, end - start);
    else if (edits !== undefined) this.#streamEdits(held, domain, ref, edits);
    else if (ranges !== undefined) this.#streamPatch(held, domain, ref, ranges);
    else this.#streamRecord(held, domain, ref);
  }

  removed(held: HeldShard, domain: Domain, bytes: Uint8Array, start: number, length: number): void {
    if (!this.#rules.streamsRemoval(held)) return;
    // An eviction must not overtake the earlier changes of a transaction or script. One in another
    // keyspace must not wait for its end, because that keyspace's own writes do not.
    const block = this.#block?.find(held, domain);
    if (this.#block !== undefined && block !== undefined) {
      this.#block.hasRemovals = true;
      block.note(domain, bytes, start, start + length, 0);
      return;
    }
    const effectBytes = bytesOfDel(length);
    const { backlog } = held;
    if (!this.#append(held, effectBytes)) return;
    const namespace = this.#options.spaces.numberOf(domain);
    writeDel(backlog.bytes, backlog.at, namespace, bytes, start, length);
    this.#pumpSoon(effectBytes);
  }

  /** A full sync may be in the middle of this collection. */
  edited(held: HeldShard, domain: Domain, ref: number, edits: OutputBuffer): void {
    const { arena } = this.#options.spaces.engine;
    const start = arena.keyStart(ref);
    const end = start + arena.keyLength(ref);
    held.hasEdits = true;
    for (const source of this.#sources)
      source.edited(held.id, domain, arena.octets(ref), start, end, edits);
  }

  /** Appends a collection's edits and expiry time. */
  #streamEdits(held: HeldShard, domain: Domain, ref: number, edits: OutputBuffer): void {
    const { arena } = this.#options.spaces.engine;
    const keyLength = arena.keyLength(ref);
    const effectBytes = bytesOfEdit(keyLength, edits.length);
    const { backlog } = held;
    this.edited(held, domain, ref, edits);
    if (!this.#append(held, effectBytes)) return;
    const namespace = this.#options.spaces.numberOf(domain);
    const at = writeEditHead(backlog.bytes, backlog.at, namespace, arena, ref, edits.length);
    copyBytes(edits.bytes, 0, backlog.bytes, at, edits.length);
    this.#pumpSoon(effectBytes);
  }

  #streamPatch(held: HeldShard, domain: Domain, ref: number, ranges: Ranges): void {
    const { spaces } = this.#options;
    const { arena } = spaces.engine;
    const effectBytes = bytesOfPatchEffect(arena, ref, ranges);
    if (effectBytes === 0) {
      this.#streamRecord(held, domain, ref);
    } else if (this.#append(held, effectBytes)) {
      const { bytes, at } = held.backlog;
      writePatchEffect(bytes, at, spaces.numberOf(domain), arena, ref, ranges);
      this.#pumpSoon(effectBytes);
    }
  }

  /** Reserves space for an effect in the backlog; false if the shard has no followers. */
  #append(held: HeldShard, effectBytes: number): boolean {
    this.#noteGrowth(held);
    if (held.isWatched) held.backlog.append(effectBytes);
    else held.backlog.skip(effectBytes);
    return held.isWatched;
  }

  #streamRecord(held: HeldShard, domain: Domain, ref: number): void {
    const { arena } = this.#options.spaces.engine;
    const keyLength = arena.keyLength(ref);
    const valueLength = arena.valueLength(ref);
    const deadlineMs = arena.deadline(ref);
    const effectBytes = bytesOfSet(keyLength, valueLength, deadlineMs);
    const { backlog } = held;
    if (!this.#append(held, effectBytes)) return;
    writeSet(
      backlog.bytes,
      backlog.at,
      this.#options.spaces.numberOf(domain),
      arena.octets(ref),
      arena.keyStart(ref),
      keyLength,
      valueLength,
      deadlineMs,
    );
    this.#pumpSoon(effectBytes);
  }

  /** Needed even without followers: a tenant may limit how long a write stays unreplicated. */
  #noteGrowth(held: HeldShard): void {
    held.marks.note(held.backlog.end, this.#options.nowUs());
  }

  /** @param bytes undefined: unknown */
  #pumpSoon(bytes: number | undefined): void {
    if (this.#sources.size === 0) return;
    this.bytesAdded += bytes ?? 0;
    this.batches.added(bytes);
  }

  /** Sends pending effects, and continues full syncs. */
  pump(): void {
    this.batches.sendNow();
  }

  #send(): void {
    const isHurried = this.#isHurried;
    this.#isHurried = false;
    for (const source of this.#sources) {
      if (isHurried) source.ask();
      else source.pumpNow();
    }
  }

  /** Sends pending effects at the end of this turn with an `ASK`, for a write that is waiting. */
  hurry(): void {
    if (this.#sources.size === 0) return;
    this.#isHurried = true;
    this.batches.sendWithTurn();
  }
}
