/**
 * Reads and searches the members in one part of a sorted set.
 *
 * A member is packed as score, length and name. A small set is one part, searched linearly, with
 * variable-length scores. A large set also has a member index, which ZSCAN iterates. Its scores
 * take 8 bytes, so they decode faster and can be updated in place. Each is followed by the member's
 * hash, so members can be compared and moved between parts without reading their names.
 */
import { haveSameBytes, viewOf } from '../../base/runtime/index.ts';
import { Collection } from './collection.ts';
import { lengthAt, lengthBytes, SHORT_MAX } from './lengths.ts';
import {
  MEMBER_HEAD_BYTES,
  putScore,
  SCORE_BYTES,
  scoreAt,
  scoreBytes,
  scoreBytesAt,
} from './packed-scores.ts';

export abstract class SortedLeaf extends Collection {
  /** The current member's score. */
  score = 0;
  /** The offset of the member before the one last found by name. */
  #before = 0;
  /** The hash of the last lookup, in a large set. */
  protected soughtHash = 0;
  /** Scratch: hashes of members that are leaving a part. */
  protected readonly hashes: number[] = [];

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

  /** The current member's hash, in a large set. */
  protected foundHash(): number {
    return viewOf(this.octets).getInt32(this.leafStart + this.at + SCORE_BYTES, true);
  }

  protected scoreAt(at: number): number {
    const { octets } = this;
    return this.isLarge ? viewOf(octets).getFloat64(at, true) : scoreAt(octets, at);
  }

  protected putScore(octets: Uint8Array, at: number, score: number): void {
    if (this.isLarge) viewOf(octets).setFloat64(at, score, true);
    else putScore(octets, at, score);
  }

  protected findIn(part: number, bytes: Uint8Array, start: number, length: number): boolean {
    this.tree.leaf = part;
    this.enter();
    const { octets, leafStart, isLarge } = this;
    const view = viewOf(octets);
    const hash = this.soughtHash;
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

  /** Visits the member of a part that has this hash, skipping `before` such members. */
  protected visitHash(hash: number, part: number, before: number, visit: () => void): void {
    let left = before;
    this.tree.leaf = part;
    for (this.enter(); this.end < this.leafBytes;) {
      this.read(this.end);
      if (this.foundHash() !== hash || left-- > 0) continue;
      visit();
      return;
    }
  }

  /** Whether a new score can be written in place: between the neighbors in the same part. */
  protected staysWith(score: number): boolean {
    const { leafStart, at, end } = this;
    if (at === 0 || end === this.leafBytes) return false;
    if (!this.isLarge && scoreBytes(score) !== scoreBytesAt(this.octets, leafStart + at))
      return false;
    return this.scoreAt(leafStart + this.#before) < score && score < this.scoreAt(leafStart + end);
  }

  /** Skips the members below a score in a large set's current leaf, and returns their count. */
  protected skipBelow(score: number): number {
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

  /** Stores the hashes of a leaf's members from an offset on in `hashes`; returns their count. */
  protected noteHashes(leaf: number, from: number): number {
    const { tree } = this;
    const { leaf: before } = tree;
    let count = 0;
    tree.leaf = leaf;
    this.enter();
    for (this.end = from; this.end < this.leafBytes; count++) {
      this.read(this.end);
      this.hashes[count] = this.foundHash();
    }
    tree.leaf = before;
    return count;
  }
}
