/** A command's temporary list of members and scores, held outside the engine. */
import type { Collection } from '../../../engine/index.ts';
import { writeBulk } from '../../../base/resp/index.ts';
import { compareBytes, OutputBuffer, viewOf, withView } from '../../../base/runtime/index.ts';
import { placesInOrder } from '../../exec/sort-in-steps.ts';
import type { Maker } from '../../exec/maker.ts';
import type { Work } from '../../exec/work-in-steps.ts';

/** Members stored between two yields. */
const TOGETHER = 256;
const NAME_BYTES_EXPECTED = 16;
const SCORE = withView(new Uint8Array(8));

/**
 * Members are stored in chunks: growing a single array would stall, and allocating for each member
 * would trigger garbage collection.
 */
const CHUNK_SHIFT = 12;
const CHUNK_MEMBERS = 2 ** CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_MEMBERS - 1;

class Chunk {
  readonly names = new OutputBuffer(CHUNK_MEMBERS * NAME_BYTES_EXPECTED);
  /** The start offset of each name, and the end of the last. */
  readonly bounds = new Int32Array(CHUNK_MEMBERS + 1);
  readonly scores = new Float64Array(CHUNK_MEMBERS);
}

/** The first chunk of the last finished command, kept for reuse. */
let spareChunk: Chunk | undefined;

export class ScoredMembers {
  count = 0;
  readonly #chunks: Chunk[] = [];

  /** Releases the members' memory for reuse. */
  end(): void {
    const first = this.#chunks.at(0);
    first?.names.clear();
    spareChunk = first ?? spareChunk;
  }

  /** Adds the collection's current member with this score. */
  add({ octets, nameStart, nameLength }: Collection, score: number): void {
    const at = this.count++ & CHUNK_MASK;
    if (at === 0) {
      this.#chunks.push(spareChunk ?? new Chunk());
      spareChunk = undefined;
    }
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

  /** Writes the members to a new sorted set, in order because that is fastest. */
  *giveTo(maker: Maker): Work {
    const places = yield* this.inOrder();
    for (let given = 0; given < this.count; given++) {
      const index = places[given];
      const { names, bounds, scores } = this.#chunks[index >> CHUNK_SHIFT];
      const at = index & CHUNK_MASK;
      putScored(maker, names.bytes, bounds[at], bounds[at + 1] - bounds[at], scores[at]);
      if (given % TOGETHER === TOGETHER - 1) yield;
    }
  }

  /** The members' indexes, sorted by score and then by name. */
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

/** Adds a member and its score to a sorted set that is being built. */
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
