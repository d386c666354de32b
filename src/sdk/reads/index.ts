/**
 * Reads through to a source: one client loads what the cache lacks, and all others get its value.
 *
 * Read `fill.ts`, which decides how a read goes on, `flight.ts`, which does it, and `reader.ts`: who
 * shares it. `load.ts` is one load, with what its loader may say, and `load-many.ts` one of many keys; `read-options.ts` has what callers may
 * ask for. `lease-protocol.ts` has what is said to a node, `cached-values.ts` what the cache keeps:
 * `packing.ts`, `grace-mark.ts` and `stored-value.ts` say what is stored, `tags.ts` what makes it invalid.
 * `load-times.ts` says how early to load again, `pauses.ts` spares a source that has failed, and
 * `arguments-key.ts` makes keys for `wrap`. `near-cache.ts` keeps values in this process.
 */
export { checkUnchanged, jsonOf } from './arguments-key.ts';
export { CachedValues } from './cached-values.ts';
export { isLoadedElsewhere } from './lease-protocol.ts';
export { NearCache, type NearSettings } from './near-cache.ts';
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
