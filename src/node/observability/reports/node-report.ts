/** The fields of a heartbeat that the node supplies. `MetaLink` adds the rest. */
import type { HeartbeatCall } from '../../../model/index.ts';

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
  | 'absent'
  | 'functionsDigest'
>;

/** The report without the fields that a leader of an earlier release rejects. */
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
