import { isatty } from 'node:tty';
import { EXIT } from '../../model/errors.ts';
import { clock } from '../../base/runtime/node/clock.ts';

/**
 * A launcher and its child may both forward one Ctrl-C. A signal after this interval is a second
 * Ctrl-C from the user.
 */
const SAME_SIGNAL_US = 250_000;

/**
 * Resolves at the first SIGINT or SIGTERM, or when the IPC channel to the parent closes. A second
 * signal exits at once with 130, except in a child process, which may get one from a service
 * manager and one from its parent.
 */
export function untilStopped(): Promise<void> {
  return new Promise((resolve) => {
    let firstAtUs: number | undefined;
    const isPart = process.connected;
    const onSignal = () => {
      if (firstAtUs === undefined) {
        firstAtUs = clock.monotonicUs();
        resolve();
      } else if (!isPart && clock.monotonicUs() - firstAtUs > SAME_SIGNAL_US) {
        process.exit(EXIT.interrupted);
      }
    };
    for (const signal of ['SIGINT', 'SIGTERM']) {
      // Replaces the start-up handlers of bin/first-signals.js.
      process.removeAllListeners(signal);
      process.on(signal, onSignal);
    }
    if (process.connected) process.once('disconnect', () => resolve());
  });
}

/** The same for a server: SIGHUP reloads certificates, and stops it only if its terminal has closed. */
export async function untilServerStopped(): Promise<void> {
  const hadTerminal = isatty(0);
  const hungUp = new Promise<void>((resolve) => {
    process.on('SIGHUP', () => {
      if (hadTerminal && !isatty(0)) resolve();
    });
  });
  await Promise.race([untilStopped(), hungUp]);
}
