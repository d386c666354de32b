/**
 * Bounds a transaction's memory by its arguments alone. If there is room for that bound, as for most
 * batches on a full cache, it replaces the estimate of `transaction-needs.ts`, which costs as much as
 * executing the commands.
 */
import { HEADROOM_TO_BEGIN, KeyPins } from '../../engine/index.ts';
import type { Call } from './call.ts';
import { LAYOUT_BYTES_MAX, mayGrowLayout } from './layout-growth.ts';
import { headroomOf } from './memory-check.ts';
import type { Transaction } from './transaction.ts';
import { isLongRequest, STEP_ITEMS, type Work } from './work.ts';

export interface Reservation {
  /** The most that it has added at any point. */
  bytes: number;
  /** The arguments of the commands that create a key. */
  certainBytes: number;
}

/** Pins its keys. Undefined if the bound is too loose, or it uses another database. */
export function* argumentNeedsOf(
  call: Call,
  transaction: Transaction,
): Work<Reservation | undefined> {
  const { engine, domain } = call;
  const { pins } = engine.allocator.claim;
  const addedBytes = transaction.growthBytes + transaction.extraBytesMax;
  if (!transaction.deniesOom || !isSpare(call, addedBytes)) return undefined;
  const collections = new KeyPins();
  let [certainBytes, argumentsSeen] = [0, 0];
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const { command } = transaction;
    const { bytes, starts, ends, count } = call.load(transaction);
    const isSwitch = command.fullName === 'select' || command.fullName === 'swapdb';
    if (isSwitch || command.writesOtherDatabase || isLongRequest(call)) return undefined;
    const keys = command.keysOf(call);
    let isNew = false;
    for (let key = 0; key < keys.count; key++) {
      const start = starts[keys.at(key)];
      const length = call.length(keys.at(key));
      const pinned = pins.count;
      isNew = engine.pin(domain, bytes, start, length) === 0 && pins.count > pinned;
      if (mayGrowLayout(command)) collections.add(engine.hash.of(bytes, start, length), 0);
    }
    if (isNew && command.deniesOom) certainBytes += ends[count - 1] - starts[1];
    if ((argumentsSeen += count) < STEP_ITEMS) continue;
    argumentsSeen = 0;
    yield;
  }
  const layoutBytes = collections.count * LAYOUT_BYTES_MAX;
  // An admitted transaction has half of the headroom to spare.
  const bytes = addedBytes + Math.max(0, layoutBytes - headroomOf(call) / 2);
  return isSpare(call, bytes) ? { bytes, certainBytes } : undefined;
}

/** Whether reserving this much in vain makes no request wait or fail. */
function isSpare(call: Call, bytes: number): boolean {
  const { capacity } = call.engine.allocator;
  const leftBytes = capacity.headroomLeftBytes(call.domain, HEADROOM_TO_BEGIN);
  return bytes <= Math.min(headroomOf(call), leftBytes - capacity.reservedBytes);
}
