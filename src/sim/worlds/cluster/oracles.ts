/** The invariants of the cluster, as `sim list` shows them. */
import type { Oracle } from '../../runner/world.ts';

export const CLUSTER_ORACLES = [
  {
    name: 'one-primary',
    promise: 'two nodes never serve one shard as its primary at the same true time',
  },
  {
    name: 'no-loss',
    promise:
      'acknowledged writes are lost only in a failover, and no more than its receipt reports; overwritten values never return',
  },
  { name: 'staleness', promise: 'a replica is never further behind than it reports' },
  {
    name: 'true-receipts',
    promise:
      'a receipt’s count covers the lost writes or is unknown, and a lost quorum write is flagged',
  },
  {
    name: 'true-health',
    promise:
      'status is not healthy once calls have failed for three seconds, and raises no alarm without a fault',
  },
  {
    name: 'acknowledged-by-quorum',
    promise: 'a quorum write is acknowledged when a majority has it',
  },
  {
    name: 'told-of-changes',
    promise: 'without faults, clients that track keys receive invalidations promptly',
  },
  { name: 'equal-copies', promise: 'at rest, replicas are equal to their primaries' },
  { name: 'own-replies', promise: 'each reply and each message reaches the client that it is for' },
  { name: 'memory', promise: 'a node’s memory stays within its limit' },
  {
    name: 'quotas',
    promise:
      'a tenant within its quotas has no calls rejected for them, and no keys evicted while its node has free memory',
  },
  {
    name: 'atomicity',
    promise:
      'transactions and scripts are executed in full or not at all, also when memory is full',
  },
  {
    name: 'revoked-rights',
    promise: 'subscribed and blocked clients receive nothing after their permission is revoked',
  },
] as const satisfies readonly Oracle[];
