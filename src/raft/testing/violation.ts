/** The error that the core's test worlds throw when an invariant is violated. */
import { RaftJudge } from '../judge/judge.ts';
import type { RaftPromise } from '../judge/promises.ts';

export class Violation extends Error {
  override readonly name = 'Violation';

  /** @param promise `convergence` is the liveness of the whole group, as in the simulator */
  constructor(promise: RaftPromise | 'convergence', words: string) {
    super(`${promise}: ${words}`);
  }
}

export function newJudge(electionTimeoutMs: number): RaftJudge {
  return new RaftJudge(electionTimeoutMs, (promise, words) => {
    throw new Violation(promise, words);
  });
}
