/**
 * For a process that serves: an error of a stream or socket that nothing has listened for. It says
 * that a peer or a reader is gone, and nothing about the state of this process, so it is logged and
 * the process serves on. All other exceptions end it, as they would by themselves.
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

export function outliveStreamErrors(log: Log): void {
  // The environment has secrets, and reports of Node are sent around.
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
