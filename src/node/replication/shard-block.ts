/**
 * The effects of one request in one shard: see `atomic-effects.ts`.
 *
 * A change is usually encoded when it is made, like any other. In a large block its key may be
 * _deferred_ instead: it is deleted, further changes of it are ignored, and its final state is encoded
 * at the end, in steps. That happens once the effects exceed the growth of the data by more than the
 * key's whole value. So a block is at most about twice the size of its keys, however often they change.
 */
import { REPLICATED_VALUE_BYTES_MAX } from '../../model/index.ts';
import { EDIT, Journal, KeySet, sourceOf, type Domain } from '../../engine/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { appendEditHead, appendRecord, appendRecordHead, appendRemoval } from './effects.ts';
import type { HeldShard } from './held-shard.ts';
import { LongBuffer, PIECE_BYTES } from './long-block.ts';
import type { KeySpaces } from './shard-records.ts';
import { bytesOfPatch, type Ranges } from './string-patches.ts';

/** A collection's edits, or the written ranges of a long string. Undefined: a whole string. */
export type Change = OutputBuffer | Ranges | undefined;

export interface BlockHost {
  readonly spaces: KeySpaces;
  /** Called with the edits of the collection in a record, before they enter the stream. */
  edited(held: HeldShard, domain: Domain, ref: number, edits: OutputBuffer): void;
}

/** The elements in one effect of a deferred collection. */
export const DESCRIBED_BYTES = 8 * 1024;
const KEYS_A_STEP = 128;
/** What it costs to keep a deferred key, as bytes of effects. */
const DEFERRED_BYTES = 128;

export class ShardBlock extends LongBuffer {
  held: HeldShard;
  /** The changes that commands have made, as `HeldShard.writes` counts them. */
  writes = 0;
  readonly domains: Domain[] = [];
  deferred: Map<Domain, KeySet> | undefined;
  /** Whether a follower would reject it as a frame. It is then empty. */
  isTooLong = false;
  /** An upper limit for the size of its changes, once it `isTooLong`. */
  omittedBytes = 0;
  /** The size of the deferred keys, until they are encoded. */
  #keyBytes = 0;
  /** The bytes of effects that have already paid for a deferred key. */
  #spentBytes = 0;
  /** The size of its domains after the first change of each. */
  #dataBytesAtStart = 0;
  readonly #host: BlockHost;

  constructor(host: BlockHost, held: HeldShard) {
    super(PIECE_BYTES);
    this.#host = host;
    this.held = held;
  }

