/**
 * The right to act as primary, until a time on this node's own clock, which counts the time that its
 * machine slept (`ContinuousClock`). Pure.
 *
 * Safety (docs/one-primary.md): the leader holds the node alive until *its receipt* of a heartbeat +
 * lease + margin, and the node counts from *its sending* of that heartbeat, margin taken off. The
 * sending is before the receipt, whatever the network does, and the margins cover clocks that do
 * not run at one rate: so the node stops before the leader gives its shards away.
 *
 * An answer that speaks of a newer map than the node has renews nothing: a node that was declared
 * dead and has come back must not serve by the map from before.
 *
 * While the leader does not answer, the promises of witnesses renew the lease (`node/witness`).
 */
import { busyMs, LEASE_TIMES, TIMING, type Epoch } from '../../cluster/index.ts';
import { adaptiveTimeouts } from '../../runtime/index.ts';

export interface AnsweredHeartbeat {
  readonly sentAtUs: number;
  readonly receivedAtUs: number;
  /** The map's epoch that the answer speaks of. */
  readonly answerEpoch: Epoch;
  /** The epoch of the map that the node routes by. */
  readonly ownEpoch: Epoch;
  /** What a lease lasts, margin taken off. */
  readonly leaseMs: number;
}

/** What the safety rests on, so that a simulation can put a wrong rule in its place. */
export interface LeaseRules {
  countsFromUs(heartbeat: AnsweredHeartbeat): number;
  renews(heartbeat: AnsweredHeartbeat): boolean;
  /** Whether the lease that ends at `untilUs` is held now. */
  isHeld(untilUs: number, nowUs: number): boolean;
  /** Whether it is looked at again before replies leave: their commands may have taken long. */
  looksAgain(): boolean;
}

export const LEASE_RULES: LeaseRules = Object.freeze({
  countsFromUs: ({ sentAtUs }: AnsweredHeartbeat) => sentAtUs,
  renews: ({ answerEpoch, ownEpoch }: AnsweredHeartbeat) => answerEpoch <= ownEpoch,
  isHeld: (untilUs: number, nowUs: number) => nowUs < untilUs,
  looksAgain: () => true,
});

/** A new leader stands, as a rule, before leases end; where it does not, soon after. */
const DUE_MS = TIMING.leaseDueMs;
/** A node looks at the clock with each heartbeat, so one that did not for longer was held up. */
const LOOKS_APART_US_MAX = 1.2 * LEASE_TIMES.heartbeatMs * 1000;

export class Lease {
  readonly #rules: LeaseRules;
  #untilUs = 0;
  /** The same, by the leader's answers alone. */
  #grantedUntilUs = 0;
  #isGivenUp = false;
  #lookedAtUs = 0;
  /** Since the last renewal. Unlike the lag, this includes a suspension of the machine. */
  #hasStalled = false;
  /** For how long it has listened in vain since the lease ended. */
  #listenedUs = 0;

  constructor(rules: LeaseRules = LEASE_RULES) {
    this.#rules = rules;
  }

  /** The first moment at which it is no longer held; 0: it never was, or was given up. */
  get untilUs(): number {
    return this.#untilUs;
  }

  /** Answers may come in any order: none shortens a lease that a later heartbeat has earned. */
  answered(heartbeat: AnsweredHeartbeat): void {
    if (this.#isGivenUp || !this.#rules.renews(heartbeat)) return;
    const untilUs = this.#rules.countsFromUs(heartbeat) + heartbeat.leaseMs * 1000;
    this.#grantedUntilUs = Math.max(this.#grantedUntilUs, untilUs);
    this.extend(untilUs, heartbeat.receivedAtUs);
  }

  /** The leader, or enough witnesses, will not let another node take over before `untilUs`. */
  extend(untilUs: number, nowUs: number): void {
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

  /** To be called with each heartbeat. */
  look(nowUs: number): void {
    const sinceUs = nowUs - Math.max(this.#lookedAtUs, this.#untilUs);
    const wasStalled = nowUs - this.#lookedAtUs > LOOKS_APART_US_MAX;
    this.#hasStalled ||= wasStalled;
    if (!wasStalled && sinceUs > 0) this.#listenedUs += sinceUs;
    this.#lookedAtUs = Math.max(this.#lookedAtUs, nowUs);
  }

  isHeld(nowUs: number): boolean {
    return this.#rules.isHeld(this.#untilUs, nowUs);
  }

  /** How much longer clients should wait for its renewal, once it has expired; 0: no longer. Its own stalls do not count. */
  dueMs(nowUs: number, localLagUs: number): number {
    if (this.#untilUs === 0) return 0;
    this.look(nowUs);
    const reconnectUs = this.#hasStalled ? busyMs(LEASE_TIMES) * 1000 : 0;
    const moreUs = Math.max(reconnectUs, adaptiveTimeouts(localLagUs).nodeUs);
    // In microseconds: in milliseconds, a rounding error could remain, too short for a timer to wait.
    const leftUs = DUE_MS * 1000 + moreUs - this.#listenedUs;
    if (leftUs > 0) return leftUs / 1000;
    // Clients have been told that the cluster is down: so it stays until there is a lease.
    this.#listenedUs = Infinity;
    return 0;
  }

  /** The node is to act as primary no more: no answer that is still under way renews anything. */
  giveUp(): void {
    this.#isGivenUp = true;
    this.#untilUs = 0;
  }
}
