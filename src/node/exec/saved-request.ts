/** The request of a `Call`, kept while the call executes other commands. */
import type { Call } from './call.ts';

export type SavedRequest = Readonly<
  Pick<Call, 'command' | 'bytes' | 'starts' | 'ends' | 'count' | 'slot' | 'out' | 'version'>
>;

/** It does not copy the arguments. */
export function saveRequest(call: Call): SavedRequest {
  const { command, bytes, starts, ends, count, slot, out, version } = call;
  return { command, bytes, starts, ends, count, slot, out, version };
}

export function restoreRequest(call: Call, saved: SavedRequest): void {
  call.command = saved.command;
  call.bytes = saved.bytes;
  call.starts = saved.starts;
  call.ends = saved.ends;
  call.count = saved.count;
  call.slot = saved.slot;
  call.out = saved.out;
  call.version = saved.version;
}
