/**
 * The client for services.
 *
 * - A call is settled within its timeout, whatever the network does: with the node's answer or an
 *   error of a known kind. Cache trouble makes a read a miss, unless asked otherwise.
 * - It knows which node serves which slot, and follows when that changes.
 * - One connection a node carries all calls; those made together leave together. Nothing queues
 *   without bound.
 *
 * Read `options.ts` and `client.ts`, what users see, with `call-options.ts`, `namespace.ts` and `keys-of.ts`; every call
 * goes through `calls.ts`, and `replies.ts` reads its answer. Then the three rooms, each with its own
 * reading order: `nodes/` (which node, and the way there), `reads/` (through to a source), `writes/` (that a
 * source sees, too). `codecs.ts` with `json-fields.ts` says what a value is in bytes, `channels.ts`, `events.ts` and `otel.ts`
 * what the client tells of itself, `keyv.ts` is a storage for Keyv, `next.ts` with `next-marks.ts` and `next-renders.ts`
 * has cache handlers for Next.js, and `fastify.ts` with `fastify-keys.ts` and `http-caching.ts` is a plugin for Fastify. `connect.ts` is the package's entry and puts the real runtime below,
 * once `node-version.ts` has found that new enough; everything else runs in the simulator as well. What all
 * share is in `values.ts` (checks of what callers pass in), `portions.ts`, `promises.ts` and `signals.ts`.
 */
export { CachectlError, type ErrorCode } from '../cluster/errors.ts';
export type {
  CallOptions,
  DeleteOptions,
  IncrOptions,
  Key,
  LookupOptions,
  SetOptions,
  Value,
} from './call-options.ts';
export { CacheClient, type CacheStats, type WrapOptions } from './client.ts';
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
