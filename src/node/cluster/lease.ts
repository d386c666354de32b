/**
 * The right to act as a primary until a time on this node's clock, which includes machine
 * suspension (`ContinuousClock`). Pure.
 *
 * Safety (docs/one-primary.md): the leader waits for lease + margin from when it *received* a
 * heartbeat, and the node counts lease - margin from when it *sent* that heartbeat. Sending
 * precedes receipt whatever the network does, and the margins cover clock drift. So the node stops
 * before the leader reassigns its shards.
 *
 * A reply that refers to a newer map than the node has does not renew the lease: a node that was
 * declared dead and has returned must not serve from its old map.
 *
 * While the leader does not answer, promises from witnesses renew the lease (`node/witness`).
 */
import { busyMs, LEASE_TIMES, TIMING, type Epoch } from '../../model/index.ts';
import { invariant, adaptiveTimeouts } from '../../base/runtime/index.ts';

export interface AnsweredHeartbeat {
  readonly sentAtUs: number;
  readonly receivedAtUs: number;
  /** The map epoch in the reply. */
  readonly answerEpoch: Epoch;
  /** The epoch of the map that the node routes by. */
  readonly ownEpoch: Epoch;
  /** The lease length minus the margin. */
  readonly leaseMs: number;
}

/** The rules that safety depends on. The simulator replaces them to inject bugs. */
export interface LeaseRules {
  countsFromUs(heartbeat: AnsweredHeartbeat): number;
  renews(heartbeat: AnsweredHeartbeat): boolean;
  /** Whether the lease that ends at `untilUs` is held now. */
  isHeld(untilUs: number, nowUs: number): boolean;
  /** Whether to check the lease again before sending replies, since commands may outlast it. */
  rechecksLease(): boolean;
}

export const LEASE_RULES: LeaseRules = Object.freeze({
  countsFromUs: ({ sentAtUs }: AnsweredHeartbeat) => sentAtUs,
  renews: ({ answerEpoch, ownEpoch }: AnsweredHeartbeat) => answerEpoch <= ownEpoch,
  isHeld: (untilUs: number, nowUs: number) => nowUs < untilUs,
  rechecksLease: () => true,
});

/** The base wait for a renewal. A new leader is usually elected before expiry, or soon after. */
const DUE_MS = TIMING.leaseDueMs;
/** `tick` runs with each heartbeat, so a longer gap means that the node was stalled. */
const TICK_GAP_US_MAX = 1.2 * LEASE_TIMES.heartbeatMs * 1000;

export class Lease {
  readonly #rules: LeaseRules;
  #untilUs = 0;
  /** The expiry according to the leader's replies alone, without witnesses. */
  #grantedUntilUs = 0;
  #isGivenUp = false;
  #tickedAtUs = 0;
  /** Whether it has stalled since the last renewal. Unlike the lag, this includes suspension. */
  #hasStalled = false;
  /** Time spent waiting for a renewal since the expiry, excluding stalls. */
  #listenedUs = 0;

  constructor(rules: LeaseRules = LEASE_RULES) {
    this.#rules = rules;
  }

  /** The expiry (exclusive), or 0 if the lease was never held or was given up. */
  get untilUs(): number {
    return this.#untilUs;
  }

  /** Replies may arrive in any order, and never shorten the lease. */
  answered(heartbeat: AnsweredHeartbeat): void {
    invariant(heartbeat.sentAtUs <= heartbeat.receivedAtUs, 'a reply precedes its heartbeat');
    if (this.#isGivenUp || !this.#rules.renews(heartbeat)) return;
    const untilUs = this.#rules.countsFromUs(heartbeat) + heartbeat.leaseMs * 1000;
    this.#grantedUntilUs = Math.max(this.#grantedUntilUs, untilUs);
    this.extend(untilUs, heartbeat.receivedAtUs);
  }

  /** The leader, or enough witnesses, will not let another node take over before `untilUs`. */
  extend(untilUs: number, nowUs: number): void {
    invariant(Number.isFinite(untilUs), 'a lease never expires');
    if (this.#isGivenUp) return;
    this.#untilUs = Math.max(this.#untilUs, untilUs);
    if (!this.isHeld(nowUs)) return;
    this.#listenedUs = 0;
    this.#hasStalled = false;
  }

  /** How long the lease would last without witnesses; 0: the node has no leader. */
  grantedMs(nowUs: number): number {
    return Math.max(0, (this.#grantedUntilUs - nowUs) / 1000);
  }

  /** Detects stalls and counts the time since expiry. To be called with each heartbeat. */
  tick(nowUs: number): void {
    const sinceUs = nowUs - Math.max(this.#tickedAtUs, this.#untilUs);
    const wasStalled = nowUs - this.#tickedAtUs > TICK_GAP_US_MAX;
    this.#hasStalled ||= wasStalled;
    if (!wasStalled && sinceUs > 0) this.#listenedUs += sinceUs;
    this.#tickedAtUs = Math.max(this.#tickedAtUs, nowUs);
  }

  isHeld(nowUs: number): boolean {
    return this.#rules.isHeld(this.#untilUs, nowUs);
  }

  /** How much longer clients should wait for a renewal after expiry. Stalls do not count. */
  dueMs(nowUs: number, localLagUs: number): number {
    if (this.#untilUs === 0) return 0;
    this.tick(nowUs);
    const reconnectUs = this.#hasStalled ? busyMs(LEASE_TIMES) * 1000 : 0;
    const moreUs = Math.max(reconnectUs, adaptiveTimeouts(localLagUs).nodeUs);
    // Use microseconds: milliseconds could leave a rounding error too short for a timer.
    const leftUs = DUE_MS * 1000 + moreUs - this.#listenedUs;
    if (leftUs > 0) return leftUs / 1000;
    // Clients now get `CLUSTERDOWN`. Do not block them again until the lease is renewed.
    this.#listenedUs = Infinity;
    return 0;
  }

  /** Ends the lease permanently. Replies that are still in flight cannot renew it. */
  giveUp(): void {
    this.#isGivenUp = true;
    this.#untilUs = 0;
  }
}
