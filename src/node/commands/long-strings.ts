/** Stores a string that may have many megabytes. */
import { resizedBytes, setInSteps } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import { hasFeature } from '../../model/index.ts';
import { ERRORS } from '../exec/errors.ts';
import { sizeAt } from '../exec/growth.ts';
import { lacksRoom, makeRoom, withRoom } from '../exec/reservations.ts';
import type { NodeParts } from '../node-parts.ts';
import { BYTES_AT_ONCE, STEP_BYTES, type Rest, type Work } from '../exec/work.ts';

/** A follower may have less free memory than this node. */
const FOLLOWER_MARGIN = 1.5;

/** Stores the value at the key in an argument, and replies: with `OK`, unless `reply` is given. */
export function* storeString(
  call: Call,
  node: NodeParts,
  key: number,
  value: Uint8Array,
  deadlineMs: number,
  reply = (): void => call.ok(),
): Work {
  if (!call.fitsLimits(key, value.length)) return;
  const addedBytes = value.length - sizeAt(call, key);
  if (lacksRoom(call, addedBytes)) yield* makeRoom(call, node, addedBytes);
  const { engine, domain } = call;
  const { atomic } = node;
  const name = call.bytesOf(key);
  // It must not be killed halfway, and a full sync must wait for it.
  const options = { deadlineMs, isCopy: false, onBegin: () => atomic.budget.noteEffect() };
  const ref =
    value.length > BYTES_AT_ONCE
      ? yield* setInSteps(engine, domain, name, value, options)
      : engine.set(domain, name, 0, name.length, value, 0, value.length, deadlineMs);
  if (ref === 0) return call.fail(ERRORS.outOfMemory);
  call.changed(key, ref);
  reply();
}

/** Reserves memory for the string at key 1 to have at least this length, and then runs `write`. */
export function extendString(
  call: Call,
  node: NodeParts,
  lengthBefore: number,
  lengthMin: number,
  write: () => Rest,
): Rest {
  const length = Math.max(lengthBefore, lengthMin);
  if (!call.allowsLength(1, lengthBefore, length)) return;
  const bytes = length > STEP_BYTES ? roomToExtend(call, node, length) : 0;
  return withRoom(call, node, bytes, () => (call.reserve(1, length) ? write() : undefined));
}

/** What to evict ahead, with the string's spare capacity; nothing if the command will be refused. */
function roomToExtend(call: Call, { atomic, cluster }: NodeParts, length: number): number {
  const { arena, allocator } = call.engine;
  const ref = call.find(1);
  const bytes = ref === 0 ? length : resizedBytes(arena, ref, length);
  const growthBytes = bytes - sizeAt(call, 1);
  // A follower of 0.2.0 drops the key unless it has room for both records.
  const needsBoth =
    growthBytes > 0 &&
    cluster !== undefined &&
    !hasFeature(cluster.featureVersion, 'tightStringGrowth') &&
    (cluster.replication.ofSlot(call.slotOf(1))?.followers.size ?? 0) > 0 &&
    !allocator.capacity.fitsAsCopy(FOLLOWER_MARGIN * bytes);
  if (needsBoth && fitsBeside(call, bytes)) return bytes;
  return atomic.hasParts || allocator.canEverFit(call.domain, bytes) ? growthBytes : 0;
}

/** Whether eviction can make room for `bytes` while the string at key 1 stays. */
function fitsBeside(call: Call, bytes: number): boolean {
  const { domain } = call;
  const { allocator } = call.engine;
  const bothBytes = bytes + sizeAt(call, 1);
  if (!allocator.canEverFit(domain, bothBytes) || allocator.capacity.cannotStay(domain, bothBytes))
    return false;
  allocator.claim.pinCommandKeys();
  return allocator.canHold(domain, bytes);
}
