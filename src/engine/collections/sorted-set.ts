/**
 * A sorted set: members in parts by score, and by bytes where that is the same.
 *
 * A member is packed as its score, its length, and itself. Of a small set all are in one part, and are looked
 * for there; scores take as few bytes as they need. A large one has an index beside them, from which ZSCAN
 * goes, too. There each score takes eight bytes: it is read sooner, and changed in its place. The member's hash
 * follows its score, so members are told apart and moved between parts without reading their names.
 *
 * What a call has found is good until the next that changes anything.
 */
import {
  compareBytes,
  copyBytes,
  haveSameBytes,
  OutputBuffer,
  viewOf,
  withView,
} from '../../runtime/index.ts';
import { Collection, IS_LARGE, TYPE } from './collection.ts';
import type { Journal } from './journal.ts';
import { lengthAt, lengthBytes, putLength, SHORT_MAX } from './lengths.ts';
import { MemberIndex } from './member-index.ts';
import {
  MEMBER_HEAD_BYTES,
  putScore,
  SCORE_BYTES,
  scoreAt,
  scoreBytes,
  scoreBytesAt,
} from './packed-scores.ts';
import type { PartTree } from './part-tree.ts';
import type { CollectionStore } from './store.ts';

/** A part of a large set is cut in two above this, unless it has one member. */
export const SORTED_PART_BYTES_MAX = 1024;
/** One that has become so short is joined with another if both come to this. */
const PART_BYTES_FEW = 256;
const PART_BYTES_JOINED = 768;
/** Room that a part of a large set gets for later members. */
const SPARE_BYTES = 32;
/** Where the highest scores are, the next is often higher still: what is left behind is to be full. */
const KEPT_SHARE_LAST = 0.9;

/** To put a member into a new set takes as long as to remove so many. */
const REMOVED_FOR_ONE_KEPT = 4;
const REMOVED_SINGLY_MAX = 1024;
const DESCRIBED_TOGETHER = 64;

/** The score that is being noted in a journal. */
const notedScore = withView(new Uint8Array(SCORE_BYTES));

/** Where something is sought among those of its score. */
type Side = 'before all' | 'in order' | 'after all';

export class SortedSet extends Collection {
  /** Of the member that was found last. */
  score = 0;
  readonly index: MemberIndex;
  /** Where the member begins that comes before the one that was looked for last. */
  #before = 0;
  /** The hash of that one, in a large set. */
  #hash = 0;
  /** Of members that leave a part. */
  readonly #hashes: number[] = [];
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

  /** Whether there is such a member; if so, it is found, with its score. */
  find(bytes: Uint8Array, start: number, length: number): boolean {
    this.assertOpen();
    const { tree } = this;
    if (!this.isLarge) return tree.count > 0 && this.#findIn(tree.top, bytes, start, length);
    return this.#findHashed(this.store.hash.of(bytes, start, length), bytes, start, length);
  }

  /** The same for the member that another set has found last. */
  findMemberOf(other: SortedSet): boolean {
    const { octets, nameStart, nameLength } = other;
    if (!this.isLarge || !other.isLarge) return this.find(octets, nameStart, nameLength);
    return this.#findHashed(other.#foundHash(), octets, nameStart, nameLength);
  }

  #findHashed(hash: number, bytes: Uint8Array, start: number, length: number): boolean {
    const { tree, index } = this;
    this.#hash = hash;
    if (tree.count === 0) return false;
    index.seek(hash);
    for (let part = index.next(); part !== 0; part = index.next()) {
      if (tree.depth > 1) this.store.parts.prefetch(part, PART_BYTES_JOINED);
      if (this.#findIn(part, bytes, start, length)) return true;
    }
    return false;
  }

  /** Gives a member a score, or adds it; true where it is new. */
  set(bytes: Uint8Array, start: number, length: number, score: number): boolean {
    return this.give(bytes, start, length, score, this.find(bytes, start, length));
  }

