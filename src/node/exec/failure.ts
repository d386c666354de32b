/** An exception in a command fails only that command. */
import { InvariantError, type Log } from '../../base/runtime/index.ts';
import type { Command } from './command.ts';
import { ERRORS } from './errors.ts';
import { WrongTypeError } from './wrong-type.ts';
import { WorkingMemoryError } from './working-memory.ts';

/** Returns the error reply. An `InvariantError` is rethrown: it must stop the process. */
export function failureOf(error: unknown, command: Command | undefined, log: Log): string {
  if (error instanceof InvariantError || !(error instanceof Error)) throw error;
  if (error instanceof WrongTypeError) return ERRORS.wrongType;
  if (error instanceof WorkingMemoryError) return error.message;
  const message = `a command failed: ${error.stack ?? error.message}`;
  log.write('error', message, { command: command?.fullName ?? '' });
  return `ERR the command failed in the server: ${error.message}`;
}
