/**
 * Distinguishes an overloaded machine from one that is down or partitioned. The kernel accepts or
 * refuses a TCP connection even while the listening process gets no CPU, so only a lost machine
 * stays silent.
 *
 * A probe sends no data. Its result only shortens an adaptive timeout to the fixed one, so safety
 * never depends on it.
 */
import type { Address, ConnectHandler, Runtime, Timer } from './ports.ts';

/** Errors that mean no answer. Any other is an answer, or says nothing about the machine. */
const SILENCE_CODES: ReadonlySet<string> = new Set([
  'EHOSTDOWN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ETIMEDOUT',
]);

/**
 * @param addresses ports of one machine; an answer from any of them counts
 * @param done called once, unless the probe is cancelled
 */
export function probeMachine(
  { network, timers }: Pick<Runtime, 'network' | 'timers'>,
  addresses: readonly Address[],
  timeoutMs: number,
  done: (isUnreachable: boolean) => void,
): Timer {
  let isOver = false;
  const cancel = (): void => {
    isOver = true;
    timer.cancel();
    for (const attempt of attempts) attempt.cancel();
  };
  const end = (isUnreachable: boolean): void => {
    if (isOver) return;
    cancel();
    done(isUnreachable);
  };
  const handler: ConnectHandler = {
    onConnect: (connection) => {
      connection.destroy();
      end(false);
    },
    onError: ({ code }) => {
      if (!SILENCE_CODES.has(code)) end(false);
    },
  };
  const attempts = addresses.map((address) => network.connect(address, handler));
  // In two halves: a stall of this process before the packet leaves must not use up the whole wait.
  let timer = timers.after(timeoutMs / 2, () => {
    timer = timers.after(timeoutMs / 2, () => end(true));
  });
  return { cancel };
}
