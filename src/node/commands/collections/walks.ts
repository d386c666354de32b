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

/** How many elements of average size fit between two yields. */
export function elementsTogether({ bytes, tree }: Collection): number {
  return Math.max(1, Math.floor(PIECE_BYTES / (bytes / tree.count + ELEMENT_BYTES)));
}

/** Whether `count` elements can be written directly: that takes one step, and saves a copy. */
function areFew(collection: Collection, count: number): boolean {
  return (
    count * (collection.bytes / collection.tree.count + ELEMENT_BYTES) <= STEP_BYTES || count === 1
  );
}

export interface ReplyForm<Of extends Collection> {
  /** Writes the header for `count` elements. */
  readonly head: (out: OutputBuffer, count: number, version: RespVersion) => void;
  readonly write: (out: OutputBuffer, collection: Of, version: RespVersion) => void;
}

/**
 * Replies with `count` elements from rank `first`, in the direction `by`.
 *
 * @param count excludes hidden elements
 */
export function replyRange<Of extends Collection>(
  call: Call,
  node: NodeParts,
  collection: Of,
  first: number,
  count: number,
  by: 1 | -1,
  form: ReplyForm<Of>,
): Rest {
  const { out, version } = call;
  const { head, write } = form;
  if (count > 0 && !areFew(collection, count)) {
    return replyRangeInSteps(call, node, collection, { first, count, by }, form);
  }
  head(out, count, version);
  if (count === 0) return;
  if (by === -1) {
    collection.walk(first, count, by, () => write(out, collection, version));
    return;
  }
  collection.seek(first);
  write(out, collection, version);
  for (let left = count - 1; left > 0; left--) {
    collection.next();
    write(out, collection, version);
  }
}

function replyRangeInSteps<Of extends Collection>(
  call: Call,
  node: NodeParts,
  collection: Of,
  { first, count, by }: { readonly first: number; readonly count: number; readonly by: 1 | -1 },
  { head, write }: ReplyForm<Of>,
): Rest {
  const { version } = call;
  return replyInSteps(call, node, {
    collections: [collection],
    write(reply) {
      head(reply.head, count, version);
      return eachFrom(collection, first, count, by, () => write(reply.out, collection, version));
    },
  });
}

/** Replies with all elements, or with none unless `isThere`. */
export function replyAll<Of extends Collection>(
  call: Call,
  node: NodeParts,
  collection: Of,
  isThere: boolean,
  { head, write }: ReplyForm<Of>,
): Rest {
  const { out, version } = call;
  const count = isThere ? collection.count : 0;
  if (count === 0 || areFew(collection, collection.tree.count)) {
    head(out, count, version);
    if (count === 0) return;
    for (collection.begin(); collection.next();) write(out, collection, version);
    return;
  }
  return replyInSteps(call, node, {
    collections: [collection],
    write(reply) {
      head(reply.head, count, version);
      return eachOf(collection, () => write(reply.out, collection, version));
    },
  });
}
