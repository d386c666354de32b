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
  for (collection.begin(); collection.next();) {
    left -= collection.elementBytes + ELEMENT_BYTES;
    if (visit() === false) return;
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
  const together = elementsTogether(collection);
  for (let done = 0; done < count; done += together) {
    if (done > 0) yield;
    collection.walk(first + done * by, Math.min(together, count - done), by, visit);
  }
}

/** The work for an element of average size, in bytes. */
const averageOf = ({ bytes, tree }: Collection): number => bytes / tree.count + ELEMENT_BYTES;

/** How many elements of average size fit between two yields. */
export const elementsTogether = (collection: Collection): number =>
  Math.max(1, Math.floor(PIECE_BYTES / averageOf(collection)));

/** Whether `count` elements can be written directly: that takes one step, and saves a copy. */
const areFew = (collection: Collection, count: number): boolean =>
  count * averageOf(collection) <= STEP_BYTES || count === 1;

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
  if (count > 0 && !areFew(collection, first === undefined ? collection.tree.count : count)) {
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
