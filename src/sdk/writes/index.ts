/**
 * Writes that go to both the cache and a source: cache-aside, write-through and write-behind.
 *
 * Write-behind updates the cache first, queues the write (optionally in a journal on disk), and
 * saves it in batches. Processes that write the same key agree on the newest write through a note
 * in the cache. Failed invalidations are retried in the background.
 *
 * Start with `store.ts`, then `cache-writes.ts` and `write-behind.ts`.
 */
export { CacheWrites } from './cache-writes.ts';
export { BEHIND_DEFAULTS, type BehindOptions, CacheStore, type StoreOptions } from './store.ts';
export type { Write } from './write-queue.ts';
