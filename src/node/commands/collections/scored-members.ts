/** Members with scores that a command has put together, beside the engine. */
import type { Collection } from '../../../engine/index.ts';
import { writeBulk } from '../../../resp/index.ts';
import { compareBytes, invariant, OutputBuffer, viewOf, withView } from '../../../runtime/index.ts';
import { placesInOrder } from '../../command/sort-in-steps.ts';
import type { Maker } from '../../command/maker.ts';
import type { Work } from '../../command/work-in-steps.ts';

/** Members that are given on between two pauses. */
const TOGETHER = 256;
const NAME_BYTES_EXPECTED = 16;
const SCORE = withView(new Uint8Array(8));

/**
 * So many have memory of their own: to make one array larger for all would take long, and a call for each
 * would bring the collector of garbage.
 */
const CHUNK_SHIFT = 12;
const CHUNK_MASK = 2 ** CHUNK_SHIFT - 1;

class Chunk {
  readonly names: OutputBuffer;
  /** Where each name begins, and the last one ends. */
  readonly bounds: Int32Array;
  readonly scores: Float64Array;

  constructor(members: number) {
    const buffer = new ArrayBuffer(members * 12 + 4);
    this.names = new OutputBuffer(members * NAME_BYTES_EXPECTED);
    this.scores = new Float64Array(buffer, 0, members);
    this.bounds = new Int32Array(buffer, members * 8);
  }
}

export class ScoredMembers {
  count = 0;
  readonly #countMax: number;
  readonly #chunks: Chunk[] = [];

  /** @param countMax how many are added at most */
  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** Adds the member that was found last, with this score. */
  add({ octets, nameStart, nameLength }: Collection, score: number): void {
    const left = this.#countMax - this.count;
    invariant(left > 0, 'no more members are added than expected');
    const at = this.count++ & CHUNK_MASK;
    if (at === 0) this.#chunks.push(new Chunk(Math.min(left, 2 ** CHUNK_SHIFT)));
    const { names, bounds, scores } = this.#chunks[this.#chunks.length - 1];
    names.append(octets, nameStart, nameStart + nameLength);
    bounds[at + 1] = names.length;
    scores[at] = score;
  }

  scoreAt(index: number): number {
    return this.#chunks[index >> CHUNK_SHIFT].scores[index & CHUNK_MASK];
  }

  setScoreAt(index: number, score: number): void {
    this.#chunks[index >> CHUNK_SHIFT].scores[index & CHUNK_MASK] = score;
  }

  writeName(out: OutputBuffer, index: number): void {
    const { names, bounds } = this.#chunks[index >> CHUNK_SHIFT];
    const at = index & CHUNK_MASK;
    writeBulk(out, names.bytes, bounds[at], bounds[at + 1]);
  }

  /** Has them stored as a sorted set. */
  *giveTo(maker: Maker): Work {
    for (let index = 0; index < this.count; index++) {
      const { names, bounds, scores } = this.#chunks[index >> CHUNK_SHIFT];
      const at = index & CHUNK_MASK;
      putScored(maker, names.bytes, bounds[at], bounds[at + 1] - bounds[at], scores[at]);
      if (index % TOGETHER === TOGETHER - 1) yield;
    }
  }

  /** The places of all members, in the order of a sorted set. */
  inOrder(): Generator<undefined, Int32Array> {
    return placesInOrder(
      this.count,
      (one, other) => this.scoreAt(one) - this.scoreAt(other) || this.#compareNames(one, other),
    );
  }

  #compareNames(one: number, other: number): number {
    const a = this.#chunks[one >> CHUNK_SHIFT];
    const b = this.#chunks[other >> CHUNK_SHIFT];
    const aStart = a.bounds[one & CHUNK_MASK];
    const bStart = b.bounds[other & CHUNK_MASK];
    const aLength = a.bounds[(one & CHUNK_MASK) + 1] - aStart;
    const bLength = b.bounds[(other & CHUNK_MASK) + 1] - bStart;
    return compareBytes(a.names.bytes, aStart, aLength, b.names.bytes, bStart, bLength);
  }
}

/** Has a member with its score stored in a new sorted set. */
export function putScored(
  maker: Maker,
  name: Uint8Array,
  start: number,
  length: number,
  score: number,
): void {
  viewOf(SCORE).setFloat64(0, score, true);
  maker.put(name, start, length, SCORE);
}
