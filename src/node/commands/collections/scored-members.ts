/** Members with scores that a command has put together, beside the engine. */
import type { Collection } from '../../../engine/index.ts';
import { writeBulk } from '../../../resp/index.ts';
import { compareBytes, OutputBuffer, viewOf, withView } from '../../../runtime/index.ts';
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
const CHUNK_MEMBERS = 2 ** CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_MEMBERS - 1;

class Chunk {
  readonly names = new OutputBuffer(CHUNK_MEMBERS * NAME_BYTES_EXPECTED);
  /** Where each name begins, and the last one ends. */
  readonly bounds = new Int32Array(CHUNK_MEMBERS + 1);
  readonly scores = new Float64Array(CHUNK_MEMBERS);
}

/** The first chunk of the last command that came to its end. */
let spareChunk: Chunk | undefined;

export class ScoredMembers {
  count = 0;
  readonly #chunks: Chunk[] = [];

  /** They are not used any more. */
  end(): void {
    const first = this.#chunks.at(0);
    first?.names.clear();
    spareChunk = first ?? spareChunk;
  }

  /** Adds the member that was found last, with this score. */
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

  /** Has them stored as a sorted set, which is fastest in order. */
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
