/**
 * The client for services.
 *
 * - A call settles within its timeout, whatever the network does, with a reply or a typed error. By
 *   default, a read that fails because of the cache is a miss.
 * - Calls are routed by slot, and follow changes of the slot map.
 * - Calls to a node are pipelined on one connection. Every queue is bounded.
 *
 * Read-through caching and stores are built on these calls, and the adapters for Keyv, Next.js and
 * Fastify on the public API. The client uses only the `Runtime`, so it also runs in the simulator.
 *
 * Start with `options.ts`, `client.ts` and `calls.ts`.
 */
export { CachectlError, type ErrorCode } from '../model/errors.ts';
export type {
  CallOptions,
  DeleteOptions,
  IncrOptions,
  Key,
  LookupOptions,
  SetOptions,
  Value,
} from './call-options.ts';
export { CacheClient } from './client.ts';
export type { CacheStats } from './stats.ts';
export type { WrapOptions } from './wrap.ts';
export { codecs, type Codec, type Jsonified } from './codecs.ts';
export type { CacheCalls, CacheNamespace, FillDefaults } from './namespace.ts';
export { type CacheOptions, DEFAULTS, type NearOptions, type TlsOptions } from './options.ts';
export type { ClientEvent } from './events.ts';
export type { NodeStatus } from './nodes/index.ts';
export {
  FILL_DEFAULTS,
  type FillOptions,
  type LoadContext,
  type LoadMany,
  type LoadManyContext,
  type Lookup,
  type PutOptions,
  type ReadFacts,
  type ReadManyOptions,
  type ReadThroughOptions,
  type StandardSchema,
} from './reads/index.ts';
export type { Duration } from './values.ts';
export {
  BEHIND_DEFAULTS,
  type BehindOptions,
  type CacheStore,
  type StoreOptions,
  type Write,
} from './writes/index.ts';
