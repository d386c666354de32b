/**
 * The leader's conservative view of which nodes may hold a lease. Pure.
 *
 * A node counts as alive for `heldMs` after its last heartbeat was received, and a node inherited
 * from an earlier leader for `graceMs` after the election. A dead node stays dead until it
 * registers again: its heartbeats are refused, so it holds no lease while its shards are
 * reassigned.
 *
 * Under overload a silent node is waited for longer, unless it is lost: its connection has closed
 * as in a crash, or its machine is unreachable. For a lost node, `graceMs` counts from when the
 * previous leader fell silent. `sim/worlds/cluster/scripted/overload.test.ts` lists these rules.
 *
 * A leader that lags has less evidence. Nodes disconnect from it, so a closed connection means a
 * crash only if a probe agrees. Once it lags by a whole lease it is _starved_: silence says nothing, and
 * only lost nodes are declared dead.
 *
 * A node that has announced a long script or transaction is waited for until its time limit, unless
 * it is lost. That grants no lease.
 */
import {
  type BusyCall,
  type HeartbeatCall,
  type LeaseTimes,
  type NodeId,
  type ShutdownCall,
} from '../../model/index.ts';
import { invariant, Lag, type ProbeResult } from '../../base/runtime/index.ts';
import type { ControllerRules } from '../rules.ts';

/** How often leases are checked for expiry, unless the cluster is at rest. */
export const TICK_MS = 50;
/** A heartbeat is late this many intervals after the last one. */
const LATE_HEARTBEATS = 2;
/** Nodes that were waiting for the election have reached the new leader by then. */
const ARRIVAL_US = 100_000;
/** Long enough that peers which are all starved do not spend their CPU on changes of leader. */
const UNDECIDED_US = 5_000_000;

/** A node's first announcement of its graceful shutdown. */
interface Shutdown {
  readonly atUs: number;
  readonly savesData: boolean;
}

interface NodeLiveness {
  readonly bootId: string;
  /** Its host address. */
  readonly machine: string;
  /** It was registered before the election. */
  readonly isInherited: boolean;
  /** The time of the election, or of its later registration. */
  readonly sinceUs: number;
  /** When its last heartbeat arrived; undefined if none has since the election. */
  heardAtUs: number | undefined;
  /** When its lease has certainly expired, unless it is renewed. */
  untilUs: number;
  heartbeat: HeartbeatCall | undefined;
  /** Its connection has closed as in a crash, or a new process has claimed its name. */
  isDisconnected: boolean;
  /** Its connection has closed while this leader lagged. */
  mayHaveLeft: boolean;
  /** The result of the last probe of its ports. */
  probe: ProbeResult | undefined;
  /** The longest adaptive timeout since its last heartbeat. */
  adaptiveUs: number;
  /** Its heartbeats are refused, so that its lease runs out. */
  isExpiring: boolean;
  isDead: boolean;
  shutdown: Shutdown | undefined;
  hasLeft: boolean;
}

const UNHEARD = Object.freeze({
  heardAtUs: undefined,
  heartbeat: undefined,
  isDisconnected: false,
  mayHaveLeft: false,
  probe: undefined,
  adaptiveUs: 0,
  isExpiring: false,
  isDead: false,
  shutdown: undefined,
  hasLeft: false,
});

const isCutOff = (life: NodeLiveness): boolean =>
  life.isDisconnected ||
  life.probe === 'unreachable' ||
  // A refusal alone can also come from a firewall.
  (life.mayHaveLeft && life.probe === 'closed');
const isAwaited = (life: NodeLiveness): boolean => life.isInherited && life.heardAtUs === undefined;

export class Leases {
  readonly #times: LeaseTimes;
  readonly #rules: ControllerRules;
  readonly #electedAtUs: number;
  /** A lower bound on the time between the last lease of an earlier leader and the election. */
  readonly #leaderlessUs: number;
  readonly #lives = new Map<NodeId, NodeLiveness>();
  #tickedAtUs: number;
  /** When this leader last resumed after a stall. */
  #stalledAtUs = -Infinity;
  /** The time of the last `tick`, less this leader's lag then. */
  #onTimeAtUs: number;
  /** When this leader was last starved. */
  #starvedAtUs = -Infinity;
  /** Since when only its starvation has kept it from declaring some node dead. */
  #undecidedSinceUs: number | undefined;
  /** Nodes that have announced a long script or transaction since their last heartbeat. */
  readonly #busy = new Map<NodeId, { readonly untilUs: number; readonly isBlocked: boolean }>();
  readonly #lags = new MachineLags();

