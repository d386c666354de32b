/**
 * Keeps the metadata in an external store (etcd, ZooKeeper or Consul) instead of on the peers'
 * disks.
 *
 * The store holds the group's log, its snapshots and a leader record. A peer becomes leader by a
 * compare-and-swap on that record, and each of its writes is conditional on the record's version,
 * so a deposed leader cannot write. Followers read the log from the store. docs/one-primary.md has
 * the safety argument.
 *
 * Start with `external-store.ts`, `records.ts` and `external-peer.ts`.
 */
import type { ExternalPeerOptions } from './host.ts';

/** A peer's options for using an external store. */
export type ExternalKeeping = Pick<ExternalPeerOptions, 'store' | 'snapshotRecords' | 'rules'>;

export type { ExternalStore } from './external-store.ts';
export { ExternalMembership } from './membership.ts';
export { openExternalPeer } from './open.ts';
export type { ExternalRules } from './rules.ts';
export { seedStore, type StoreSeed } from './seed.ts';
export {
  connectStore,
  formatStoreAddress,
  parseStoreAddress,
  STORE_FORM,
  type StoreAddress,
} from './stores.ts';
