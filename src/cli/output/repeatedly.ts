/** The polling loop of commands that watch a cluster. */
import { CachectlError, type ErrorCode } from '../../model/errors.ts';
import { timers } from '../../base/runtime/node/clock.ts';
import { isOutputClosed } from './standard-output.ts';
import { untilStopped } from '../serve/until-stopped.ts';

/** Errors that end once the cluster has a leader again. */
const TRANSIENT: ReadonlySet<ErrorCode> = new Set([
  'ERR_CACHECTL_CONNECT',
  'ERR_CACHECTL_TIMEOUT',
  'ERR_CACHECTL_NOT_LEADER',
  'ERR_CACHECTL_NO_QUORUM',
  'ERR_CACHECTL_OVERLOADED',
]);

export const isTransient = (error: unknown): error is CachectlError =>
  error instanceof CachectlError && TRANSIENT.has(error.code);

/**
 * Calls `poll` until Ctrl-C, or until stdout is closed.
 *
 * @param onTrouble called with the first of each series of transient errors
 * @throws {CachectlError} if the first poll fails, or an error is not transient
 */
export async function repeatedly(
  everyMs: number,
  poll: () => Promise<void>,
  onTrouble: (error: CachectlError) => void,
): Promise<void> {
  let isStopped = false;
  const stopped = untilStopped().then(() => {
    isStopped = true;
  });
  let isInTrouble = false;
  for (let polls = 0; !isStopped && !isOutputClosed(); polls++) {
    try {
      await Promise.race([poll(), stopped]);
      isInTrouble = false;
    } catch (error) {
      if (polls === 0 || !isTransient(error)) throw error;
      if (!isInTrouble) onTrouble(error);
      isInTrouble = true;
    }
    await atMost(everyMs, stopped);
  }
}

/** Cancels its timer, which would keep the process alive. */
async function atMost(milliseconds: number, stopped: Promise<void>): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = timers.after(milliseconds, resolve);
  await Promise.race([promise, stopped]);
  timer.cancel();
}
