/**
 * A pipelining client for either end of a transfer: Redis, Valkey or cachectl, standalone or clustered.
 * It retries after redirects, failovers and quota errors, so every request must be idempotent.
 *
 * Reading order: `link.ts` (one connection) with `login.ts` and `shared-link.ts`, `batch.ts` (requests with
 * their keys), `retry.ts`, `server.ts` (routing) with `sentinel.ts`, `slot-changes.ts` (what a failover may
 * have affected), `info.ts`, `scan.ts` with `migrations.ts` and `slot-keys.ts`, `count-keys.ts`,
 * `read-keys.ts` with `read-budget.ts` and `headroom.ts`, `libraries.ts`, and `change-feed.ts` (which keys are modified).
 */
export { Batch } from './batch.ts';
export { ChangeFeed } from './change-feed.ts';
export { absentKeys, countSelected } from './count-keys.ts';
export { HISTOGRAM_BYTES } from './headroom.ts';
export {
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
export { itemsOf, Link, type Request } from './link.ts';
export { migrationsFrom } from './migrations.ts';
export { KeyReader } from './read-keys.ts';
export { isUnavailableCommand, sleep } from './retry.ts';
export { scan } from './scan.ts';
export { type Endpoint, Server } from './server.ts';
export { hasKey, type SlotSet } from './slot-changes.ts';
export { keyOfSlot, SLOT_KEY_BYTES } from './slot-keys.ts';
