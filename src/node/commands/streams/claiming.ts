/** Transfers pending entries to the consumer in argument 3, in steps, and writes them to the reply. */
import {
  compareIds,
  KeySet,
  type Consumer,
  type Group,
  type GroupEdit,
  type Pending,
} from '../../../engine/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { sizeAt } from '../../exec/growth.ts';
import { evictFor, reserveMemory } from '../../exec/reservations.ts';
import { BYTES_AT_ONCE, type Work } from '../../exec/work.ts';
import type { NodeParts } from '../../node-parts.ts';
import { reservedFor } from '../collections/access.ts';
import { fitsReply } from '../collections/reply-sizes.ts';
import {
  consumerOf,
  editGroup,
  finishGroup,
  nameIn,
  openGroup,
  pendingBytes,
  reserveRows,
  rowBytes,
} from './group-access.ts';
import { writeId } from './ids.ts';
import { entriesBytesMax, ENTRY_FRAMING_BYTES, writeEntry, writtenBytes } from './replies.ts';

const CLAIMED_TOGETHER = 64;

/** The most entries that one step examines. Each holds the new consumer's name. */
export function claimedTogether(call: Call): number {
  return Math.min(CLAIMED_TOGETHER, Math.ceil(BYTES_AT_ONCE / (call.length(3) || 1)));
}

/**
 * Visits the next entries to claim, and those to drop because the stream no longer has them. The stream
 * is on the entry, if `isThere`. Returns whether more follow.
 */
export type Walk = (
  group: Group,
  visit: (id: Uint8Array, pending: Pending | undefined, isThere: boolean) => void,
) => boolean;

export interface Claim {
  /** Starts at the first entry. */
  readonly walk: () => Walk;
  /** See `claimedTogether`. */
  readonly together: number;
  /** The most entries that it takes, and how often it may take one. */
  readonly countMax: number;
  readonly repeatsMax: number;
  readonly isOnlyIds: boolean;
  /** Default: now. */
  readonly deliveredMs?: number | undefined;
  /** The delivery count; by default it is incremented. */
  readonly times?: number | undefined;
  readonly lastId?: Uint8Array | undefined;
  readonly onDropped?: (id: Uint8Array) => void;
}

const GONE = 'a stream was evicted while its entries were being claimed';

/** The group must exist. Returns the number of entries written; undefined after an error reply. */
export function* claimAll(call: Call, node: NodeParts, claim: Claim): Work<number | undefined> {
  const { lastId, countMax, together } = claim;
  const isSmall = countMax <= together;
  if (!isSmall) yield;
  if (!fitsBounds(call, node, claim) && !(yield* settle(call, node, claim))) return undefined;
  if (isSmall && !reserveRows(call, 1, 3, countMax)) return undefined;
  const walk = claim.walk();
  let count = 0;
  for (; ; yield) {
    if (!isSmall) evictFor(call, bytesOf(call, together));
    const edit = editGroup(call, 1, 2);
    invariant(edit !== undefined, GONE);
    const { group } = edit;
    if (lastId !== undefined && compareIds(lastId, 0, group.lastId, 0) > 0)
      group.lastId.set(lastId);
    const consumer = consumerOf(call, 1, edit, nameIn(call, 3));
    const hasMore = walk(group, (id, pending, isThere) => {
      count += Number(isThere);
      if (isThere) return give(call, edit, consumer, id, pending, claim);
      edit.release(id, 1);
      claim.onDropped?.(id);
    });
    if (hasMore) node.atomic.join();
    finishGroup(call, 1, edit);
    if (!hasMore) return count;
  }
}

function give(
  call: Call,
  edit: GroupEdit,
  consumer: Consumer,
  id: Uint8Array,
  pending: Pending | undefined,
  { deliveredMs = call.nowMs, times = -1, isOnlyIds }: Claim,
): void {
  if (isOnlyIds) writeId(call.out, id);
  else writeEntry(call.out, call.engine.collections.stream);
  const isSane = deliveredMs >= 0 && deliveredMs <= call.nowMs;
  const given = times >= 0 ? times : (pending?.times ?? 1) + (isOnlyIds ? 0 : 1);
  edit.give(consumer, id, isSane ? deliveredMs : call.nowMs, given);
  consumer.activeMs = call.nowMs;
}

const bytesOf = (call: Call, rows: number): number => reservedFor(rowBytes(call, 3, rows), rows);

/** Whether the largest possible reply fits, and the most memory that a long claim can need is reserved. */
function fitsBounds(
  call: Call,
  node: NodeParts,
  { countMax, repeatsMax, isOnlyIds, together }: Claim,
): boolean {
  const streamBytes = isOnlyIds ? 0 : sizeAt(call, 1) * repeatsMax;
  if (entriesBytesMax(streamBytes, countMax) > node.clientMemory.replyBytesMax) return false;
  return (
    countMax <= together || call.engine.allocator.claimBytes(call.domain, bytesOf(call, countMax))
  );
}

/** Looks at the entries, to check the reply's size and to reserve memory. False after an error reply. */
function* settle(call: Call, node: NodeParts, claim: Claim): Work<boolean> {
  const { isOnlyIds } = claim;
  const { engine } = call;
  let [replyBytes, addedBytes] = [0, 0];
  const ownBytes = pendingBytes(call.length(3));
  const walk = claim.walk();
  const seen = claim.repeatsMax > 1 ? new KeySet(engine.hash) : undefined;
  for (let hasMore = true; hasMore; yield) {
    const group = openGroup(call, 1, 2);
    invariant(group !== undefined, GONE);
    hasMore = walk(group, (id, pending, isThere) => {
      replyBytes +=
        isThere && !isOnlyIds ? writtenBytes(engine.collections.stream) : ENTRY_FRAMING_BYTES;
      const heldBytes = pending === undefined ? 0 : pendingBytes(pending.ownerBytes);
      if (isThere && ownBytes > heldBytes && seen?.add(id, 0, id.length) !== false)
        addedBytes += ownBytes - heldBytes;
    });
  }
  if (!fitsReply(call, node, replyBytes)) return false;
  // A small claim reserves its rows when it runs.
  if (claim.countMax <= claim.together) return true;
  return yield* reserveMemory(call, node, reservedFor(addedBytes + ownBytes, 1));
}
