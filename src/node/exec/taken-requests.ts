/**
 * A large request that outlasts its handler takes its connection's buffer, which saves a copy. The buffer is
 * freed when the request ends: left to V8, it triples the cost of a write, in full garbage collections.
 */
import { freeNow } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { Turn } from '../connection/turn.ts';
import type { SavedRequest } from './saved-request.ts';

const TAKEN_BYTES_MIN = 256 * 1024;

/** By their `starts`: whether only their own execution uses them. */
const taken = new WeakMap<Int32Array, boolean>();

/**
 * Returns false if the request must be copied instead.
 *
 * @param isForExecution whether the caller needs it only until its execution ends
 */
export function take(
  { starts, ends, count }: SavedRequest,
  { reader }: Session,
  isForExecution: boolean,
): boolean {
  if (ends[count - 1] - starts[0] < TAKEN_BYTES_MIN) return false;
  const isNew = starts === reader.request.starts && reader.giveAway();
  if (isNew || taken.get(starts) === true) taken.set(starts, isForExecution);
  return taken.has(starts);
}

/** Call when the execution has ended. The long reply of a read may still use its arguments. */
export function release(request: SavedRequest, turn: Turn): void {
  const { command } = request;
  if (command?.mayGrow === true || command?.isScript === true) releaseCopied(request, turn);
}

/** Call when nothing uses the arguments any more, as when a transaction has queued its copy. */
export function releaseCopied({ bytes, starts }: SavedRequest, turn: Turn): void {
  if (bytes.length < TAKEN_BYTES_MIN) return;
  const { buffer } = bytes;
  if (taken.get(starts) !== true || !(buffer instanceof ArrayBuffer)) return;
  turn.afterReplies(() => freeNow(buffer));
}
