/**
 * Handles write errors on stdout and stderr, such as a full disk or a closed pipe. Neither ends a
 * server. A command fails if it could not write its data, unless the reader closed the pipe.
 */
import { CachectlError } from '../../model/errors.ts';

/** To be called once, with oclif loaded and before anything is written. */
export function guardOutput(): void {
  // oclif's own listener rethrows everything but EPIPE, which would end a node.
  process.stdout.removeAllListeners('error');
  process.stdout.on('error', (error) => {
    // This affects only commands that end by themselves; a server sets its own exit code.
    if (!isClosedPipe(error)) process.exitCode = 1;
  });
  process.stderr.on('error', () => {});
}

/** Tracked here, because a standard stream stays writable after EPIPE. */
let hasNoReader = false;

/**
 * Resolves once the data is written, or the reader has closed the pipe.
 *
 * @throws {CachectlError} `ERR_CACHECTL_FAILED`
 */
export async function writeOutput(data: string | Uint8Array): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    process.stdout.write(data, (error) => {
      if (error && isClosedPipe(error)) hasNoReader = true;
      if (!error || hasNoReader) resolve();
      else
        reject(
          new CachectlError('ERR_CACHECTL_FAILED', `cannot write the output: ${error.message}`),
        );
    });
  });
}

/** Whether a write has found the pipe closed. */
export function isOutputClosed(): boolean {
  return hasNoReader;
}

function isClosedPipe(error: Error): boolean {
  return 'code' in error && error.code === 'EPIPE';
}
