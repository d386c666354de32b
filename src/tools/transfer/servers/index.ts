/**
 * A pipelining client for either end of a transfer: Redis, Valkey or cachectl, standalone or
 * clustered. It retries after redirects, failovers and quota errors, so every request must be
 * idempotent. It records which slots a failover may have affected, so that callers can scan them
 * again, and it limits reads to what the server can buffer without evicting keys.
 *
 * Start with `server.ts` (routing), `scan.ts` and `read-keys.ts`.
 */
export { Batch } from './batch.ts';
export { ChangeFeed } from './change-feed.ts';
export { absentKeys, countSelected } from './count-keys.ts';
export { HISTOGRAM_BYTES } from './headroom.ts';
export {
  datasetIdIn,
  growthOf,
  type Info,
  keysByDatabase,
  readInfos,
  requireCounts,
  sumOf,
  totalOf,
  volatileKeys,
  wipesIn,
} from './info.ts';
export { librariesOf, libraryName, loadLibrary } from './libraries.ts';
export { itemsOf, ServerLink, type Request } from './link.ts';
export { migrationsFrom } from './migrations.ts';
export { Pace } from './pace.ts';
export { KeyReader } from './read-keys.ts';
export { isUnavailableCommand, sleep } from './retry.ts';
export { scan } from './scan.ts';
export { type Endpoint, Server } from './server.ts';
export { hasKey, type SlotSet } from './slot-changes.ts';
export { keyOfSlot, SLOT_KEY_BYTES } from './slot-keys.ts';
