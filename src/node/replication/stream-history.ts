/**
 * Records which epoch's primary wrote which part of a shard's stream, to detect whether a replica's
 * data is a prefix of the primary's or has diverged.
 *
 * An epoch has one primary, which writes one stream. So the position (e, o) is a prefix of this
 * stream if the stream has a part of epoch e that contains offset o.
 *
 * A follower adopts its primary's whole history when it resumes, so until it has caught up, the
 * last parts may begin beyond its own data.
 */
import { asEpoch, type Epoch } from '../../model/index.ts';
import { invariant } from '../../base/runtime/index.ts';

/** A position in a stream: the epoch of the last effect, and the offset after it. */
export interface StreamPosition {
  readonly epoch: Epoch;
  readonly offset: number;
}

/** The position of a node that has no data of a shard. */
export const NOTHING: StreamPosition = Object.freeze({ epoch: asEpoch(0), offset: 0 });

/** A replica that has missed more changes of primary needs a full sync. */
const PARTS_MAX = 16;

export class StreamHistory {
  /** Ordered by offset, and therefore by epoch. */
  #parts: StreamPosition[];

  /** @param parts each with the offset at which it begins */
  constructor(parts: readonly StreamPosition[] = []) {
    this.#parts = parts.slice(-PARTS_MAX);
  }

  get parts(): readonly StreamPosition[] {
    return this.#parts;
  }

  /** The latest epoch whose start the data up to `end` has reached; 0 if there is none. */
  epochAt(end: number): Epoch {
    return this.#parts.findLast(({ offset }) => offset <= end)?.epoch ?? asEpoch(0);
  }

  /** Records that a new primary continues from `offset`. Parts that it never received are dropped. */
  begin(epoch: Epoch, offset: number): void {
    const last = this.epochAt(offset);
    this.#parts = this.#parts.filter((part) => part.offset <= offset);
    if (epoch === last) return;
    invariant(epoch > last, 'the epoch of a stream has decreased');
    this.#parts = [...this.#parts, { epoch, offset }].slice(-PARTS_MAX);
  }

  /** The position at `offset`, with the epoch that wrote the preceding bytes. */
  positionAt(offset: number): StreamPosition {
    const part = this.#parts.findLast((of) => of.offset < offset) ?? this.#parts.at(0);
    return part === undefined ? NOTHING : { epoch: part.epoch, offset };
  }

  /** Whether data at this position is a prefix of this stream, which ends at `end`. */
  includes({ epoch, offset }: StreamPosition, end: number): boolean {
    const index = this.#parts.findIndex((part) => part.epoch === epoch);
    if (index === -1) return false;
    const partEnd = this.#parts.at(index + 1)?.offset ?? end;
    return offset >= this.#parts[index].offset && offset <= partEnd;
  }
}
