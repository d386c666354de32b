/**
 * Weighted fair queueing of clients by tenant: the tenant with the least CPU time for its weight
 * goes next. Its share thus depends neither on its connections nor on its requests' cost. Pure.
 *
 * Time is counted as in start-time fair queueing (Goyal, Vin and Cheng, SIGCOMM 1996): a tenant
 * that was idle restarts at the current virtual time, and so accumulates no credit.
 */
import type { Priority } from '../../model/index.ts';
import { TenantQueue, type Kind } from './tenant-queue.ts';

/** By default, a tenant may run this far ahead of the virtual time without queueing. */
const AHEAD_US = 250;
/** Above this many lanes, those that are idle and not far ahead are dropped. */
const LANES_MAX = 64;

export interface Owner {
  readonly priority: Priority;
  /** With twice the weight, twice the time. */
  readonly weight: number;
  /** The time its requests have taken while it shared the node. */
  busyUs: number;
  /** Whether its requests are being shed: see `tenants/shedding.ts`. */
  isShed: boolean;
}

interface Lane<Client> {
  readonly owner: Owner;
  /** Since when it has continuously had waiting clients; meaningless while it has none. */
  sinceUs: number;
  /** Its virtual time: CPU time divided by weight. */
  usedUs: number;
  readonly queue: TenantQueue<Client>;
}

export class TenantTurns<Client> {
  readonly #lanes = new Map<Owner, Lane<Client>>();
  #length = 0;
  /** The virtual time: the highest `usedUs` at which a lane was served. */
  #nowUs = 0;

  /** The number of waiting clients. */
  get length(): number {
    return this.#length;
  }

  add(owner: Owner, client: Client, kind: Kind, nowUs: number): void {
    const lane = this.#laneOf(owner);
    if (waitingIn(lane) === 0) lane.sinceUs = nowUs;
    lane.queue.add(client, kind);
    this.#length++;
  }

  /** See `TenantQueue.headStartUs`. */
  giveHeadStart(owner: Owner, durationUs: number): void {
    this.#laneOf(owner).queue.headStartUs = durationUs;
  }

  /** Tenants that have clients waiting, and since when. */
  *waiting(): Iterable<{ readonly owner: Owner; readonly sinceUs: number }> {
    for (const lane of this.#lanes.values()) {
      if (waitingIn(lane) > 0) yield lane;
    }
  }

  /** The next client, and its owner. */
  take(): { readonly client: Client; readonly owner: Owner } | undefined {
    let next: Lane<Client> | undefined;
    for (const lane of this.#lanes.values()) {
      if (waitingIn(lane) === 0) continue;
      if (next === undefined || lane.usedUs < next.usedUs) next = lane;
    }
    this.#tidy();
    const client = next?.queue.take();
    if (next === undefined || client === undefined) return undefined;
    this.#length--;
    this.#nowUs = Math.max(this.#nowUs, next.usedUs);
    return { client, owner: next.owner };
  }

  /** Charges CPU time to an owner, at its own weight or a higher one. */
  used(owner: Owner, durationUs: number, weight = 0): void {
    owner.busyUs += durationUs;
    const lane = this.#laneOf(owner);
    lane.usedUs += durationUs / Math.max(owner.weight, weight);
    lane.queue.used(durationUs);
    this.#tidy();
  }

  /** Whether this owner's new input must queue, behind its own clients or because it is ahead. */
  mustWait(owner: Owner, aheadUs = AHEAD_US): boolean {
    const lane = this.#lanes.get(owner);
    if (lane === undefined) return false;
    return waitingIn(lane) > 0 || lane.usedUs > this.#nowUs + aheadUs;
  }

  #tidy(): void {
    if (this.#lanes.size <= LANES_MAX) return;
    for (const lane of this.#lanes.values()) {
      const isIdle = waitingIn(lane) === 0 && lane.usedUs <= this.#nowUs + AHEAD_US;
      if (isIdle) this.#lanes.delete(lane.owner);
    }
  }

  #laneOf(owner: Owner): Lane<Client> {
    let lane = this.#lanes.get(owner);
    if (lane === undefined) {
      lane = { owner, sinceUs: 0, usedUs: this.#nowUs, queue: new TenantQueue() };
      this.#lanes.set(owner, lane);
    } else if (waitingIn(lane) === 0) {
      lane.usedUs = Math.max(lane.usedUs, this.#nowUs);
    }
    return lane;
  }
}

const waitingIn = ({ queue }: Lane<unknown>): number => queue.length;
