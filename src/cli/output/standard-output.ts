/**
 * Standard output and error, as a process finds them: on a full disk, or closed by a reader that has
 * seen enough. Neither ends a process that serves; a command whose data were not written says so.
 */
import { CachectlError } from '../../model/errors.ts';

/** To be called once, with oclif loaded and before anything is written. */
export function guardOutput(): void {
  // oclif's own listener throws all but a closed pipe, which would end a node.
  process.stdout.removeAllListeners('error');
  process.stdout.on('error', (error) => {
    // This is for a command that ends by itself; one that serves ends with a code of its own.
    if (!isClosedPipe(error)) process.exitCode = 1;
  });
  process.stderr.on('error', () => {});
}

/** A standard stream does not tell: it stays writable. */
let hasNoReader = false;

/**
 * Resolves once the data are handed over, or nobody reads them any more.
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

/** Whether its reader has gone, as far as a write has shown. */
export function isOutputClosed(): boolean {
  return hasNoReader;
}

function isClosedPipe(error: Error): boolean {
  return 'code' in error && error.code === 'EPIPE';
}
