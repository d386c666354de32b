/**
 * The timeouts between the parts of a cluster. Most are derived from the lease length, which
 * determines how soon a dead primary is replaced (docs/one-primary.md).
 *
 * A timeout that only one file uses is defined in that file.
 */

/** All in milliseconds. */
export interface LeaseTimes {
  readonly heartbeatMs: number;
  readonly leaseMs: number;
  /** Covers clock drift on both sides. */
  readonly marginMs: number;
}

export const LEASE_TIMES: LeaseTimes = Object.freeze({
  heartbeatMs: 250,
  leaseMs: 1000,
  marginMs: 100,
});

/**
 * The lengths that an operator can set. A node that is not told a length uses the default, so none
 * may be shorter. A restarted node must get its name back well before it gives up registering,
 * after 10 s.
 */
export const LEASE_RANGE_MS = Object.freeze({ min: LEASE_TIMES.leaseMs, max: 5000 });

/** The times with another length of the lease, if one is given. Heartbeats stay as frequent. */
export function withLease(times: LeaseTimes, leaseMs: number | undefined): LeaseTimes {
  return leaseMs === undefined ? times : { ...times, leaseMs, marginMs: Math.ceil(leaseMs / 10) };
}

/** The lease length as the node counts it, from sending the heartbeat. */
export const grantedMs = ({ leaseMs, marginMs }: LeaseTimes): number => leaseMs - marginMs;

/** How long after the receipt of a heartbeat its node may hold a lease. */
export const heldMs = ({ leaseMs, marginMs }: LeaseTimes): number => leaseMs + marginMs;

/** The extra wait for a silent process on a busy machine, where it is more often late than dead. */
export const busyMs = ({ leaseMs }: LeaseTimes): number => 1.5 * leaseMs;

/** The time that nodes need to reconnect to a new meta leader. */
const RECONNECT_MS = 50;

/** The timeouts derived from the lease length. */
export function timingOf(times: LeaseTimes) {
  const { heartbeatMs, leaseMs } = times;
  // A dead meta leader must be replaced before its leases expire, or all nodes briefly stop
  // serving. The last heartbeat reply may be almost one interval old, and an election begins after
  // one to two timeouts of silence. The cost: a leader that gets no CPU for one timeout may be
  // replaced needlessly.
  const electionTimeoutMs = Math.floor((grantedMs(times) - heartbeatMs - RECONNECT_MS) / 2);
  return Object.freeze({
    electionTimeoutMs,
    /**
     * The meta leader's heartbeats to its followers: two in a row may be lost. By default, every third
     * is replaced by the round that confirms the nodes' heartbeats.
     */
    raftHeartbeatMs: Math.floor(electionTimeoutMs / 3.5),
    /** How long after a lease expires clients wait for a late new leader to renew it. */
    leaseDueMs: leaseMs / 2,
    /**
     * The usual time for a failover to finish and become known. Requests are blocked this long, and
     * a new primary assumes this long that its replicas are connecting.
     */
    failoverMs: 2 * leaseMs,
    /**
     * Roughly how long a primary can be silent when the leader also fails: an election, and then
     * the new leader's wait before it declares the node dead.
     */
    leaderlessMs: 3 * leaseMs,
    /** How often a client refreshes the map after errors: several times per failover. */
    mapAgainMs: leaseMs / 4,
  });
}

export const TIMING = timingOf(LEASE_TIMES);

/**
 * After this much silence, a node's data is considered lost: its copies are rebuilt elsewhere,
 * moves continue without it, and a shard with no other copy restarts empty. It is independent of
 * the lease, and trades needless copying against running with one copy fewer.
 */
export const GONE_AFTER_MS = 10_000;

/** The failover waits that an operator can set, besides `forever`. The shortest is the default. */
export const FAILOVER_WAIT_RANGE_MS = Object.freeze({ min: GONE_AFTER_MS, max: 7 * 86_400_000 });

/** A link, replica or member without a sign of life for this long is not healthy. */
export const STALE_AFTER_MS = 2000;

/** The retry delay after a copy ran out of memory. By then nodes have cleared moved shards. */
export const MEMORY_RETRY_MS = 10_000;

/** How long shards that move to or from one node wait to be handed over together. */
export const TOGETHER_WITHIN_MS = 10_000;

/** How often the leader repeats a copy throttle. A node drops it after several intervals. */
export const THROTTLE_AGAIN_MS = 2000;