  /** The same, right after `find` has said whether the member is there. */
  give(bytes: Uint8Array, start: number, length: number, score: number, isThere: boolean): boolean {
    this.assertEditing();
    // 0 and -0 are the same score.
    const given = score + 0;
    if (isThere && this.score === given) return false;
    const { journal } = this.store;
    if (journal.isOn) this.#noteMember(journal, bytes, start, length, given);
    if (isThere && this.#staysWith(given)) {
      this.#putScore(this.octets, this.leafStart + this.at, given);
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
    return this.set(name, start, length, viewOf(value).getFloat64(valueStart, true));
  }

  cut(bytes: Uint8Array, start: number, length: number): boolean {
    this.assertEditing();
    if (!this.find(bytes, start, length)) return false;
    this.store.journal.cut(bytes, start, length);
    if (this.isLarge) this.index.removeFound();
    this.#takeOut(bytes, start, length);
    return true;
  }

  /** Removes `count` members from this rank on, all of which are there. */
  removeRange(rank: number, count: number): void {
    this.assertEditing();
    const { tree, store } = this;
    if (count > REMOVED_SINGLY_MAX && (this.count - count) * REMOVED_FOR_ONE_KEPT < count) {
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
        if (isLarge) this.#hashes[member] = this.#foundHash();
      }
      for (let member = 0; isLarge && member < removed; member++) {
        this.index.remove(this.#hashes[member], leaf);
      }
      const used = this.leafBytes - (this.end - from);
      tree.counted(-removed);
      // A part at an end is about to be emptied or filled again, as in a queue: it is not joined or reallocated.
      const isAtEnd = tree.depth > 0 && (rank === 0 || rank === tree.count);
      if (used > 0)
        store.parts.splice(leaf, from, this.end - from, 0, isAtEnd ? SORTED_PART_BYTES_MAX : 0);
      if (used === 0 || (!isAtEnd && used < PART_BYTES_FEW)) tree.shrunk(PART_BYTES_JOINED);
      left -= removed;
    }
  }

  /** Does the same where few are left: those are put into a new set. */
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
      this.set(kept.bytes, start, end - start, scores[at]);
      start = end;
    }
  }

  /** How many members come before the one that was found last. */
  rankOf(bytes: Uint8Array, start: number, length: number): number {
    const { at } = this;
    this.#seekMember(bytes, start, length, this.score);
    let { rank } = this.tree;
    for (this.enter(); this.end < at; rank++) this.read(this.end);
    return rank;
  }

  /** How many members have a score below this one; or at most this one. */
  rankOfScore(score: number, isAfter: boolean): number {
    if (this.count === 0) return 0;
    this.#side = isAfter ? 'after all' : 'before all';
    this.tree.seekKey(score);
    this.#side = 'in order';
    let { rank } = this.tree;
    this.enter();
    if (this.isLarge) rank += this.#skipBelow(score);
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
    return this.scan(cursor, DESCRIBED_TOGETHER, () => this.#note(journal));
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
      this.#visitHash(hash, part, before, visit);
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

  protected read(from: number): void {
    const { octets } = this;
    let at = this.leafStart + from;
    if (this.isLarge) {
      this.score = viewOf(octets).getFloat64(at, true);
      at += MEMBER_HEAD_BYTES;
    } else {
      this.score = scoreAt(octets, at);
      at += scoreBytesAt(octets, at);
    }
    const length = lengthAt(octets, at);
    at += lengthBytes(length);
    this.at = from;
    this.nameStart = at;
    this.nameLength = length;
    this.end = at + length - this.leafStart;
  }

  /** The hash of the member of a large set that was read last. */
  #foundHash(): number {
    return viewOf(this.octets).getInt32(this.leafStart + this.at + SCORE_BYTES, true);
  }

  #scoreAt(at: number): number {
    const { octets } = this;
    return this.isLarge ? viewOf(octets).getFloat64(at, true) : scoreAt(octets, at);
  }

  #putScore(octets: Uint8Array, at: number, score: number): void {
    if (this.isLarge) viewOf(octets).setFloat64(at, score, true);
    else putScore(octets, at, score);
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

  /** Visits a member of a part that has this hash: the first after so many others of it. */
  #visitHash(hash: number, part: number, before: number, visit: () => void): void {
    let left = before;
    this.tree.leaf = part;
    for (this.enter(); this.end < this.leafBytes;) {
      this.read(this.end);
      if (this.#foundHash() !== hash || left-- > 0) continue;
      visit();
      return;
    }
  }

  #findIn(part: number, bytes: Uint8Array, start: number, length: number): boolean {
    this.tree.leaf = part;
    this.enter();
    const { octets, leafStart, isLarge } = this;
    const view = viewOf(octets);
    const hash = this.#hash;
    const lastByte = length === 0 ? 0 : bytes[start + length - 1];
    const leafEnd = (leafStart + this.leafBytes) | 0;
    let before = leafStart | 0;
    for (let at = before; at < leafEnd;) {
      const shortLength = isLarge ? octets[(at + MEMBER_HEAD_BYTES) | 0] : SHORT_MAX + 1;
      if (shortLength <= SHORT_MAX && view.getInt32((at + SCORE_BYTES) | 0, true) !== hash) {
        before = at;
        at = (at + MEMBER_HEAD_BYTES + 1 + shortLength) | 0;
        continue;
      }
      const lengthStart = (at + (isLarge ? MEMBER_HEAD_BYTES : scoreBytesAt(octets, at))) | 0;
      const nameLength = lengthAt(octets, lengthStart);
      const end = (lengthStart + lengthBytes(nameLength) + nameLength) | 0;
      const mayBe = isLarge
        ? view.getInt32(at + SCORE_BYTES, true) === hash
        : octets[end - 1] === lastByte;
      if (
        mayBe &&
        nameLength === length &&
        haveSameBytes(bytes, start, octets, end - length, length)
      ) {
        this.#before = before - leafStart;
        this.read(at - leafStart);
        return true;
      }
      before = at;
      at = end;
    }
    return false;
  }

  /** Whether the member that was just found keeps its place with another score, as far as its part tells. */
  #staysWith(score: number): boolean {
    const { leafStart, at, end } = this;
    if (at === 0 || end === this.leafBytes) return false;
    if (!this.isLarge && scoreBytes(score) !== scoreBytesAt(this.octets, leafStart + at))
      return false;
    return (
      this.#scoreAt(leafStart + this.#before) < score && score < this.#scoreAt(leafStart + end)
    );
  }

  #seekMember(bytes: Uint8Array, start: number, length: number, score: number): void {
    this.#sought = bytes;
    this.#soughtStart = start;
    this.#soughtLength = length;
    this.tree.seekKey(score);
  }

  /** Whether a leaf, of the score that is sought, begins at or before what is sought. */
  #isFrom(leaf: number, score: number): boolean {
    if (this.#side !== 'in order') return this.#side === 'after all';
    const { leaf: before } = this.tree;
    this.tree.leaf = leaf;
    this.enter();
    this.read(0);
    this.tree.leaf = before;
    // Those of this score that it began with may be gone.
    return this.score === score && this.#compare() <= 0;
  }

  /** Compares the member that was read last with the one that is sought, by their bytes. */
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

  /** Removes a member that was just found from its part; what the index says of it is the caller's. */
  #takeOut(bytes: Uint8Array, start: number, length: number): void {
    const { tree, store } = this;
    const { score, at, end } = this;
    // It is known where the member is, and not yet which nodes lead there.
    this.#seekMember(bytes, start, length, score);
    const { parts } = store;
    parts.splice(tree.leaf, at, end - at, 0, SPARE_BYTES);
    const used = parts.end - parts.start;
    tree.counted(-1);
    if (used < PART_BYTES_FEW) tree.shrunk(PART_BYTES_JOINED);
  }

  /** @param from the part where the index has the member; 0: it is new */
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
    const at = this.#placeOf(score);
    const used = this.leafBytes + packedBytes;
    // Scores are often times: the last part is filled up.
    const isHighest = at === this.leafBytes && tree.depth > 0 && tree.keyEnd === Infinity;
    const spare = isHighest ? Math.max(0, SORTED_PART_BYTES_MAX - used) : SPARE_BYTES;
    parts.splice(tree.leaf, at, 0, packedBytes, isLarge ? spare : 0);
    const { octets } = parts;
    this.#putScore(octets, parts.start + at, score);
    const nameAt = putLength(octets, parts.start + at + headBytes, length);
    copyBytes(bytes, start, octets, nameAt, length);
    if (isLarge) {
      parts.view.setInt32(parts.start + at + SCORE_BYTES, this.#hash, true);
      if (from !== 0) this.index.move(this.#hash, from, tree.leaf);
      else if (isFirst) this.index.add(this.#hash, tree.leaf);
      else this.index.addSought(tree.leaf);
      if (used > SORTED_PART_BYTES_MAX) this.#split(tree.rank, isHighest);
    } else if (this.count > limits.sortedSetEntriesMax || length > limits.sortedSetValueBytesMax) {
      this.#becomeLarge();
      this.#split(0, false);
    }
  }

  /** The members, which are all in the present leaf, have the form of those of large ones from now on. */
  #becomeLarge(): void {
    const { tree, store } = this;
    const { parts } = store;
    const packed = parts.copyOf(tree.leaf);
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
    const count = this.#noteHashes(tree.leaf, 0);
    for (let member = 0; member < count; member++) this.index.add(this.#hashes[member], tree.leaf);
  }

  /** Where in the present leaf what is sought belongs. */
  #placeOf(score: number): number {
    this.enter();
    if (this.isLarge) this.#skipBelow(score);
    while (this.end < this.leafBytes) {
      this.read(this.end);
      const isAfter = this.score > score || (this.score === score && this.#compare() > 0);
      if (isAfter) return this.at;
    }
    return this.leafBytes;
  }

  /** Passes over the first members of a large set's present leaf that are below a score; gives their number. */
  #skipBelow(score: number): number {
    const { octets, leafStart } = this;
    const view = viewOf(octets);
    const leafEnd = (leafStart + this.leafBytes) | 0;
    let at = leafStart | 0;
    let count = 0;
    for (; at < leafEnd && view.getFloat64(at, true) < score; count++) {
      const length = lengthAt(octets, (at + MEMBER_HEAD_BYTES) | 0);
      at = (at + MEMBER_HEAD_BYTES + lengthBytes(length) + length) | 0;
    }
    this.end = at - leafStart;
    return count;
  }

  /**
   * Cuts the leaf with the element of this rank, its first, as long as its parts are too long.
   *
   * @param isHighest whether its last member is new, and the last of the set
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

  /** The members of a leaf from `at` on were in another part. */
  #moveInIndex(leaf: number, at: number, other: number): void {
    const count = this.#noteHashes(leaf, at);
    for (let member = 0; member < count; member++) {
      this.index.replace(this.#hashes[member], other, leaf);
    }
  }

  /** Notes the hashes of a leaf's members from an offset on; gives their number. */
  #noteHashes(leaf: number, from: number): number {
    const { tree } = this;
    const { leaf: before } = tree;
    let count = 0;
    tree.leaf = leaf;
    this.enter();
    for (this.end = from; this.end < this.leafBytes; count++) {
      this.read(this.end);
      this.#hashes[count] = this.#foundHash();
    }
    tree.leaf = before;
    return count;
  }
}
