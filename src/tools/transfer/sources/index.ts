/**
 * The sources of a transfer: an RDB file (`rdb-source.ts`), a running server or cluster
 * (`server-source.ts`), and an AOF, which is replayed into an in-process node (`aof-source.ts`).
 */
export { openFiles } from './aof-source.ts';
export type { NamedFile } from './rdb-source.ts';
export { startScratchNode } from './scratch-node.ts';
export { ServerSource } from './server-source.ts';
