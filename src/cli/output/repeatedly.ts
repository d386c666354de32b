/** Looks at a cluster again and again, while somebody watches. */
import { CachectlError, type ErrorCode } from '../../model/errors.ts';
import { timers } from '../../base/runtime/node/clock.ts';
import { isOutputClosed } from './standard-output.ts';
import { untilStopped } from '../serve/until-stopped.ts';

/** What passes when the cluster has a leader again. */
const PASSING: ReadonlySet<ErrorCode> = new Set([
  'ERR_CACHECTL_CONNECT',
  'ERR_CACHECTL_TIMEOUT',
  'ERR_CACHECTL_NOT_LEADER',
  'ERR_CACHECTL_NO_QUORUM',
  'ERR_CACHECTL_OVERLOADED',
]);

export const isTransient = (error: unknown): error is CachectlError =>
  error instanceof CachectlError && PASSING.has(error.code);

/**
 * Resolves at Ctrl-C, or when nobody reads the output any more.
 *
 * @param onTrouble hears what keeps it from looking, once for each time that this begins
 * @throws {CachectlError} where the first look fails, and for what does not pass by itself
 */
export async function repeatedly(
  everyMs: number,
  look: () => Promise<void>,
  onTrouble: (error: CachectlError) => void,
): Promise<void> {
  let isStopped = false;
  const stopped = untilStopped().then(() => {
    isStopped = true;
  });
  let isInTrouble = false;
  for (let looks = 0; !isStopped && !isOutputClosed(); looks++) {
    try {
      await Promise.race([look(), stopped]);
      isInTrouble = false;
    } catch (error) {
      if (looks === 0 || !isTransient(error)) throw error;
      if (!isInTrouble) onTrouble(error);
      isInTrouble = true;
    }
    await atMost(everyMs, stopped);
  }
}

/** Leaves no timer behind, for which the process would wait. */
async function atMost(milliseconds: number, stopped: Promise<void>): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = timers.after(milliseconds, resolve);
  await Promise.race([promise, stopped]);
  timer.cancel();
}
