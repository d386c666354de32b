/** `XACK` and `XPENDING`: entries that were delivered but not acknowledged. */
import {
  compareIds,
  consumersOf,
  findConsumer,
  findGroup,
  GroupEdit,
  ownedFrom,
  ownerBytesMax,
  seekPendingEnd,
  walkPending,
  type Group,
  type Stream,
} from '../../../engine/index.ts';
import {
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeInteger,
  writeNull,
  writeNullArray,
} from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { overItems, replyTotal, type Items } from '../../exec/items.ts';
import { STEP_BYTES, STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import { ofStream } from './entries.ts';
import { failNoGroup, finishGroup, nameIn, openGroup } from './group-access.ts';
import { boundIn, idsIn, writeId } from './ids.ts';
import { haveSameBytes, type OutputBuffer } from '../../../base/runtime/index.ts';

/** If a consumer has at most this share of the pending entries, its own are looked up directly. */
const OWN_SHARE_MIN = 1 / 64;
const LOOKED_UP_TOGETHER = 16;

const IDS: Items = { first: 3, width: 1 };
/** So many names of any length cost about as much as a few copies of one. */
const ACKNOWLEDGED_UNMEASURED = 8;

/** Each acknowledgement copies the name of the entry's owner. */
function parseIds(call: Call): Items {
  const { arena, collections } = call.engine;
  const { stream } = collections;
  const ref = call.count - IDS.first > ACKNOWLEDGED_UNMEASURED ? call.find(1) : 0;
  if (ref === 0 || arena.recordBytes(ref) <= STEP_BYTES) return IDS;
  if (!collections.isOfType(ref, stream.type)) return IDS;
  stream.open(ref);
  const group = findGroup(stream, nameIn(call, 2));
  if (group === undefined) return IDS;
  const together = Math.ceil(STEP_BYTES / ownerBytesMax(stream, group));
  return together < STEP_ITEMS ? { ...IDS, together } : IDS;
}

const xack = overItems({
  parse: parseIds,
  // The ids are not checked if the group is missing, and `run` checks those of a single step.
  check: (call, from, to, _items, isOneStep) =>
    isOneStep || openGroup(call, 1, 2) === undefined || idsIn(call, from, to) !== undefined,
  run(call, _node: NodeParts, from, to) {
    const group = openGroup(call, 1, 2);
    const ids = group && idsIn(call, from, to);
    if (group === undefined || ids === undefined) return 0;
    const { stream } = call.engine.collections;
    stream.editOpen(call.domain);
    const edit = new GroupEdit(stream, group);
    const acknowledged = edit.release(ids, to - from);
    if (acknowledged > 0) finishGroup(call, 1, edit);
    else stream.close();
    return acknowledged;
  },
  reply: replyTotal,
});

/** Which entries `XPENDING` is to list. */
interface Listed {
  readonly least: Uint8Array;
  readonly most: Uint8Array;
  readonly count: number;
  readonly idleMs: number;
  /** The index of the consumer argument; undefined for all consumers. */
  readonly consumer: number | undefined;
}

/** Undefined after an error reply. */
function parseListed(call: Call): Listed | undefined {
  const hasIdle = call.count >= 6 && call.is(3, 'idle');
  if (call.count < 6 || call.count > 9) {
    call.fail(ERRORS.syntax);
    return undefined;
  }
  const idleMs = hasIdle ? call.integer(4) : 0;
  if (Number.isNaN(idleMs)) return undefined;
  if (hasIdle && call.count < 8) {
    call.fail(ERRORS.syntax);
    return undefined;
  }
  const at = hasIdle ? 5 : 3;
  const count = call.integer(at + 2);
  const least = Number.isNaN(count) ? undefined : boundIn(call, at, 'start');
  const most = least && boundIn(call, at + 1, 'end');
  if (least === undefined || most === undefined) return undefined;
  const consumer = at + 3 < call.count ? at + 3 : undefined;
  return { least, most, count: Math.max(0, count), idleMs, consumer };
}

function xpending(call: Call, node: NodeParts): Rest {
  const listed = call.count === 3 ? undefined : parseListed(call);
  if (listed === undefined && call.count !== 3) return;
  const group = openGroup(call, 1, 2);
  if (group === undefined) failNoGroup(call, 1, 2);
  else if (listed === undefined) return replySummary(call, node, group);
  else return replyListed(call, node, group, listed);
}

function replySummary(call: Call, node: NodeParts, group: Group): Rest {
  const { out, version } = call;
  const { stream } = call.engine.collections;
  if (group.pending > 0) {
    const write = (reply: LongReply): Work => writeSummary(reply, stream, group);
    return replyInSteps(call, node, { collections: [stream], write });
  }
  writeArrayHeader(out, 4);
  writeInteger(out, 0);
  writeNull(out, version);
  writeNull(out, version);
  writeNullArray(out, version);
}

function* writeSummary({ head, out }: LongReply, stream: Stream, group: Group): Work {
  writeArrayHeader(head, 4);
  writeInteger(head, group.pending);
  for (const isLast of [false, true]) {
    const start = seekPendingEnd(stream, group, isLast);
    writeId(head, stream.rows.octets, start);
  }
  let [seen, owners] = [0, 0];
  for (const { name, pending } of consumersOf(stream, group)) {
    if (++seen % STEP_ITEMS === 0) yield;
    if (pending === 0) continue;
    owners++;
    writeArrayHeader(out, 2);
    writeBulk(out, name);
    writeBulkText(out, `${pending}`);
  }
  writeArrayHeader(head, owners);
}

function replyListed(call: Call, node: NodeParts, group: Group, listed: Listed): Rest {
  const { nowMs } = call;
  const { stream } = call.engine.collections;
  // The reply may outlast the request's buffer.
  const consumer =
    listed.consumer === undefined ? undefined : new Uint8Array(nameIn(call, listed.consumer));
  return replyInSteps(call, node, {
    collections: [stream],
    write: (reply) =>
      withHeader(reply, writeListed(reply.out, stream, group, listed, consumer, nowMs)),
  });
}

function* withHeader({ head }: LongReply, entries: Work<number>): Work {
  writeArrayHeader(head, yield* entries);
}

/** Writes the entries that are asked for, and returns their number. */
function* writeListed(
  out: OutputBuffer,
  stream: Stream,
  group: Group,
  { least, most, idleMs, count: countMax }: Listed,
  consumer: Uint8Array | undefined,
  nowMs: number,
): Generator<undefined, number> {
  if (countMax === 0) return 0;
  const untilMs = idleMs > 0 ? nowMs - idleMs : Infinity;
  const owned = consumer && (findConsumer(stream, group, consumer)?.pending ?? 0);
  let count = 0;
  if (consumer !== undefined && owned !== undefined && owned <= group.pending * OWN_SHARE_MIN) {
    let examined = 0;
    for (const { id, deliveredMs, times } of ownedFrom(stream, group, consumer, least)) {
      if (compareIds(id, 0, most, 0) > 0) break;
      if (deliveredMs <= untilMs) {
        writeArrayHeader(out, 4);
        writeId(out, id);
        writeBulk(out, consumer);
        writeDelivery(out, nowMs - deliveredMs, times);
        if (++count === countMax) break;
      }
      if (++examined % LOOKED_UP_TOGETHER === 0) yield;
    }
    return count;
  }
  yield* walkPending(stream, group, least, (view) => {
    const { octets, idStart, deliveredMs, consumerStart, consumerEnd } = view;
    if (compareIds(octets, idStart, most, 0) > 0) return false;
    if (deliveredMs > untilMs) return true;
    const length = consumerEnd - consumerStart;
    const isOwn =
      consumer === undefined ||
      (consumer.length === length && haveSameBytes(consumer, 0, octets, consumerStart, length));
    if (!isOwn) return true;
    writeArrayHeader(out, 4);
    writeId(out, octets, idStart);
    writeBulk(out, octets, consumerStart, consumerEnd);
    writeDelivery(out, nowMs - deliveredMs, view.times);
    return ++count < countMax;
  });
  return count;
}

function writeDelivery(out: OutputBuffer, idleMs: number, times: number): void {
  writeInteger(out, Math.max(0, idleMs));
  writeInteger(out, times);
}

export const PENDING_COMMANDS: readonly NodeCommand[] = [
  ofStream({
    name: 'xack',
    arity: -4,
    flags: ['write', 'fast'],
    access: 'RW update',
    summary: 'Acknowledges entries; returns how many were pending.',
    since: '5.0.0',
    complexity: 'O(log(N)) with N entries that are pending, for each id',
    syntax: 'key group id [id ...]',
    run: xack,
  }),
  ofStream({
    name: 'xpending',
    arity: -3,
    flags: ['readonly'],
    access: 'RO access',
    tips: ['nondeterministic_output'],
    summary: 'Returns the pending (unacknowledged) entries of a consumer group.',
    since: '5.0.0',
    complexity: 'O(log(N)+M) with N pending entries and M examined',
    syntax: 'key group [[IDLE min-idle-time] start end count [consumer]]',
    mayBeSlow: true,
    run: xpending,
  }),
];
