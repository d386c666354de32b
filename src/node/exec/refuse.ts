import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { abortedBy } from './errors.ts';

/** Answers a command that is not admitted. */
export function refuse(call: Call, command: Command, text: string): false {
  command.rejected++;
  call.fail(text);
  return false;
}

/** The same; a refused `EXEC` discards its transaction, and says so as Redis does. */
export function reject(call: Call, command: Command, text: string): false {
  if (!command.isExec) return refuse(call, command, text);
  call.session.endTransaction();
  return refuse(call, command, abortedBy(text));
}
