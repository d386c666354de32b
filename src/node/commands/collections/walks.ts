/** Iterates over large collections, yielding so that other clients can be served. */
import type { Collection } from '../../../engine/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { RespVersion } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import type { NodeParts } from '../../node-parts.ts';
import { STEP_BYTES, type Rest, type Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';

/** The work between two yields, in bytes. Each element also counts a fixed overhead. */
export const PIECE_BYTES = 32 * 1024;
export const ELEMENT_BYTES = 128;

/** Visits all elements, until `visit` returns false. */
export function* eachOf(collection: Collection, visit: () => boolean | void): Work {
  let left = PIECE_BYTES;
  for (collection.begin(); collection.nextStored();) {
    left -= collection.elementBytes + ELEMENT_BYTES;
    if (!collection.isHidden && visit() === false) return;
    if (left > 0) continue;
    yield;
    left = PIECE_BYTES;
    collection.resume();
  }
}

/** Visits `count` elements from rank `first`, in the direction `by`. */
export function* eachFrom(
  collection: Collection,
  first: number,
  count: number,
  by: 1 | -1,
  visit: () => void,
): Work {
  for (let done = 0; done < count;) {
    if (done > 0) yield;
    done += walkPiece(collection, first + done * by, count - done, by, visit);
  }
}

/** Visits as many of `count` elements as fit between two yields, and returns their number. */
export function walkPiece(
  collection: Collection,
  rank: number,
  count: number,
  by: 1 | -1,
  visit: () => void,
): number {
  const most = Math.min(count, PIECE_BYTES / ELEMENT_BYTES);
  const some = collection.countWithin(rank, most, by, PIECE_BYTES);
  collection.walk(rank, some, by, visit);
  return some;
}

/** Whether the elements can be written directly: that takes one step, and saves a copy. */
function areFew(collection: Collection, first: number, count: number, by: 1 | -1): boolean {
  const bytes = STEP_BYTES - count * ELEMENT_BYTES;
  return bytes > 0 && collection.countWithin(first, count, by, bytes) === count;
}

export interface ReplyForm<Of extends Collection> {
  /** Writes the header for `count` elements. */
  readonly head: (out: OutputBuffer, count: number, version: RespVersion) => void;
  readonly write: (out: OutputBuffer, collection: Of, version: RespVersion) => void;
}

/**
 * Replies with `count` elements from rank `first`, in the direction `by`.
 *
 * @param first undefined for all elements. `count` then excludes the hidden ones, which have ranks.
 */
export function replyRange<Of extends Collection>(
  call: Call,
  node: NodeParts,
  collection: Of,
  first: number | undefined,
  count: number,
  by: 1 | -1,
  { head, write }: ReplyForm<Of>,
): Rest {
  const { out, version } = call;
  const ranks = first === undefined ? collection.tree.count : count;
  if (count > 0 && !areFew(collection, first ?? 0, ranks, first === undefined ? 1 : by)) {
    return replyInSteps(call, node, {
      collections: [collection],
      write(reply) {
        head(reply.head, count, version);
        const visit = (): void => write(reply.out, collection, version);
        return first === undefined
          ? eachOf(collection, visit)
          : eachFrom(collection, first, count, by, visit);
      },
    });
  }
  head(out, count, version);
  if (count === 0) return;
  if (first === undefined) collection.begin();
  else if (by === 1) collection.seek(first);
  else return collection.walk(first, count, by, () => write(out, collection, version));
  for (let done = 0; done < count; done++) {
    if (done > 0 || first === undefined) collection.next();
    write(out, collection, version);
  }
}
