/**
 * Distinguishes an overloaded machine from one that is down or partitioned. The kernel accepts or
 * refuses a TCP connection even while the listening process gets no CPU, so only a lost machine
 * stays silent.
 *
 * A probe sends no data. Its result only shortens a wait to the fixed timeout, so safety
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

/** `open`: a port accepts. `closed`: the machine refuses, so the process has ended. */
export type ProbeResult = 'open' | 'closed' | 'unreachable';

/**
 * @param addresses ports of one machine; an answer from any of them counts
 * @param done called once, unless the probe is cancelled
 */
export function probeMachine(
  { network, timers }: Pick<Runtime, 'network' | 'timers'>,
  addresses: readonly Address[],
  timeoutMs: number,
  done: (result: ProbeResult) => void,
): Timer {
  let isOver = false;
  let refusals = 0;
  const cancel = (): void => {
    isOver = true;
    timer.cancel();
    for (const attempt of attempts) attempt.cancel();
  };
  const end = (result: ProbeResult): void => {
    if (isOver) return;
    cancel();
    done(result);
  };
  const handler: ConnectHandler = {
    onConnect: (connection) => {
      connection.destroy();
      end('open');
    },
    onError: ({ code }) => {
      if (code === 'ECONNREFUSED') {
        if (++refusals === addresses.length) end('closed');
      } else if (!SILENCE_CODES.has(code)) end('open');
    },
  };
  const attempts = addresses.map((address) => network.connect(address, handler));
  // In two halves: a stall of this process before the packet leaves must not use up the whole wait.
  let timer = timers.after(timeoutMs / 2, () => {
    timer = timers.after(timeoutMs / 2, () => end(refusals > 0 ? 'closed' : 'unreachable'));
  });
  return { cancel };
}
