/** What a heartbeat tells, beside what the line to the leader knows itself. */
import type { HeartbeatCall } from '../../cluster/index.ts';

export type NodeReport = Pick<
  HeartbeatCall,
  | 'shards'
  | 'tenants'
  | 'quotaShares'
  | 'usedBytes'
  | 'evictableBytes'
  | 'memoryBytes'
  | 'measures'
  | 'unreached'
  | 'dataPath'
  | 'hasNoLease'
  | 'isLoading'
  | 'deposed'
  | 'functionsDigest'
>;

/** The report without what a leader of an earlier release does not know, and refuses. */
export function forOlderLeader({
  unreached: _unreached,
  measures: _measures,
  hasNoLease: _hasNoLease,
  isLoading: _isLoading,
  tenants,
  ...report
}: NodeReport): NodeReport {
  return {
    ...report,
    tenants: tenants.map(
      ({ keys: _keys, namespaces: _namespaces, used: _used, ...usage }) => usage,
    ),
  };
}
