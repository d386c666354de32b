/** What a controller gets from its peer. */
import type { CachectlError, LeaseTimes } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { AlertSink } from '../objectives/index.ts';
import type { MetadataStore } from '../store/index.ts';
import type { ClusterState } from '../fleet/index.ts';
import type { LoopOptions } from './loops.ts';

export interface ControllerHost {
  readonly runtime: Pick<Runtime, 'clock' | 'log' | 'network' | 'timers'>;
  readonly store: MetadataStore;
  readonly state: ClusterState;
  /** Whether this peer still led, in the same term, after this call was made. */
  confirmLeadership(done: (leads: boolean) => void): void;
  /** Transfers leadership to another peer, if there is one. */
  handOver(): void;
  /** The error that redirects a caller to the leader. */
  notLeading(): CachectlError;
}

export interface ControllerOptions extends LoopOptions {
  /** Default durations; the cluster's settings can override the lease length. */
  readonly times: LeaseTimes;
  /** Monotonic; when the peer learned that it leads. */
  readonly electedAtUs: number;
  /** Monotonic; the latest time at which an earlier leader can have granted a lease, if known. */
  readonly leaderlessSinceUs?: number | undefined;
  readonly alerts?: AlertSink | undefined;
}