  /** @param leaderlessSinceUs no earlier leader answered a heartbeat sent after this */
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
    this.#tickedAtUs = electedAtUs;
    this.#onTimeAtUs = electedAtUs;
  }

  /** Adds a node from before the election, which may hold a lease from an earlier leader. */
  inherited(node: NodeId, bootId: string, machine: string): void {
    const sinceUs = this.#electedAtUs;
    const untilUs = sinceUs + this.#rules.graceMs(this.#times) * 1000;
    this.#lives.set(node, { bootId, machine, isInherited: true, sinceUs, untilUs, ...UNHEARD });
  }

  /** Adds a node that registered with this leader, so no earlier leader's lease applies. */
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

  /** Whether this process of the node is tracked, alive or dead. */
  knows(node: NodeId, bootId: string): boolean {
    return this.#lives.get(node)?.bootId === bootId;
  }

  nodes(): Iterable<NodeId> {
    return this.#lives.keys();
  }

  /**
   * Stops renewing the lease of a node that the store has as down or removed. The node counts as
   * alive until the lease that was already granted has expired.
   */
  expire(node: NodeId): void {
    const life = this.#lives.get(node);
    if (life !== undefined) life.isExpiring = true;
  }

  forget(node: NodeId): void {
    invariant(!this.isAlive(node), 'a node that may hold a lease is forgotten');
    this.#lives.delete(node);
  }

  /** @returns false if the heartbeat must be refused, so that the node registers again */
  heard(heartbeat: HeartbeatCall, nowUs: number): boolean {
    const life = this.#lives.get(heartbeat.id);
    if (life === undefined || life.bootId !== heartbeat.bootId) return false;
    if (life.isDead || life.isExpiring) return false;
    this.#detectStall(nowUs);
    // Time spent finding a new leader is not lag, so use the lag that the node reports.
    if (isAwaited(life))
      this.#lags.note(life.machine, nowUs - (heartbeat.heldUpMs ?? 0) * 1000, nowUs);
    if (!this.#busy.delete(heartbeat.id)) this.#noteSilence(life, nowUs);
    life.heardAtUs = nowUs;
    life.isDisconnected = false;
    life.mayHaveLeft = false;
    life.probe = undefined;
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
    this.#busy.set(id, { untilUs: nowUs + forMs * 1000 + this.#heldUs(), isBlocked: forMs > 0 });
  }

  /** The busy nodes, each with its remaining wait: 0 for one that only delays some replies. */
  busyNodes(nowUs: number): BusyCall[] {
    return Array.from(this.#busy, ([id, { untilUs, isBlocked }]) => ({
      id,
      forMs: isBlocked ? Math.max(1, Math.ceil((untilUs - nowUs) / 1000)) : 0,
    }));
  }

  /**
   * The node's heartbeat connection has closed. That is no sign of a crash if this leader has been
   * late, because nodes disconnect from a silent leader.
   */
  disconnected(node: NodeId, nowUs: number): void {
    this.#detectStall(nowUs);
    this.#busy.delete(node);
    const life = this.#lives.get(node);
    if (life === undefined) return;
    const lags = nowUs - this.#onTimeAtUs >= this.#times.heartbeatMs * 1000;
    if (lags || this.#isCatchingUp(nowUs)) life.mayHaveLeft = true;
    else life.isDisconnected = true;
  }

  /** Silent nodes that would be declared dead sooner if a probe found them lost. */
  suspects(nowUs: number): NodeId[] {
    const suspects: NodeId[] = [];
    for (const [node, life] of this.#lives) {
      if (life.isDead || life.isDisconnected) continue;
      const silentUs = nowUs - (life.heardAtUs ?? life.sinceUs);
      const isSuspect = isAwaited(life)
        ? silentUs >= ARRIVAL_US
        : silentUs > this.#lateUs() && (life.adaptiveUs > 0 || this.#busy.has(node));
      if (isSuspect || life.mayHaveLeft) suspects.push(node);
    }
    return suspects;
  }

  /** Records a probe of the node's machine, unless a heartbeat has arrived since it started. */
  probed(node: NodeId, result: ProbeResult, startedAtUs: number): void {
    const life = this.#lives.get(node);
    if (life === undefined || (life.heardAtUs ?? life.sinceUs) > startedAtUs) return;
    life.probe = result;
  }

  /** True once for every `UNDECIDED_US` in which this leader was too starved to decide on a node. */
  takeHandOver(nowUs: number): boolean {
    const isDue = nowUs - (this.#undecidedSinceUs ?? nowUs) >= UNDECIDED_US;
    if (isDue) this.#undecidedSinceUs = nowUs;
    return isDue;
  }

  isOnTime(node: NodeId, nowUs: number): boolean {
    return nowUs - (this.#lives.get(node)?.heardAtUs ?? -Infinity) <= this.#lateUs();
  }

  /** Whether no live node is late, disconnected or busy, so that no lease ends soon. */
  areCalm(nowUs: number): boolean {
    const sinceUs = nowUs - this.#lateUs();
    for (const life of this.#lives.values()) {
      if (life.isDead) continue;
      const isLeaving = life.isDisconnected || life.mayHaveLeft || life.isExpiring;
      if (isLeaving || (life.heardAtUs ?? -Infinity) < sinceUs) return false;
    }
    return this.#busy.size === 0;
  }

  /** Notes a registration attempt. A new process under a known name suggests the old one ended. */
  applied(node: NodeId, bootId: string): void {
    const life = this.#lives.get(node);
    if (life === undefined || life.bootId === bootId) return;
    life.isDisconnected = true;
    this.#busy.delete(node);
  }

  /** The node has begun its graceful shutdown. It keeps serving until it has left. */
  beganShutdown({ id, savesData }: ShutdownCall, nowUs: number): void {
    const life = this.#lives.get(id);
    if (life !== undefined) life.shutdown ??= { atUs: nowUs, savesData };
  }

  shutdownOf(node: NodeId): Shutdown | undefined {
    return this.#lives.get(node)?.shutdown;
  }

  /** The node has announced that it has stopped serving, which ends its lease at once. */
  left(node: NodeId, bootId: string): void {
    const life = this.#lives.get(node);
    if (life?.bootId !== bootId) return;
    life.isDead = true;
    life.hasLeft = true;
  }

  /** Whether its process has announced its exit. */
  hasLeft(node: NodeId): boolean {
    return this.#lives.get(node)?.hasLeft === true;
  }

  /**
   * The time until the next `tick`: `TICK_MS`, or less if leases end before that. It is the last of
   * those ends, so that nodes which fail together are declared dead in one commit.
   */
  nextTickMs(nowUs: number): number {
    let waitUs = 0;
    for (const life of this.#lives.values()) {
      const untilUs = this.#untilUs(life);
      if (!life.isDead && untilUs <= nowUs + TICK_MS * 1000)
        waitUs = Math.max(waitUs, untilUs - nowUs);
    }
    return waitUs > 0 ? Math.ceil(waitUs / 1000) : TICK_MS;
  }

  /** Marks the nodes whose leases and extra waits have expired as dead. */
  tick(nowUs: number, localLagUs = 0): void {
    this.#detectStall(nowUs);
    this.#onTimeAtUs = nowUs - localLagUs;
    if (this.#rules.isStarved(localLagUs)) this.#starvedAtUs = nowUs;
    const lagUsOf = this.#lags.expected(nowUs);
    for (const life of this.#lives.values()) {
      const adaptiveUs = this.#rules.adaptiveUs(localLagUs, lagUsOf(life.machine));
      life.adaptiveUs = Math.max(life.adaptiveUs, adaptiveUs);
    }
    if (this.#isCatchingUp(nowUs)) return;
    // If most nodes have not reported, they are more likely late than dead.
    const leastUs = this.#areMostUnheard() ? this.#rules.adaptiveUs(localLagUs, Infinity) : 0;
    for (const [node, { untilUs }] of this.#busy) {
      if (nowUs >= untilUs || !this.isAlive(node)) this.#busy.delete(node);
    }
    const isBlind = nowUs < this.#starvedAtUs + this.#heldUs();
    let isUndecided = false;
    for (const [node, life] of this.#lives) {
      if (this.#busy.has(node) && !life.isExpiring && !isCutOff(life)) continue;
      const waitUs = isCutOff(life) ? 0 : Math.max(leastUs, life.adaptiveUs);
      if (life.isDead || nowUs < this.#untilUs(life) + waitUs) continue;
      invariant(isAwaited(life) || nowUs >= life.untilUs, 'a node is found dead within its lease');
      if (isBlind && !isCutOff(life) && !life.isExpiring) isUndecided = true;
      else life.isDead = true;
    }
    this.#undecidedSinceUs = isUndecided ? (this.#undecidedSinceUs ?? nowUs) : undefined;
  }

  /**
   * Whether the node may hold a lease: false only once it certainly holds none. A new leader
   * assumes that inherited nodes are alive during the grace period. False for an unknown node.
   */
  isAlive(node: NodeId): boolean {
    const life = this.#lives.get(node);
    return life !== undefined && !life.isDead;
  }

  /** Whether a node that may hold a lease has sent this leader no heartbeat yet. */
  isAnyUnheard(): boolean {
    return [...this.#lives.values()].some((life) => !life.isDead && life.heardAtUs === undefined);
  }

  /** Whether the node is alive with this boot ID. */
  isAliveAs(node: NodeId, bootId: string): boolean {
    return this.isAlive(node) && this.#lives.get(node)?.bootId === bootId;
  }

  /** The registered process's last heartbeat; undefined if this leader has received none. */
  heartbeatOf(node: NodeId): HeartbeatCall | undefined {
    return this.#lives.get(node)?.heartbeat;
  }

  /** Age of its last heartbeat; undefined if there was none. */
  heardAgoMs(node: NodeId, nowUs: number): number | undefined {
    const heardAtUs = this.#lives.get(node)?.heardAtUs;
    return heardAtUs === undefined
      ? undefined
      : Math.max(0, Math.round((nowUs - heardAtUs) / 1000));
  }

  #detectStall(nowUs: number): void {
    if (nowUs - this.#tickedAtUs > this.#lateUs()) {
      this.#stalledAtUs = nowUs;
    }
    this.#tickedAtUs = nowUs;
  }

  #isCatchingUp(nowUs: number): boolean {
    return nowUs < this.#stalledAtUs + this.#lateUs();
  }

  /** A node that may still be looking for this leader gets the whole grace period to find it. */
  #untilUs(life: NodeLiveness): number {
    return isAwaited(life) && isCutOff(life) ? life.untilUs - this.#leaderlessUs : life.untilUs;
  }

  #noteSilence(life: NodeLiveness, nowUs: number): void {
    if (isAwaited(life)) return;
    const lastUs = life.heardAtUs ?? life.sinceUs;
    const dueAtUs = lastUs + this.#times.heartbeatMs * 1000;
    if (nowUs - lastUs > this.#lateUs()) this.#lags.note(life.machine, dueAtUs, nowUs);
  }

  /** Whether most inherited nodes, not counting lost ones, have yet to send a heartbeat. */
  #areMostUnheard(): boolean {
    let lead = 0;
    for (const life of this.#lives.values()) {
      if (life.isInherited && !isCutOff(life)) lead += isAwaited(life) ? 1 : -1;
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

/**
 * How late the heartbeats of each machine have recently been.
 *
 * One late machine says nothing about the others. Lag that two machines show probably has a shared
 * cause, such as their host or the network, so it counts for all.
 */
class MachineLags {
  readonly #lags = new Map<string, Lag>();

  note(machine: string, dueAtUs: number, nowUs: number): void {
    const lag = this.#lags.get(machine) ?? new Lag();
    this.#lags.set(machine, lag);
    lag.note(dueAtUs, nowUs);
  }

  /** Returns the lag to expect of each machine now. */
  expected(nowUs: number): (machine: string) => number {
    let worstUs = 0;
    let sharedUs = 0;
    for (const [machine, lag] of this.#lags) {
      const us = lag.us(nowUs);
      if (lag.isEmpty) this.#lags.delete(machine);
      sharedUs = Math.max(sharedUs, Math.min(worstUs, us));
      worstUs = Math.max(worstUs, us);
    }
    return (machine) => Math.max(sharedUs, this.#lags.get(machine)?.us(nowUs) ?? 0);
  }
}
