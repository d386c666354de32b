/**
 * The durations of the longest lease that a node may hold. They are live getters: do not cache
 * them.
 */
import { withLease, type LeaseTimes } from '../../model/index.ts';
import type { ClusterState } from './cluster-state.ts';

/** @param defaults used if the cluster's lease length was never set */
export function longestLease(state: ClusterState, defaults: LeaseTimes): LeaseTimes {
  const now = (): LeaseTimes =>
    withLease(defaults, state.settings?.previousLeaseMs ?? state.settings?.leaseMs);
  return {
    heartbeatMs: defaults.heartbeatMs,
    get leaseMs() {
      return now().leaseMs;
    },
    get marginMs() {
      return now().marginMs;
    },
  };
}
