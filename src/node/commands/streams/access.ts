/** Edit helpers for streams. Unlike other collections, an empty stream is not deleted. */
import type { Stream } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';

/** Memory that a block of entries may need when it is copied to grow. */
export const BLOCK_BYTES = 8192;

/** Ends an edit and emits `event`. */
export function finish(call: Call, index: number, stream: Stream, event: string): void {
  call.changedBy(index, stream.close(), event);
}

/** Removes `count` entries from the stream being edited, after the first `before`. */
export function removeEntries(stream: Stream, before: number, count: number): void {
  stream.remove(stream.rows.count + before, count);
}
