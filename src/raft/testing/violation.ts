/** The error that the core's test worlds throw when an invariant is violated. */
import { RaftChecker } from '../checker/checker.ts';
import type { RaftProperty } from '../checker/properties.ts';

export class Violation extends Error {
  override readonly name = 'Violation';

  /** @param promise `convergence` is the liveness of the whole group, as in the simulator */
  constructor(promise: RaftProperty | 'convergence', message: string) {
    super(`${promise}: ${message}`);
  }
}

export function newChecker(electionTimeoutMs: number): RaftChecker {
  return new RaftChecker(electionTimeoutMs, (promise, message) => {
    throw new Violation(promise, message);
  });
}
