/**
 * Cursor for sorted sets. Members are ordered by score, then by their bytes.
 *
 * `sorted-leaf.ts` has the format of their parts.
 * The cursor's position is valid until the next change.
 */
import {
  compareBytes,
  copyBytes,
  OutputBuffer,
  viewOf,
  withView,
} from '../../base/runtime/index.ts';
import { IS_LARGE, TYPE } from './collection.ts';
import type { Journal } from './journal.ts';
import { lengthAt, lengthBytes, putLength } from './lengths.ts';
import { MemberIndex } from './member-index.ts';
import { MEMBER_HEAD_BYTES, SCORE_BYTES, scoreBytes, scoreBytesAt } from './packed-scores.ts';
import type { PartTree } from './part-tree.ts';
import { DESCRIBED_BYTES } from './sequence.ts';
import { SortedLeaf } from './sorted-leaf.ts';
import type { CollectionStore } from './store.ts';

/** A large set's part is split above this size, unless it has only one member. */
export const SORTED_PART_BYTES_MAX = 1024;
/** A shorter part is merged with a neighbor if the result is within the second limit. */
const PART_BYTES_FEW = 256;
const PART_BYTES_JOINED = 768;
/** Spare capacity in a large set's parts. */
const SPARE_BYTES = 32;
/** New scores are often the highest, so splitting the last leaf leaves it nearly full. */
const KEPT_SHARE_LAST = 0.9;

/** Reinserting one member costs as much as removing this many. */
const REMOVED_FOR_ONE_KEPT = 4;
const REMOVED_SINGLY_MAX = 1024;
const DESCRIBED_TOGETHER = 64;

/** Scratch buffer for journaling a score. */
const notedScore = withView(new Uint8Array(SCORE_BYTES));

/** Where a search lands among members of equal score. */
type Side = 'before all' | 'in order' | 'after all';

export class SortedSet extends SortedLeaf {
  readonly index: MemberIndex;
  #side: Side = 'in order';
  #sought: Uint8Array = notedScore;
  #soughtStart = 0;
  #soughtLength = 0;

  constructor(store: CollectionStore) {
    super(store, TYPE.sortedSet, {
      isFrom: (leaf, score) => this.#isFrom(leaf, score),
      joined: (leaf, at, other) => {
        if (this.isLarge) this.#moveInIndex(leaf, at, other);
      },
    });
    this.index = new MemberIndex(store.parts);
  }

  protected override opened(): void {
    const { secondDepth, secondTop } = this.root;
    const { tree } = this.index;
    tree.depth = secondDepth;
    tree.top = secondTop;
    tree.count = secondTop === 0 ? 0 : this.count;
  }

  protected override get second(): PartTree {
    return this.index.tree;
  }

  /** Moves to the member of this name, and returns whether it exists. */
  find(bytes: Uint8Array, start: number, length: number): boolean {
    this.assertOpen();
    const { tree } = this;
    if (!this.isLarge) return tree.count > 0 && this.findIn(tree.top, bytes, start, length);
    return this.#findHashed(this.store.hash.of(bytes, start, length), bytes, start, length);
  }

  /** Like `find`, for another set's current member. */
  findMemberOf(other: SortedSet): boolean {
    const { octets, nameStart, nameLength } = other;
    if (!this.isLarge || !other.isLarge) return this.find(octets, nameStart, nameLength);
    return this.#findHashed(other.foundHash(), octets, nameStart, nameLength);
  }

