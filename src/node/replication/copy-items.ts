/**
 * Encodes the records of a full sync as effects, and buffers them by shard until they are sent.
 *
 * A large collection is sent in pieces, one per step: an announcement, its elements in their
 * current state, and an end marker. Concurrent changes are in the stream, which is always sent
 * before the next piece, so an element is never followed by an older state of itself.
 */
import type { ShardId } from '../../model/index.ts';
import {
  replacesWhole,
  frontierAfter,
  IS_PARTIAL,
  isOfOther,
  isReplicatedInParts,
  Journal,
  lastFieldMs,
  TYPE,
  type Arena,
  type CollectionType,
  type Domain,
} from '../../engine/index.ts';
import { OutputBuffer } from '../../base/runtime/index.ts';
import { appendEdit, appendRecord } from './effects.ts';
import type { KeySpaces } from './shard-records.ts';

const ITEMS_BYTES = 48 * 1024;
/** Types whose cursor is a rank. */
const IS_BY_RANK: ReadonlySet<CollectionType> = new Set([TYPE.list, TYPE.stream]);
/** A larger collection is sent in pieces of about this size. */
export const PIECE_BYTES = 32 * 1024;

interface Moved {
  readonly shard: ShardId;
  readonly domain: Domain;
  readonly key: Uint8Array;
}

/** A collection with pieces still to send. */
interface Partial extends Moved {
  readonly type: CollectionType;
  cursor: number;
}

export class CopyItems {
  readonly #spaces: KeySpaces;
  readonly #pieceBytes: number;
  readonly #items = new Map<ShardId, OutputBuffer>();
  #partial: Partial[] = [];
  /** Collections renamed or copied during the walk. The next step adds their current state. */
  #moved: Moved[] = [];
  readonly #journal = new Journal();

  constructor(spaces: KeySpaces, pieceBytes: number) {
    this.#spaces = spaces;
    this.#pieceBytes = pieceBytes;
    this.#journal.isOn = true;
  }

  /** Whether collections that the walk has passed must be sent before it continues. */
  get hasPieces(): boolean {
    return this.#partial.length > 0 || this.#moved.length > 0;
  }

  /** The domains of those collections. */
  get domains(): Domain[] {
    return [...this.#partial, ...this.#moved].map(({ domain }) => domain);
  }

  /** The buffered effects of a shard; undefined if there never were any. */
  of(shard: ShardId): OutputBuffer | undefined {
    return this.#items.get(shard);
  }

  /** Discards a shard's state when its full sync is canceled or restarted. */
  drop(shard: ShardId): void {
    this.#items.delete(shard);
    this.#moved = this.#moved.filter((moved) => moved.shard !== shard);
    this.#partial = this.#partial.filter((partial) => partial.shard !== shard);
  }

  /**
   * Adds a record's current state, or announces a large collection. An expired one is included if other
   * replicas keep it until their primary removes it, since the follower may become that primary.
   */
  add(domain: Domain, ref: number, shard: ShardId): void {
    const { engine } = this.#spaces;
    const { arena, collections } = engine;
    if (arena.isExpired(ref, engine.nowMs) && !isKept(arena, ref, engine.nowMs)) return;
    const namespace = this.#spaces.numberOf(domain);
    const items = this.#itemsOf(shard);
    if (!arena.isCollection(ref)) {
      appendRecord(items, namespace, arena, ref);
      return;
    }
    const journal = this.#journal;
    if (arena.partBytes(ref) <= this.#pieceBytes) {
      collections.describe(ref, journal);
    } else {
      const start = arena.keyStart(ref);
      const key = arena.octets(ref).slice(start, start + arena.keyLength(ref));
      const type = collections.typeOf(ref);
      journal.begin(type, collections.flagsOf(ref) | IS_PARTIAL);
      const before = this.#partial.findIndex((partial) =>
        isOf(partial, domain, key, 0, key.length),
      );
      if (before !== -1) this.#partial.splice(before, 1);
      this.#partial.push({ shard, domain, key, type, cursor: 0 });
    }
    appendEdit(items, namespace, arena, ref, journal.out);
    journal.out.clear();
  }

  /**
   * Tracks a change to a collection that may have been sent in part.
   *
   * @param shard one whose full sync is in progress
   */
  edited(
    shard: ShardId,
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    edits: OutputBuffer,
  ): void {
    if (edits.length > 0 && isOfOther(edits.bytes[0])) {
      // The source key may still be ahead of the walk, and the new key behind it. It is not added
      // now: later changes in the stream would be sent first, and then be overwritten.
      this.#moved.push({ shard, domain, key: Uint8Array.from(bytes.subarray(start, end)) });
      return;
    }
    for (const partial of this.#partial) {
      if (!isOf(partial, domain, bytes, start, end)) continue;
      // A new collection has replaced it, and the stream carries that one.
      if (replacesWhole(edits)) this.#partial.splice(this.#partial.indexOf(partial), 1);
      else if (IS_BY_RANK.has(partial.type)) partial.cursor = frontierAfter(partial.cursor, edits);
      return;
    }
  }

  /** Adds the next piece of a large collection, of about `bytesMax`; false if none is pending. */
  addPiece(bytesMax: number): boolean {
    const hasMoved = this.#addMoved();
    const partial = this.#partial.at(0);
    if (partial === undefined) return hasMoved;
    const { shard, domain, key } = partial;
    const { engine } = this.#spaces;
    const ref = engine.findCopy(domain, key, 0, key.length);
    const isThere = ref !== 0 && engine.arena.isCollection(ref);
    if (!isThere || engine.collections.typeOf(ref) !== partial.type) {
      // It was removed or replaced, which the stream has already reported.
      this.#partial.shift();
      return true;
    }
    const { out } = this.#journal;
    const { cursor } = partial;
    const { collections } = engine;
    const bytes = Math.min(bytesMax, this.#pieceBytes);
    partial.cursor = collections.describeSome(ref, cursor, this.#journal, bytes);
    if (partial.cursor === 0) {
      this.#journal.whole();
      this.#partial.shift();
    }
    appendEdit(this.#itemsOf(shard), this.#spaces.numberOf(domain), engine.arena, ref, out);
    out.clear();
    return true;
  }

  #addMoved(): boolean {
    const moved = this.#moved.splice(0);
    for (const { shard, domain, key } of moved) {
      const ref = this.#spaces.engine.findCopy(domain, key, 0, key.length);
      if (ref !== 0) this.add(domain, ref, shard);
    }
    return moved.length > 0;
  }

  #itemsOf(shard: ShardId): OutputBuffer {
    let items = this.#items.get(shard);
    if (items === undefined) {
      items = new OutputBuffer(ITEMS_BYTES);
      this.#items.set(shard, items);
    }
    return items;
  }
}

function isOf(
  { domain: own, key }: Partial,
  domain: Domain,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  return own === domain && Buffer.compare(key, bytes.subarray(start, end)) === 0;
}

/** A hash whose fields have all expired would arrive empty. */
const isKept = (arena: Arena, ref: number, nowMs: number): boolean =>
  isReplicatedInParts(arena, ref) && !(arena.isCollection(ref) && lastFieldMs(arena, ref) <= nowMs);
