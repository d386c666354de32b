/** Waits with a timeout, which reports the last state and the output of every running process. */
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';

const TIMEOUT_MS = 60_000;
const INTERVAL_MS_MAX = 50;

/** Each callback describes something that is running, for timeout messages. */
export const stateReporters = new Set<() => string>();

interface Options<State> {
  /** Default: the state is not `false`. */
  readonly isDone?: (state: State) => boolean;
  readonly timeoutMs?: number | undefined;
}

/** Polls until `probe` returns a state that is done. It may throw in the meantime. */
export async function until<State>(
  condition: string,
  probe: () => Promise<State | false> | State | false,
  { isDone = () => true, timeoutMs = TIMEOUT_MS }: Options<State> = {},
): Promise<State> {
  const deadlineMs = performance.now() + timeoutMs;
  let last: unknown = 'the first probe has not returned';
  const report = () => `Last state: ${inspect(last, { depth: 5 })}`;
  const poll = async (): Promise<State> => {
    for (let attempt = 1; attempt === 1 || performance.now() < deadlineMs; attempt++) {
      try {
        const state = await probe();
        last = state;
        if (state !== false && isDone(state)) return state;
      } catch (error) {
        last = error;
      }
      await sleep(Math.min(attempt, INTERVAL_MS_MAX));
    }
    throw timeoutError(condition, report);
  };
  return withDeadline(condition, poll(), timeoutMs, report);
}

/** Rejects if `promise` has not settled in time. */
export async function withDeadline<Result>(
  condition: string,
  promise: Promise<Result>,
  timeoutMs = TIMEOUT_MS,
  report: () => string = () => '',
): Promise<Result> {
  const deadline = Promise.withResolvers<never>();
  const timer = setTimeout(() => deadline.reject(timeoutError(condition, report)), timeoutMs);
  try {
    return await Promise.race([promise, deadline.promise]);
  } finally {
    clearTimeout(timer);
  }
}

function timeoutError(condition: string, report: () => string): Error {
  const states = [report, ...stateReporters].map((describe) => describe());
  return new Error(`timed out waiting until ${condition}\n${states.join('\n')}`);
}
