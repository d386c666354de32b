/**
 * Requests from a proxy, which multiplexes many clients on one connection. They never block: a
 * request that cannot be executed now is returned, and the proxy retries it.
 *
 * Later requests for the same shard are returned too, until the proxy restarts with `CARRY.AGAIN`.
 * So no request overtakes an earlier one. Both name the shard by its slots, because one of them may
 * learn of a split before the other.
 */
import { SLOT_COUNT, type SlotRange } from '../../model/index.ts';
import { CLUSTER_ERRORS, type Routing } from './routing.ts';
import type { RouteState } from './route-state.ts';

export const CARRY_AGAIN = 'carry.again';
export const CARRY_DETACH = 'carry.detach';
export const CARRY_INVALIDATE = 'carry.invalidate';
export const CARRY_LISTENERS = 'carry.listeners';
export const CARRY_PRIMARIES = 'carry.primaries';
export const CARRY_SENTINEL = 'carry.sentinel';

/** The shard is being handed over, or just was. */
const AGAIN = 'TRYAGAIN the shard of this key is not served at the moment';

const MOVED = /^MOVED (\d+) \S+$/;

/** The slot that a `MOVED` error names; undefined for any other error. */
export function movedSlotOf(error: string): number | undefined {
  const slot = MOVED.exec(error)?.[1];
  return slot === undefined ? undefined : Number(slot);
}

/**
 * Whether an error means that the request was not executed and must be retried. The match is
 * strict, because scripts can return similar errors.
 */
export function isSentBack(error: string): boolean {
  const { down, notServed, onlyTls } = CLUSTER_ERRORS;
  return [AGAIN, down, notServed, onlyTls].includes(error) || MOVED.test(error);
}

/** Marks the slot's shard as returned on this connection, and gives the error for the proxy. */
export function sendBack(route: RouteState, routing: Routing, slot: number): string {
  const marks = (route.sentBack ??= new Uint8Array(SLOT_COUNT));
  const shard = routing.map.shards.at(routing.shardBySlot[slot]);
  if (shard !== undefined && marks[slot] === 0) marks.fill(1, shard.slotFirst, shard.slotLast + 1);
  return routing.isPrimaryOf(slot) ? AGAIN : routing.redirection(slot, false);
}

/** A push: the node closes the connection, and has executed no request that it has not answered. */
export const CLOSING_NOTICE = '>1\r\n+closing\r\n';

/** Serves these slots again on this connection. */
export function takeAgain({ sentBack }: RouteState, range: SlotRange | undefined): void {
  if (range !== undefined) sentBack?.fill(0, range.slotFirst, range.slotLast + 1);
}
