/**
 * `cachectl/memory`: a cache for unit tests that needs no server. Real clients talk to a real node
 * over an in-process network, with a clock that tests can advance. Start with `memory-cache.ts`.
 */
import '../sdk/node-version.ts';

export { MemoryCache, type MemoryCacheOptions } from './memory-cache.ts';
