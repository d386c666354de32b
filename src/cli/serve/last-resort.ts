/**
 * Keeps a server alive after an unhandled stream or socket error. Such an error means only that a
 * peer or a reader is gone, so it is logged. Any other uncaught exception still ends the process.
 */
import { inspect } from 'node:util';
import type { Log } from '../../base/runtime/index.ts';

/** No synchronous call of ours fails with one of these, so nothing was left half-done. */
const STREAM_CODES: ReadonlySet<unknown> = new Set([
  'EPIPE',
  'ECONNRESET',
  'ECONNABORTED',
  'ENOTCONN',
  'ETIMEDOUT',
  'ERR_STREAM_WRITE_AFTER_END',
  'ERR_STREAM_DESTROYED',
  'ERR_STREAM_PREMATURE_CLOSE',
]);

export function ignoreStreamErrors(log: Log): void {
  // The environment holds secrets, and Node's diagnostic reports get shared.
  process.report.excludeEnv = true;
  process.on('uncaughtException', (error) => {
    if ('code' in error && STREAM_CODES.has(error.code)) {
      log.write('error', 'unexpected stream error', { stack: inspect(error) });
      return;
    }
    process.stderr.write(`${inspect(error)}\n`);
    process.exit(1);
  });
}
