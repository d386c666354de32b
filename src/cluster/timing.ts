/**
 * How long the parts of a cluster wait for each other. One decision stands behind most of it: how
 * long a lease lasts, and so how soon a dead primary is replaced (docs/one-primary.md). What follows
 * from that is an expression here, so that it moves along.
 *
 * Waits that concern one file alone, such as for a connection, stand there.
 */

/** All in milliseconds. */
export interface LeaseTimes {
  readonly heartbeatMs: number;
  readonly leaseMs: number;
  /** Covers clocks that do not run at one rate, on both sides. */
  readonly marginMs: number;
}

export const LEASE_TIMES: LeaseTimes = Object.freeze({
  heartbeatMs: 250,
  leaseMs: 1000,
  marginMs: 100,
});

/**
 * The lengths that an operator can set. A node that is not told a length uses the default, so none may be
 * shorter. A restarted node must get its name back well before it gives up registering, after 10 s.
 */
export const LEASE_RANGE_MS = Object.freeze({ min: LEASE_TIMES.leaseMs, max: 5000 });

/** The times with another length of the lease, if one is given. Heartbeats stay as frequent. */
export function withLease(times: LeaseTimes, leaseMs: number | undefined): LeaseTimes {
  return leaseMs === undefined ? times : { ...times, leaseMs, marginMs: Math.ceil(leaseMs / 10) };
}

/** What a node is told that a lease lasts, from its sending of the heartbeat. */
export const grantedMs = ({ leaseMs, marginMs }: LeaseTimes): number => leaseMs - marginMs;

/** How long after the receipt of a heartbeat its node may hold a lease. */
export const heldMs = ({ leaseMs, marginMs }: LeaseTimes): number => leaseMs + marginMs;

/**
 * Where machines are busy, whoever is silent is more often late than dead: so much longer others wait
 * for its word.
 */
export const busyMs = ({ leaseMs }: LeaseTimes): number => 1.5 * leaseMs;

/** What nodes take to come over to a new meta leader. */
const COMING_OVER_MS = 50;

/** What follows from the length of a lease. */
export function timingOf(times: LeaseTimes) {
  const { heartbeatMs, leaseMs } = times;
  // A meta leader that dies is followed by another before the leases that it granted run out: else
  // all nodes would stop serving for a moment. The last heartbeat may have been answered just before
  // the next was due, and an election begins after one to two timeouts of silence. Price: a leader
  // that gets no processor for one timeout may be replaced for nothing.
  const electionTimeoutMs = Math.floor((grantedMs(times) - heartbeatMs - COMING_OVER_MS) / 2);
  return Object.freeze({
    electionTimeoutMs,
    /** The meta leader's heartbeats to its followers: several may be lost. */
    raftHeartbeatMs: electionTimeoutMs / 5,
    /** How long after its end a lease may still be renewed: by a new leader that came late. */
    leaseDueMs: leaseMs / 2,
    /**
     * By then a failover is over, as a rule, and everybody knows of it. Requests are held back for
     * so long, and a new primary takes its replicas to be on their way.
     */
    failoverMs: 2 * leaseMs,
    /**
     * A primary has been silent for so long, about, of which a new leader has not heard: until there
     * was one, and until that may take it for dead.
     */
    leaderlessMs: 3 * leaseMs,
    /** A client that meets trouble asks for the map so often: several times in a failover. */
    mapAgainMs: leaseMs / 4,
  });
}

export const TIMING = timingOf(LEASE_TIMES);

/**
 * A node that is silent for so long is taken to be gone with what it had: its copies are made anew
 * elsewhere, moves do without it, and a shard that nobody else has begins empty. One decision, and
 * none of the lease's: it weighs copying for nothing against running with a copy less.
 */
export const GONE_AFTER_MS = 10_000;

/** The failover waits that an operator can set, besides `forever`. The shortest is the default. */
export const FAILOVER_WAIT_RANGE_MS = Object.freeze({ min: GONE_AFTER_MS, max: 7 * 86_400_000 });

/** A link, replica or member without a sign of life for this long is not healthy. */
export const STALE_AFTER_MS = 2000;

/** Where copies had no room, there may be some again after this: nodes clear what has left them. */
export const ROOM_AFTER_MS = 10_000;

/** How long shards that come to one node, or leave one, wait to change hands together. */
export const TOGETHER_WITHIN_MS = 10_000;

/** The leader says again so often how fast copies may go; a node forgets it after several times. */
export const THROTTLE_AGAIN_MS = 2000;
