/**
 * Asserts a condition that only a bug can violate. Stays on in production: a core with corrupt
 * state must stop before it replies. `message` describes the failure.
 *
 * @throws {InvariantError} when the condition does not hold.
 */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantError(message);
}

export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

const fatal = new WeakSet<Error>();

/** Marks an exception that interrupted a core mid-step, so that no handler recovers from it. */
export function markFatal(error: unknown): void {
  if (error instanceof Error) fatal.add(error);
}

/** Whether the process may continue once the connection or request that caused `error` is ended. */
export function isRecoverable(error: unknown): error is Error {
  return error instanceof Error && !(error instanceof InvariantError) && !fatal.has(error);
}
