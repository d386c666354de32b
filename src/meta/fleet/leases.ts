/**
 * Which nodes may hold a lease, as the leader must see it. Pure.
 *
 * A node is held alive for `heldMs` from the receipt of its last heartbeat, and each that was there
 * before for `graceMs` from the election. A node that is found dead stays so until it is registered anew: no
 * heartbeat of it is answered meanwhile, so that it holds no lease while its shards are given away.
 *
 * Under overload a silent node is waited for longer, unless it is lost: its connection has closed as in
 * a crash, or its machine is unreachable. For a lost node, `graceMs` counts from when the previous
 * leader fell silent.
 * docs/one-primary.md lists these rules, each with the scenario that needs it.
 *
 * A node that has announced a long script or transaction is waited for until its time limit, unless it
 * is lost. That grants no lease.
 */
import {
  type BusyCall,
  type HeartbeatCall,
  type LeaseTimes,
  type NodeId,
} from '../../cluster/index.ts';
import type { ControllerRules } from '../rules.ts';
import { MachineLags } from './machine-lags.ts';

/** How often nodes are judged. */
export const LOOK_MS = 50;
/** A heartbeat is late this many intervals after the last one. */
const LATE_HEARTBEATS = 2;
/** Nodes that were waiting for the election have reached the new leader by then. */
const ARRIVAL_US = 100_000;

interface Life {
  readonly bootId: string;
  /** Its host address. */
  readonly machine: string;
  /** It was there before the election. */
  readonly isInherited: boolean;
  /** The election, or its registration after that. */
  readonly sinceUs: number;
  /** The last receipt; undefined: none since the election. */
  heardAtUs: number | undefined;
  /** When its lease ends, unless it is heard. */
  untilUs: number;
  heartbeat: HeartbeatCall | undefined;
  /** The connection that it was heard over has ended. One that was not heard yet may be on its way. */
  isDisconnected: boolean;
  /** The last probe of its machine was not answered. */
  isUnreachable: boolean;
  /** The longest adaptive timeout since it was last heard. */
  adaptiveUs: number;
  /** Its heartbeats are answered no more; what it holds runs out. */
  isExpiring: boolean;
  isDead: boolean;
  hasLeft: boolean;
}

const UNHEARD = Object.freeze({
  heardAtUs: undefined,
  heartbeat: undefined,
  isDisconnected: false,
  isUnreachable: false,
  adaptiveUs: 0,
  isExpiring: false,
  isDead: false,
  hasLeft: false,
});

const isLost = (life: Life): boolean => life.isDisconnected || life.isUnreachable;
const isAwaited = (life: Life): boolean => life.isInherited && life.heardAtUs === undefined;

export class Leases {
  readonly #times: LeaseTimes;
  readonly #rules: ControllerRules;
  readonly #electedAtUs: number;
  /** How long before the election the last lease was granted, at least. */
  readonly #leaderlessUs: number;
  readonly #lives = new Map<NodeId, Life>();
  #lookedAtUs: number;
  /** When this leader last went on after it had been held up. */
  #heldUpAtUs = -Infinity;
  /** Nodes that have announced a long script or transaction since their last heartbeat. */
  readonly #busyUntilUs = new Map<NodeId, number>();
  readonly #lags = new MachineLags();

  /** @param leaderlessSinceUs no earlier leader has answered a heartbeat that was sent after this */
  constructor(
    times: LeaseTimes,
    rules: ControllerRules,
    electedAtUs: number,
    leaderlessSinceUs = electedAtUs,
  ) {
    this.#leaderlessUs = Math.max(0, electedAtUs - leaderlessSinceUs);
    this.#times = times;
    this.#rules = rules;
    this.#electedAtUs = electedAtUs;
    this.#lookedAtUs = electedAtUs;
  }

  /** Was registered before the election: its lease may be of a predecessor's granting. */
  inherited(node: NodeId, bootId: string, machine: string): void {
    const sinceUs = this.#electedAtUs;
    const untilUs = sinceUs + this.#rules.graceMs(this.#times) * 1000;
    this.#lives.set(node, { bootId, machine, isInherited: true, sinceUs, untilUs, ...UNHEARD });
  }

