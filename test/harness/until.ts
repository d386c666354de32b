/** Waiting for a condition, without the test runner. */
import { setTimeout as sleep } from 'node:timers/promises';

const TIMEOUT_MS = 60_000;
const INTERVAL_MS_MAX = 50;

/** Polls until `probe` returns something other than `false`. It may throw in the meantime. */
export async function until<Result>(
  condition: string,
  probe: () => Promise<Result | false> | Result | false,
  timeoutMs = TIMEOUT_MS,
): Promise<Result> {
  const deadlineMs = Date.now() + timeoutMs;
  let cause: unknown;
  for (let attempt = 1; Date.now() < deadlineMs; attempt++) {
    try {
      const result = await probe();
      if (result !== false) return result;
    } catch (error) {
      cause = error;
    }
    await sleep(Math.min(attempt, INTERVAL_MS_MAX));
  }
  throw new Error(`timed out waiting until ${condition}`, { cause });
}
