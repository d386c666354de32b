/**
 * Bounds a transaction's memory by its arguments alone. If its own namespace is the one to evict from, and
 * can evict that much, the bound replaces the estimate of `transaction-needs.ts`, which costs as much as
 * executing the commands. That is so for most batches on a full cache.
 */
import { HEADROOM_TO_BEGIN, KeyPins } from '../../engine/index.ts';
import type { Call } from './call.ts';
import { layoutBytesMaxOf, mayGrowLayout } from './layout-growth.ts';
import { headroomOf } from './memory-check.ts';
import type { Transaction } from './transaction.ts';
import { isLongRequest, STEP_ITEMS, type Work } from './work.ts';

export interface Reservation {
  /** The most that it has added at any point. */
  bytes: number;
  /** The part that is evicted ahead. */
  certainBytes: number;
}

/** Pins its keys. Undefined if the bound does not do, or it uses another database. */
export function* argumentNeedsOf(
  call: Call,
  transaction: Transaction,
): Work<Reservation | undefined> {
  const { engine, domain } = call;
  const { capacity, claim } = engine.allocator;
  const { pins } = claim;
  const addedBytes = transaction.growthBytes + transaction.extraBytesMax;
  const canPay = (layoutBytes: number): boolean =>
    addedBytes <= headroomOf(call) * HEADROOM_TO_BEGIN &&
    // So it waits for no lock.
    addedBytes + capacity.reservedBytes <= capacity.headroomLeftBytes(domain, HEADROOM_TO_BEGIN) &&
    // It may first have to repay what others have borrowed.
    addedBytes + layoutBytes + headroomOf(call) <= capacity.unpinnedBytes(domain);
  if (!transaction.deniesOom || !canPay(0) || !capacity.paysItself(domain, addedBytes))
    return undefined;
  const collections = new KeyPins();
  const shrunk = new KeyPins();
  let [newBytes, argumentsSeen] = [0, 0];
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const { command } = transaction;
    const { bytes, starts, ends, count } = call.load(transaction);
    const isSwitch = command.fullName === 'select' || command.fullName === 'swapdb';
    if (isSwitch || command.writesOtherDatabase || isLongRequest(call)) return undefined;
    const keys = command.keysOf(call);
    const mayShrink = command.isWrite && (!command.deniesOom || command.replacesValues);
    let isNew = false;
    for (let key = 0; key < keys.count; key++) {
      const start = starts[keys.at(key)];
      const length = call.length(keys.at(key));
      const pinned = pins.count;
      const ref = engine.pin(domain, bytes, start, length);
      isNew = ref === 0 && pins.count > pinned;
      if (mayGrowLayout(command)) collections.add(engine.hash.of(bytes, start, length), 0);
      if (mayShrink && ref !== 0)
        shrunk.add(engine.hash.of(bytes, start, length), engine.arena.recordBytes(ref));
    }
    if (isNew && command.deniesOom) newBytes += ends[count - 1] - starts[1];
    if ((argumentsSeen += count) < STEP_ITEMS) continue;
    argumentsSeen = 0;
    yield;
  }
  if (!canPay(collections.count * layoutBytesMaxOf(call))) return undefined;
  return { bytes: addedBytes, certainBytes: Math.max(0, newBytes - shrunk.bytes) };
}
