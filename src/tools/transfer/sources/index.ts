/**
 * What keys are read from.
 *
 * Reading order: `rdb-source.ts`, `server-source.ts` with `source-guard.ts`, `coverage.ts` and
 * `replica-lag.ts`, and `aof-source.ts` with
 * `aof-commands.ts`, `aof-streams.ts` and `scratch-node.ts`.
 */
export { openFiles } from './aof-source.ts';
export type { NamedFile } from './rdb-source.ts';
export { startScratchNode } from './scratch-node.ts';
export { ServerSource } from './server-source.ts';