  /** @param ref the key's record; 0 if it was deleted */
  note(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    ref: number,
    change?: Change,
  ): void {
    if (!this.domains.includes(domain)) {
      this.domains.push(domain);
      this.#dataBytesAtStart += domain.bytes;
    }
    let keys = this.deferred?.get(domain);
    if (this.isTooLong || keys?.has(bytes, start, end) === true)
      return this.#omit(end - start, ref, change);
    if (ref !== 0) {
      if (!this.#defers(ref, change, keys)) return this.#encode(domain, ref, change);
      (keys ??= new KeySet(this.#host.spaces.engine.hash)).add(bytes, start, end);
      (this.deferred ??= new Map()).set(domain, keys);
      this.#keyBytes += end - start;
      this.#omit(end - start, ref, undefined);
    }
    // Also for a deferred key: the following effects may need the memory of its old value.
    appendRemoval(this.out, this.#host.spaces.numberOf(domain), bytes, start, end);
    this.pack();
  }

  #omit(keyBytes: number, ref: number, change: Change): void {
    const isEdit = change instanceof OutputBuffer && change.bytes[0] !== EDIT.whole;
    const { arena } = this.#host.spaces.engine;
    this.omittedBytes += keyBytes + (isEdit ? change.length : ref && arena.recordBytes(ref));
  }

  /** @param keys the deferred keys of the record's domain */
  #defers(ref: number, change: Change, keys: KeySet | undefined): boolean {
    const { arena } = this.#host.spaces.engine;
    const isEdit = change instanceof OutputBuffer;
    if (isEdit && change.length > 0 && change.bytes[0] === EDIT.whole) return true;
    // A follower can rename or copy only what it has.
    const source = isEdit && keys !== undefined ? sourceOf(change) : undefined;
    if (source !== undefined && keys?.has(source) === true) return true;
    const bytes = isEdit ? change.length : change ? bytesOfPatch(change) : arena.valueLength(ref);
    if (this.length + bytes <= PIECE_BYTES) return false;
    const addedBytes = Math.max(0, arena.recordBytes(ref) - bytes) + DEFERRED_BYTES;
    const spentBytes = this.#spentBytes + addedBytes;
    const dataBytes = this.domains.reduce((sum, domain) => sum + domain.bytes, 0);
    const grownBytes = Math.max(0, dataBytes - this.#dataBytesAtStart);
    const isPaid = this.length + bytes > PIECE_BYTES + grownBytes + spentBytes;
    // Copying a long value takes steps.
    if (!isPaid && bytes < PIECE_BYTES + addedBytes) return false;
    if (this.length + bytes + spentBytes > REPLICATED_VALUE_BYTES_MAX) return false;
    this.#spentBytes = spentBytes;
    return true;
  }

  #encode(domain: Domain, ref: number, change: Change): void {
    const { spaces } = this.#host;
    if (change instanceof OutputBuffer) {
      this.#beginEdit(domain, ref, change);
      return this.append(change.bytes, 0, change.length);
    }
    appendRecord(this.out, spaces.numberOf(domain), spaces.engine.arena, ref, change);
    this.pack();
  }

  #beginEdit(domain: Domain, ref: number, edits: OutputBuffer): void {
    const { spaces } = this.#host;
    this.#host.edited(this.held, domain, ref, edits);
    appendEditHead(this.out, spaces.numberOf(domain), spaces.engine.arena, ref, edits);
  }

  /** Encodes the final states of the deferred keys. No key may change from the first step on. */
  *encodeDeferred(): Generator<undefined, void> {
    const journal = Object.assign(new Journal(), { isOn: true });
    this.#keyBytes = 0;
    let [count, stepEnd] = [0, this.length + PIECE_BYTES];
    for (const [domain, keys] of this.deferred ?? []) {
      for (const key of keys) {
        if (this.isTooLong) return;
        yield* this.#encodeWhole(domain, key, journal);
        if (++count % KEYS_A_STEP !== 0 && this.length < stepEnd) continue;
        stepEnd = this.length + PIECE_BYTES;
        yield;
      }
    }
  }

  /** Yields between the pieces of a large value. Its record may move meanwhile. */
  *#encodeWhole(domain: Domain, key: Uint8Array, journal: Journal): Generator<undefined, void> {
    const { engine } = this.#host.spaces;
    const { arena, collections } = engine;
    let ref = engine.findCopy(domain, key, 0, key.length);
    // A hash whose fields have all expired would arrive empty.
    if (ref === 0 || arena.isExpired(ref, engine.nowMs)) return;
    if (arena.isCollection(ref)) journal.begin(collections.typeOf(ref), collections.flagsOf(ref));
    else appendRecordHead(this.out, this.#host.spaces.numberOf(domain), arena, ref);
    for (let cursor = 0; !this.isTooLong; ref = engine.findCopy(domain, key, 0, key.length)) {
      if (arena.isCollection(ref)) {
        cursor = collections.describeSome(ref, cursor, journal, DESCRIBED_BYTES);
        const { out } = journal;
        this.#beginEdit(domain, ref, out);
        for (let at = 0; at < out.length && !this.isTooLong; at += PIECE_BYTES) {
          if (at > 0) yield;
          this.append(out.bytes, at, Math.min(out.length, at + PIECE_BYTES));
        }
        out.clear();
      } else {
        const [start, length] = [arena.valueStart(ref), arena.valueLength(ref)];
        const end = Math.min(length, cursor + PIECE_BYTES);
        this.append(arena.octets(ref), start + cursor, start + end);
        cursor = end === length ? 0 : end;
      }
      if (cursor === 0) return;
      yield;
    }
  }

  override pack(): void {
    if (this.length + this.#keyBytes <= REPLICATED_VALUE_BYTES_MAX) return super.pack();
    this.omittedBytes += this.length;
    super.clear();
    this.deferred = undefined;
    this.isTooLong = true;
  }

  override clear(): void {
    super.clear();
    this.deferred = undefined;
    this.isTooLong = false;
    this.writes =
      this.omittedBytes =
      this.#spentBytes =
      this.#keyBytes =
      this.#dataBytesAtStart =
        0;
    while (this.domains.pop() !== undefined);
  }
}
