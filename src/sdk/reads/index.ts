/**
 * Read-through caching. Concurrent callers in a process share one read of a key, and the node's
 * fill lease lets one process load it while the others wait. A value loaded before an invalidation
 * is not stored. If the cache fails, reads go to the source.
 *
 * Start with `fill.ts` (the state machine), `flight.ts` (its I/O) and `reader.ts` (sharing).
 */
export { jsonOf } from './arguments-key.ts';
export { callNameOf, deletionMarkerOf, formerKeysOf } from './call-names.ts';
export { WITHDRAWN } from './flight.ts';
export { CachedValues } from './cached-values.ts';
export { isLoadedElsewhere } from './lease-protocol.ts';
export { NearCache } from './near-cache.ts';
export {
  FILL_DEFAULTS,
  type FillOptions,
  type LoadContext,
  type PutOptions,
  readFillOptions,
  type ReadManyOptions,
  type ReadThroughOptions,
  type StandardSchema,
} from './read-options.ts';
export { type LoadMany, type LoadManyContext, mapOf } from './load-many.ts';
export { type Lookup, Reader, type ReadFacts, type ReadStats } from './reader.ts';
