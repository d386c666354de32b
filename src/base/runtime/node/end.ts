/**
 * Exits the process by letting the event loop drain. `process.exit` can deadlock: it waits for V8's
 * compiler threads, which may be waiting for a garbage collection on the main thread
 * (https://github.com/nodejs/node/issues/54918).
 */

/** The exit is forced after this long, in case a failed command left handles open. */
const FORCED_EXIT_MS = 1000;

/** Exits with `code` as soon as the event loop is empty. */
export function endWith(code: number): void {
  process.exitCode = code;
  // The IPC channel to the parent would keep the process alive.
  if (process.connected) process.disconnect?.();
  setTimeout(() => process.exit(code), FORCED_EXIT_MS).unref();
}
