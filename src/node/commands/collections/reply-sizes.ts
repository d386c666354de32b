/**
 * Refuses a reply above the reply limit before it is built. That matters where arguments can name
 * one element many times, and where a command removes what it returns.
 */
import type { Collection, FieldTable } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { replyTooLong } from '../../exec/errors.ts';
import type { NodeParts } from '../../node-parts.ts';

/** The most RESP overhead per element, including a score. */
export const FRAMING_BYTES_MAX = 48;
/** The least RESP overhead per element. */
const FRAMING_BYTES_MIN = 6;

/** Whether a reply of at least `bytes` may be built; otherwise it replies with an error. */
export function fitsReply(call: Call, { clientMemory, atomic }: NodeParts, bytes: number): boolean {
  const { replyBytesMax } = clientMemory;
  if (bytes <= replyBytesMax) return true;
  atomic.exceeded = replyTooLong(Math.ceil(bytes), replyBytesMax, false);
  call.fail(atomic.exceeded);
  return false;
}

/** The reply's size for the values of the fields in the arguments `[first, end)`. */
export function bytesOfValues(call: Call, hash: FieldTable, first: number, end: number): number {
  let bytes = 0;
  for (let index = first; index < end; index++) {
    if (!hash.find(call.bytes, call.starts[index], call.length(index))) continue;
    bytes += hash.valueLength + FRAMING_BYTES_MIN;
  }
  return bytes;
}

/** The same as `fitsReply`, for up to `count` elements at one end of a collection. */
function fitsEnd(
  call: Call,
  node: NodeParts,
  collection: Collection,
  count: number,
  isAtStart: boolean,
): boolean {
  const taken = Math.min(count, collection.count);
  const bytesMax = collection.bytes + taken * FRAMING_BYTES_MAX;
  if (bytesMax <= node.clientMemory.replyBytesMax) return true;
  return fitsReply(call, node, bytesAtEnd(collection, taken, isAtStart));
}

function bytesAtEnd(collection: Collection, taken: number, isAtStart: boolean): number {
  let bytes = taken * FRAMING_BYTES_MAX;
  const first = isAtStart ? 0 : collection.count - taken;
  collection.walk(first, taken, 1, () => (bytes += collection.nameLength));
  return bytes;
}

/** The same for a collection that is being edited, which is closed after an error reply. */
export function mayPop(
  call: Call,
  node: NodeParts,
  collection: Collection,
  count: number,
  isAtStart: boolean,
): boolean {
  if (fitsEnd(call, node, collection, count, isAtStart)) return true;
  collection.close();
  return false;
}
