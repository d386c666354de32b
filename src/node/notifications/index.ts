/**
 * Notifications to clients: key changes and Pub/Sub.
 *
 * Each change of a key passes through `KeyObservers`, which marks `WATCH`ed keys, invalidates
 * client-side caches and publishes keyspace events. Changes also wake blocked clients and revoke
 * fill leases. Each feature costs a write about one flag check while no client uses it.
 *
 * This state is local to a node and is not replicated. When memory is short or a shard moves, it
 * errs on the safe side: an extra invalidation, an aborted transaction or a second load.
 *
 * Start with `key-observers.ts`, then `tracking.ts` or `waiting-clients.ts`.
 */
export { KeyObservers } from './key-observers.ts';
export { FillCoordinator } from './fill-coordinator.ts';
export { PubSub } from './pub-sub.ts';
export { Tracking } from './tracking.ts';
export { nextMarked, type AwaitedKeys, type Marks } from './awaited-keys.ts';
export { WaitingClients } from './waiting-clients.ts';
export { Watches } from './watches.ts';
