/** Temporary directories that are removed afterwards. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

function directoryUntil(hook: (remove: () => void) => void): string {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-'));
  hook(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** For all tests of a file or a `describe`. */
export const suiteDirectory = (): string => directoryUntil(afterAll);

/** For the running test. */
export const testDirectory = (): string => directoryUntil(onTestFinished);
