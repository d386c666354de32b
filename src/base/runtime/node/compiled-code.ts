import { flushCompileCache } from 'node:module';

/**
 * Flushes the compile cache, which halves the next start-up time. Node does so on exit, but not
 * when the process is killed.
 */
export function keepCompiledCode(): void {
  flushCompileCache();
}
