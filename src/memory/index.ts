/**
 * A client for unit tests that needs no server: `cachectl/memory`.
 *
 * Read `memory-cache.ts`; `local-node.ts` is its node, `loopback.ts` its network, and `passing-time.ts` its clock.
 */
import '../sdk/node-version.ts';

export { MemoryCache, type MemoryCacheOptions } from './memory-cache.ts';
