/** The request of a `Call`, kept while the call executes other commands. */
import type { Call } from './call.ts';

/** Returns the function that puts the request back. It does not copy the arguments. */
export function saveRequest(call: Call): () => void {
  const { command, bytes, starts, ends, count, slot, out, version } = call;
  return () => {
    call.command = command;
    call.bytes = bytes;
    call.starts = starts;
    call.ends = ends;
    call.count = count;
    call.slot = slot;
    call.out = out;
    call.version = version;
  };
}