  #findHashed(hash: number, bytes: Uint8Array, start: number, length: number): boolean {
    const { tree, index } = this;
    this.soughtHash = hash;
    if (tree.count === 0) return false;
    index.seek(hash);
    for (let part = index.next(); part !== 0; part = index.next()) {
      if (tree.depth > 1) this.store.parts.prefetch(part, PART_BYTES_JOINED);
      if (this.findIn(part, bytes, start, length)) return true;
    }
    return false;
  }

  /** Adds a member or updates its score. Returns whether it is new. */
  set(bytes: Uint8Array, start: number, length: number, score: number): boolean {
    return this.give(bytes, start, length, score, this.find(bytes, start, length));
  }

  /** Like `set`, directly after `find`, whose result is `isThere`. */
  give(bytes: Uint8Array, start: number, length: number, score: number, isThere: boolean): boolean {
    // Adding 0 turns -0 into 0. Only `put` keeps it, for a restored set.
    return this.#give(bytes, start, length, score + 0, isThere);
  }

  #give(
    bytes: Uint8Array,
    start: number,
    length: number,
    given: number,
    isThere: boolean,
  ): boolean {
    this.assertEditing();
    if (isThere && this.score === given) return false;
    const { journal } = this.store;
    if (journal.isOn) this.#noteMember(journal, bytes, start, length, given);
    if (isThere && this.staysWith(given)) {
      this.store.parts.willChange(this.tree.leaf);
      this.putScore(this.octets, this.leafStart + this.at, given);
      return false;
    }
    const from = isThere ? this.tree.leaf : 0;
    if (isThere) this.#takeOut(bytes, start, length);
    this.#insert(bytes, start, length, given, from);
    return !isThere;
  }

  put(
    name: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
  ): boolean {
    const score = viewOf(value).getFloat64(valueStart, true);
    return this.#give(name, start, length, score, this.find(name, start, length));
  }

  cut(bytes: Uint8Array, start: number, length: number): boolean {
    this.assertEditing();
    if (!this.find(bytes, start, length)) return false;
    this.store.journal.cut(bytes, start, length);
    if (this.isLarge) this.index.removeFound();
    this.#takeOut(bytes, start, length);
    return true;
  }

  /** Removes `count` members from this rank on. They must exist. */
  removeRange(rank: number, count: number): void {
    this.assertEditing();
    const { tree, store } = this;
    if (this.keepsLittle(rank, count)) {
      this.#keepOthers(rank, count);
      return;
    }
    for (let left = count; left > 0;) {
      let before = tree.seekRank(rank);
      const { leaf, leafCount } = tree;
      const removed = Math.min(left, leafCount - before);
      this.enter();
      while (before-- > 0) this.read(this.end);
      const from = this.end;
      const { isLarge } = this;
      for (let member = 0; member < removed; member++) {
        this.read(this.end);
        store.journal.cut(this.octets, this.nameStart, this.nameLength);
        if (isLarge) this.hashes[member] = this.foundHash();
      }
      if (isLarge) this.index.removeAll(this.hashes, removed, leaf);
      const used = this.leafBytes - (this.end - from);
      tree.counted(-removed);
      // An end part will soon be emptied or refilled, as in a queue: do not merge or reallocate.
      const isAtEnd = tree.depth > 0 && (rank === 0 || rank === tree.count);
      if (used > 0)
        store.parts.splice(leaf, from, this.end - from, 0, isAtEnd ? SORTED_PART_BYTES_MAX : 0);
      if (used === 0 || (!isAtEnd && used < PART_BYTES_FEW)) tree.shrunk(PART_BYTES_JOINED);
      left -= removed;
    }
  }

  /** Whether so little is outside this range that it is removed at once, whatever its size. */
  keepsLittle(rank: number, count: number): boolean {
    const kept = this.count - count;
    if (count <= REMOVED_SINGLY_MAX || kept * REMOVED_FOR_ONE_KEPT >= count) return false;
    return this.mayCopyOthers(rank, count);
  }

  /** Removes a range that is most of the set, by rebuilding the set from the rest. */
  #keepOthers(rank: number, count: number): void {
    const kept = new OutputBuffer(256);
    const ends: number[] = [];
    const scores: number[] = [];
    const keep = (): void => {
      kept.append(this.octets, this.nameStart, this.nameStart + this.nameLength);
      ends.push(kept.length);
      scores.push(this.score);
    };
    this.walk(0, rank, 1, keep);
    this.walk(rank + count, this.count - rank - count, 1, keep);
    this.abandon();
    let start = 0;
    for (const [at, end] of ends.entries()) {
      this.#give(
        kept.bytes,
        start,
        end - start,
        scores[at],
        this.find(kept.bytes, start, end - start),
      );
      start = end;
    }
  }

  /** The rank of the member just found. */
  rankOf(bytes: Uint8Array, start: number, length: number): number {
    const { at } = this;
    this.#seekMember(bytes, start, length, this.score);
    let { rank } = this.tree;
    for (this.enter(); this.end < at; rank++) this.read(this.end);
    return rank;
  }

  /** The number of members with a lower score; with `isAfter`, a lower or equal one. */
  rankOfScore(score: number, isAfter: boolean): number {
    if (this.count === 0) return 0;
    this.#side = isAfter ? 'after all' : 'before all';
    this.tree.seekKey(score);
    this.#side = 'in order';
    let { rank } = this.tree;
    this.enter();
    if (this.isLarge) rank += this.skipBelow(score);
    for (; this.end < this.leafBytes; rank++) {
      this.read(this.end);
      if (isAfter ? this.score > score : this.score >= score) break;
    }
    return rank;
  }

  override seek(rank: number): void {
    this.assertOpen();
    let left = this.tree.seekRank(rank);
    this.enter();
    const { octets, leafStart, isLarge } = this;
    let at = leafStart | 0;
    for (; left > 0; left--) {
      at = (at + (isLarge ? MEMBER_HEAD_BYTES : scoreBytesAt(octets, at))) | 0;
      const length = lengthAt(octets, at);
      at = (at + lengthBytes(length) + length) | 0;
    }
    this.read(at - leafStart);
  }

  describe(journal: Journal): void {
    for (this.begin(); this.next();) this.#note(journal);
  }

  describeSome(cursor: number, journal: Journal): number {
    const count = this.countOfAverage(DESCRIBED_BYTES, DESCRIBED_TOGETHER);
    return this.scan(cursor, count, () => this.#note(journal));
  }

  scan(cursor: number, count: number, visit: () => void): number {
    this.assertOpen();
    if (this.count === 0) return 0;
    if (!this.isLarge) {
      for (this.begin(); this.next();) visit();
      return 0;
    }
    const { tree } = this.index;
    tree.seekKey(cursor);
    let seen = 0;
    const visitEntry = (hash: number, part: number, before: number): void => {
      this.visitHash(hash, part, before, visit);
      seen++;
    };
    for (;;) {
      const end = tree.keyEnd;
      const next = this.index.visitFrom(cursor, count - seen, visitEntry) ?? end;
      if (next === Infinity) return 0;
      if (seen >= count) return next;
      tree.step(1);
    }
  }

  #note(journal: Journal): void {
    this.#noteMember(journal, this.octets, this.nameStart, this.nameLength, this.score);
  }

  #noteMember(
    journal: Journal,
    name: Uint8Array,
    start: number,
    length: number,
    score: number,
  ): void {
    viewOf(notedScore).setFloat64(0, score, true);
    journal.put(name, start, length, notedScore, 0, SCORE_BYTES);
  }

  #seekMember(bytes: Uint8Array, start: number, length: number, score: number): void {
    this.#sought = bytes;
    this.#soughtStart = start;
    this.#soughtLength = length;
    this.tree.seekKey(score);
  }

  /** Whether a leaf whose key equals the search score starts at or before the search target. */
  #isFrom(leaf: number, score: number): boolean {
    if (this.#side !== 'in order') return this.#side === 'after all';
    const { leaf: before } = this.tree;
    this.tree.leaf = leaf;
    this.enter();
    this.read(0);
    this.tree.leaf = before;
    // The leaf's first members with this score may have been removed.
    return this.score === score && this.#compare() <= 0;
  }

  /** Compares the current member's name with the search target's. */
  #compare(): number {
    const { octets, nameStart, nameLength } = this;
    return compareBytes(
      octets,
      nameStart,
      nameLength,
      this.#sought,
      this.#soughtStart,
      this.#soughtLength,
    );
  }

  /** Removes the current member from its part. The caller updates the index. */
  #takeOut(bytes: Uint8Array, start: number, length: number): void {
    const { tree, store } = this;
    const { score, at, end } = this;
    // The index gave only the leaf; the tree also needs the path to it.
    this.#seekMember(bytes, start, length, score);
    const { parts } = store;
    parts.splice(tree.leaf, at, end - at, 0, SPARE_BYTES);
    const used = parts.end - parts.start;
    tree.counted(-1);
    if (used < PART_BYTES_FEW) tree.shrunk(PART_BYTES_JOINED);
  }

  /** @param from the part that the index records for the member; 0 if it is new */
  #insert(bytes: Uint8Array, start: number, length: number, score: number, from: number): void {
    const { tree, store, isLarge } = this;
    const { limits, parts } = store;
    const headBytes = isLarge ? MEMBER_HEAD_BYTES : scoreBytes(score);
    const packedBytes = headBytes + lengthBytes(length) + length;
    const isFirst = tree.top === 0;
    if (isFirst) tree.leaf = tree.top = parts.make(0, packedBytes);
    else this.#seekMember(bytes, start, length, score);
    if (tree.depth > 1) parts.prefetch(tree.leaf, PART_BYTES_JOINED);
    tree.counted(1);
    let at = this.#placeOf(score);
    if (this.leafBytes > SORTED_PART_BYTES_MAX && isLarge && tree.leafCount === 2) {
      this.#addLeaf(at === 0, packedBytes);
      at = 0;
    }
    const used = this.leafBytes + packedBytes;
    // Scores are often timestamps, so let the last part fill up.
    const isHighest = at === this.leafBytes && tree.depth > 0 && tree.keyEnd === Infinity;
    const spare = isHighest ? Math.max(0, SORTED_PART_BYTES_MAX - used) : SPARE_BYTES;
    parts.splice(tree.leaf, at, 0, packedBytes, isLarge ? spare : 0);
    const { octets } = parts;
    this.putScore(octets, parts.start + at, score);
    const nameAt = putLength(octets, parts.start + at + headBytes, length);
    copyBytes(bytes, start, octets, nameAt, length);
    if (isLarge) {
      parts.view.setInt32(parts.start + at + SCORE_BYTES, this.soughtHash, true);
      if (from !== 0) this.index.move(this.soughtHash, from, tree.leaf);
      else if (isFirst) this.index.add(this.soughtHash, tree.leaf);
      else this.index.addSought(tree.leaf);
      if (used > SORTED_PART_BYTES_MAX) this.#split(tree.rank, isHighest);
    } else if (this.count > limits.sortedSetEntriesMax || length > limits.sortedSetValueBytesMax) {
      this.#becomeLarge();
      this.#split(0, false);
    }
  }

  /** Enters a new leaf for an already counted member, so that the current leaf's one large member is not copied. */
  #addLeaf(isBefore: boolean, packedBytes: number): void {
    const { tree } = this;
    const { rank } = tree;
    const ownScore = this.scoreAt(this.leafStart);
    const leaf = this.store.parts.make(0, packedBytes);
    // Either way the leaves part at the large member's score, so that further members join the new one.
    if (isBefore) tree.insertBefore(leaf, 1, ownScore);
    else tree.insertAfter(leaf, 1, ownScore);
    tree.seekRank(isBefore ? rank : rank + 1);
    this.enter();
  }

  /** Converts the members, which are all in the current leaf, to the large format. */
  #becomeLarge(): void {
    const { tree, store } = this;
    const { parts } = store;
    const packed = withView(parts.contentsOf(tree.leaf).slice());
    let scoresBytes = 0;
    const readAll = (visit: () => void): void => {
      this.octets = packed;
      this.leafStart = 0;
      for (this.end = 0; this.end < packed.length;) {
        this.read(this.end);
        visit();
      }
    };
    readAll(() => (scoresBytes += scoreBytesAt(packed, this.at)));
    const bytes = packed.length - scoresBytes + this.count * MEMBER_HEAD_BYTES;
    parts.splice(tree.leaf, 0, packed.length, bytes);
    const { octets } = parts;
    let at = parts.start;
    readAll(() => {
      const { score, nameStart, nameLength } = this;
      viewOf(octets).setFloat64(at, score, true);
      viewOf(octets).setInt32(at + SCORE_BYTES, store.hash.of(packed, nameStart, nameLength), true);
      at = putLength(octets, at + MEMBER_HEAD_BYTES, nameLength);
      copyBytes(packed, nameStart, octets, at, nameLength);
      at += nameLength;
    });
    this.flags |= IS_LARGE;
    const count = this.noteHashes(tree.leaf, 0);
    for (let member = 0; member < count; member++) this.index.add(this.hashes[member], tree.leaf);
  }

  /** The search target's insertion offset in the current leaf. */
  #placeOf(score: number): number {
    this.enter();
    if (this.isLarge) this.skipBelow(score);
    while (this.end < this.leafBytes) {
      this.read(this.end);
      const isAfter = this.score > score || (this.score === score && this.#compare() > 0);
      if (isAfter) return this.at;
    }
    return this.leafBytes;
  }

  /**
   * Recursively splits the leaf that starts at this rank while it is too long.
   *
   * @param isHighest whether its last member was just added and is the last of the set
   */
  #split(rank: number, isHighest: boolean): void {
    const { tree } = this;
    const { parts } = this.store;
    tree.seekRank(rank);
    const { leaf, leafCount } = tree;
    const used = parts.used(leaf);
    if (used <= SORTED_PART_BYTES_MAX || leafCount < 2) return;
    const keptBytes = isHighest ? used : used * (tree.keyEnd === Infinity ? KEPT_SHARE_LAST : 0.5);
    let kept = 0;
    this.enter();
    do {
      this.read(this.end);
      kept++;
    } while (this.end < keptBytes && kept < leafCount - 1);
    const cut = this.end;
    this.read(cut);
    const { score } = this;
    const next = parts.make(used - cut);
    parts.move(leaf, cut, next, 0, used - cut);
    this.#moveInIndex(next, 0, leaf);
    tree.insertAfter(next, leafCount - kept, score);
    if (used - cut > SORTED_PART_BYTES_MAX) this.#split(rank + kept, false);
    if (cut > SORTED_PART_BYTES_MAX) this.#split(rank, false);
  }

  /** Updates the index for a leaf's members from `at` on, which came from part `other`. */
  #moveInIndex(leaf: number, at: number, other: number): void {
    const count = this.noteHashes(leaf, at);
    for (let member = 0; member < count; member++) {
      this.index.replace(this.hashes[member], other, leaf);
    }
  }
}