  /** Is registered by this leader, so that only this leader has granted leases to this boot. */
  registered(node: NodeId, bootId: string, nowUs: number, machine: string): void {
    const untilUs = nowUs + this.#heldUs();
    this.#lives.set(node, {
      bootId,
      machine,
      isInherited: false,
      sinceUs: nowUs,
      untilUs,
      ...UNHEARD,
    });
  }

  /** Whether this boot of it has begun a life here, be that over or not. */
  knows(node: NodeId, bootId: string): boolean {
    return this.#lives.get(node)?.bootId === bootId;
  }

  nodes(): Iterable<NodeId> {
    return this.#lives.keys();
  }

  /**
   * The store says that it is dead, or nothing of it. Where this leader did not find it so, a lease
   * that it has granted must run out first.
   */
  expire(node: NodeId): void {
    const life = this.#lives.get(node);
    if (life !== undefined) life.isExpiring = true;
  }

  forget(node: NodeId): void {
    this.#lives.delete(node);
  }

  /** @returns false where the heartbeat must not be answered: the node is to register */
  heard(heartbeat: HeartbeatCall, nowUs: number): boolean {
    const life = this.#lives.get(heartbeat.id);
    if (life === undefined || life.bootId !== heartbeat.bootId) return false;
    if (life.isDead || life.isExpiring) return false;
    this.#noteHoldUp(nowUs);
    // The search for a new leader is no lag. The node's own report covers the time until now.
    if (isAwaited(life))
      this.#lags.note(life.machine, nowUs - (heartbeat.heldUpMs ?? 0) * 1000, nowUs);
    if (!this.#busyUntilUs.delete(heartbeat.id)) this.#noteSilence(life, nowUs);
    life.heardAtUs = nowUs;
    life.isDisconnected = false;
    life.isUnreachable = false;
    life.adaptiveUs = 0;
    life.untilUs = Math.max(life.untilUs, nowUs + this.#heldUs());
    life.heartbeat = heartbeat;
    return true;
  }

  /** The node is inside a script or transaction that may take this long. */
  busy({ id, forMs }: BusyCall, nowUs: number): void {
    const life = this.#lives.get(id);
    if (life === undefined || life.isDead) return;
    // A node that had no CPU sends a notice from the first script that it runs afterwards.
    this.#noteSilence(life, nowUs);
    this.#busyUntilUs.set(id, nowUs + forMs * 1000 + this.#heldUs());
  }

  /** Each with the time for which it is still waited for. */
  busyNodes(nowUs: number): BusyCall[] {
    return Array.from(this.#busyUntilUs, ([id, untilUs]) => ({
      id,
      forMs: Math.max(0, Math.ceil((untilUs - nowUs) / 1000)),
    }));
  }

  /**
   * The connection over which it was heard last has ended. That tells nothing where this leader has just
   * been held up: nodes leave one that is silent.
   */
  disconnected(node: NodeId, nowUs: number): void {
    this.#noteHoldUp(nowUs);
    this.#busyUntilUs.delete(node);
    const life = this.#lives.get(node);
    if (life !== undefined && !this.#isCatchingUp(nowUs)) life.isDisconnected = true;
  }

  /** Silent nodes that would be declared dead sooner if their machines were unreachable. */
  suspects(nowUs: number): NodeId[] {
    const suspects: NodeId[] = [];
    for (const [node, life] of this.#lives) {
      if (life.isDead || life.isDisconnected) continue;
      const silentUs = nowUs - (life.heardAtUs ?? life.sinceUs);
      const isSuspect = isAwaited(life)
        ? silentUs >= ARRIVAL_US
        : silentUs > this.#lateUs() && (life.adaptiveUs > 0 || this.#busyUntilUs.has(node));
      if (isSuspect) suspects.push(node);
    }
    return suspects;
  }

  /** The result of a probe of the node's machine. It is outdated if the node was heard since its start. */
  probed(node: NodeId, isUnreachable: boolean, startedAtUs: number): void {
    const life = this.#lives.get(node);
    if (life === undefined || (life.heardAtUs ?? life.sinceUs) > startedAtUs) return;
    life.isUnreachable = isUnreachable;
  }

  isOnTime(node: NodeId, nowUs: number): boolean {
    return nowUs - (this.#lives.get(node)?.heardAtUs ?? -Infinity) <= this.#lateUs();
  }

  /** A process asks to be registered. If it is a new one of a known name, the old one has likely ended. */
  applied(node: NodeId, bootId: string): void {
    const life = this.#lives.get(node);
    if (life === undefined || life.bootId === bootId) return;
    life.isDisconnected = true;
    this.#busyUntilUs.delete(node);
  }

  /** It has said that it acts as primary no more. */
  left(node: NodeId, bootId: string): void {
    const life = this.#lives.get(node);
    if (life?.bootId !== bootId) return;
    life.isDead = true;
    life.hasLeft = true;
  }

  /** Its process has said that it ends. */
  hasLeft(node: NodeId): boolean {
    return this.#lives.get(node)?.hasLeft === true;
  }

  /**
   * The time until the next `look`: `LOOK_MS`, or less if leases end before that. It is the last of
   * those ends, so that nodes which fail together are declared dead in one commit.
   */
  nextLookMs(nowUs: number): number {
    let waitUs = 0;
    for (const life of this.#lives.values()) {
      const untilUs = this.#untilUs(life);
      if (!life.isDead && untilUs <= nowUs + LOOK_MS * 1000)
        waitUs = Math.max(waitUs, untilUs - nowUs);
    }
    return waitUs > 0 ? Math.ceil(waitUs / 1000) : LOOK_MS;
  }

  /** Finds those whose time is over. */
  look(nowUs: number, localLagUs = 0): void {
    this.#noteHoldUp(nowUs);
    const lagUsOf = this.#lags.expected(nowUs);
    for (const life of this.#lives.values()) {
      const adaptiveUs = this.#rules.adaptiveUs(localLagUs, lagUsOf(life.machine));
      life.adaptiveUs = Math.max(life.adaptiveUs, adaptiveUs);
    }
    if (this.#isCatchingUp(nowUs)) return;
    // So many nodes are more likely late than dead.
    const leastUs = this.#areMostUnheard() ? this.#rules.adaptiveUs(localLagUs, Infinity) : 0;
    for (const [node, untilUs] of this.#busyUntilUs) {
      if (nowUs >= untilUs || !this.isAlive(node)) this.#busyUntilUs.delete(node);
    }
    for (const [node, life] of this.#lives) {
      if (this.#busyUntilUs.has(node) && !life.isExpiring && !life.isUnreachable) continue;
      const waitUs = isLost(life) ? 0 : Math.max(leastUs, life.adaptiveUs);
      if (nowUs >= this.#untilUs(life) + waitUs) life.isDead = true;
    }
  }

  /**
   * May hold a lease: false only once it surely holds none. A new leader takes all nodes for alive until
   * it has led for longer than a lease lasts. Nodes that were never registered, or are forgotten, do not.
   */
  isAlive(node: NodeId): boolean {
    const life = this.#lives.get(node);
    return life !== undefined && !life.isDead;
  }

  /** Whether a node that may hold a lease has sent this leader no heartbeat yet. */
  isAnyUnheard(): boolean {
    return [...this.#lives.values()].some((life) => !life.isDead && life.heardAtUs === undefined);
  }

  /** The same boot, and alive. */
  isAliveAs(node: NodeId, bootId: string): boolean {
    return this.isAlive(node) && this.#lives.get(node)?.bootId === bootId;
  }

  /** The last of the boot that is registered; undefined where none came to this leader. */
  heartbeatOf(node: NodeId): HeartbeatCall | undefined {
    return this.#lives.get(node)?.heartbeat;
  }

  /** How long ago its last heartbeat came; undefined where none did. */
  heardAgoMs(node: NodeId, nowUs: number): number | undefined {
    const heardAtUs = this.#lives.get(node)?.heardAtUs;
    return heardAtUs === undefined
      ? undefined
      : Math.max(0, Math.round((nowUs - heardAtUs) / 1000));
  }

  #noteHoldUp(nowUs: number): void {
    if (nowUs - this.#lookedAtUs > this.#lateUs()) {
      this.#heldUpAtUs = nowUs;
    }
    this.#lookedAtUs = nowUs;
  }

  #isCatchingUp(nowUs: number): boolean {
    return nowUs < this.#heldUpAtUs + this.#lateUs();
  }

  /** A node that may still be looking for this leader gets the whole grace period to find it. */
  #untilUs(life: Life): number {
    return isAwaited(life) && isLost(life) ? life.untilUs - this.#leaderlessUs : life.untilUs;
  }

  #noteSilence(life: Life, nowUs: number): void {
    if (isAwaited(life)) return;
    const lastUs = life.heardAtUs ?? life.sinceUs;
    const dueAtUs = lastUs + this.#times.heartbeatMs * 1000;
    if (nowUs - lastUs > this.#lateUs()) this.#lags.note(life.machine, dueAtUs, nowUs);
  }

  /** Of the nodes that were there at the election. */
  #areMostUnheard(): boolean {
    let lead = 0;
    for (const life of this.#lives.values()) {
      if (life.isInherited && !isLost(life)) lead += isAwaited(life) ? 1 : -1;
    }
    return lead > 0;
  }

  #lateUs(): number {
    return LATE_HEARTBEATS * this.#times.heartbeatMs * 1000;
  }

  #heldUs(): number {
    return this.#rules.heldMs(this.#times) * 1000;
  }
}
