/** For commands whose reply merges the proxy's own with those of other processes. */
import { andThen, atOnce, type Call, type Command } from '../node/index.ts';

/** Executes the command at this proxy, and returns the reply without sending it. */
export function answerHere(call: Call, command: Command): Uint8Array {
  const { out } = call;
  const before = out.length;
  call.command = command;
  atOnce(andThen(command.run?.(call)));
  const reply = out.bytes.slice(before, out.length);
  out.length = before;
  return reply;
}
