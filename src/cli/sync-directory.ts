/** Makes a rename durable. Until its directory is synced, a file can be missing after a power cut. */
import { closeSync, fsyncSync, openSync } from 'node:fs';
import { dirname } from 'node:path';

/** A directory that can be written but not read, or a file system without this operation. */
const UNSUPPORTED = new Set<unknown>(['EACCES', 'EPERM', 'EINVAL', 'ENOTSUP', 'EISDIR']);

export function syncDirectoryOf(path: string): void {
  using stack = new DisposableStack();
  try {
    fsyncSync(stack.adopt(openSync(dirname(path), 'r'), closeSync));
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && UNSUPPORTED.has(error.code))) throw error;
  }
}
