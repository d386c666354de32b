/**
 * Refuses a reply above the reply limit before it is built. That matters where arguments can name
 * one element many times, and where a command removes what it returns.
 */
import {
  KEY_LENGTH_MAX,
  SortedSet,
  type Collection,
  type FieldTable,
} from '../../../engine/index.ts';
import { bulkBytes } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { NO_ROOM_FOR_REPLY, replyTooLong } from '../../exec/errors.ts';
import { begun, ITEMS_AT_ONCE, type Rest, type Work } from '../../exec/work.ts';
import type { NodeParts } from '../../node-parts.ts';
import { editExisting } from './access.ts';

/** The most RESP overhead per element, including a score. */
export const FRAMING_BYTES_MAX = 48;
/** The least RESP overhead per element. */
const FRAMING_BYTES_MIN = 6;
/** The header of a member with its score. */
const PAIR_BYTES = 4;
const SCORE_LENGTH_MAX = 25;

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

/** A client that is disconnected for its reply loses what it has popped, so that must fit beside the unread replies. */
export function fitsPopped(call: Call, node: NodeParts, bytes: number): boolean {
  const { atomic, clientMemory } = node;
  if (!fitsReply(call, node, bytes)) return false;
  if (atomic.running !== undefined) return true;
  const isAdmitted = clientMemory.admitsPop(call.session, bytes);
  if (isAdmitted) clientMemory.notePop(call.session, bytes);
  else call.fail((atomic.exceeded = NO_ROOM_FOR_REPLY));
  return isAdmitted;
}

/** The replies of a transaction's earlier commands, which share the limit. */
export const earlierBytes = ({ out }: Call, { atomic }: NodeParts): number =>
  atomic.hasParts && atomic.running === undefined ? out.length : 0;

function bytesOfRanks(collection: Collection, first: number, count: number): number {
  let bytes = 0;
  collection.walk(first, count, 1, () => {
    bytes += bulkBytes(collection.nameLength);
    if (collection instanceof SortedSet)
      bytes += PAIR_BYTES + bulkBytes(lengthOf(collection.score));
  });
  return bytes;
}

/** The length of a score's text; the longest possible, unless it is a small integer. */
const lengthOf = (score: number): number =>
  Number.isSafeInteger(score) && !Object.is(score, -0) ? `${score}`.length : SCORE_LENGTH_MAX;

/** Up to `count` elements at one end of the collection whose key is in this argument. */
interface Popped {
  readonly key: number;
  readonly count: number;
  readonly isAtStart: boolean;
}

/**
 * For a collection that is being edited: calls `pop` with that edit if the reply fits, as in `fitsPopped`.
 * Otherwise it ends the edit, and replies with an error.
 */
export function popIfFits(
  call: Call,
  node: NodeParts,
  collection: Collection,
  { key, count, isAtStart }: Popped,
  pop: () => Rest,
): Rest {
  const taken = Math.min(count, collection.count);
  // The reply may begin with one of the request's keys.
  const keyBytes = Math.min(KEY_LENGTH_MAX, call.ends[call.count - 1] - call.starts[0]);
  const headBytes = earlierBytes(call, node) + FRAMING_BYTES_MAX + keyBytes;
  const bytesMax = headBytes + collection.bytes + taken * FRAMING_BYTES_MAX;
  if (bytesMax > node.clientMemory.replyBytesLeft) {
    const first = isAtStart ? 0 : collection.count - taken;
    return begun(measureThenPop(call, node, collection, { key, first, taken, headBytes }, pop));
  }
  if (node.atomic.running === undefined) {
    const averageBytes = collection.bytes / collection.count + FRAMING_BYTES_MIN;
    node.clientMemory.notePop(call.session, headBytes + Math.ceil(taken * averageBytes));
  }
  return pop();
}

function* measureThenPop(
  call: Call,
  node: NodeParts,
  collection: Collection,
  { key, first, taken, headBytes }: Record<'key' | 'first' | 'taken' | 'headBytes', number>,
  pop: () => Rest,
): Work {
  let bytes = headBytes;
  for (let done = 0; done < taken; done += ITEMS_AT_ONCE) {
    if (done > 0) {
      collection.close();
      yield;
      editExisting(call, key, collection);
    }
    bytes += bytesOfRanks(collection, first + done, Math.min(ITEMS_AT_ONCE, taken - done));
  }
  if (!fitsPopped(call, node, bytes)) return void collection.close();
  const rest = pop();
  if (rest === undefined) return;
  // It changes keys in several steps, so it must not begin before the request is atomic: see `begun`.
  yield;
  yield* rest;
}
