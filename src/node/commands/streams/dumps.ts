/** `RESTORE` for streams. The payload is decoded twice, one listpack at a time: to check, then to store. */
import { findGroup, GroupEdit, type Stream } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeParts } from '../../node-parts.ts';
import {
  areAscending,
  FOOTER_BYTES,
  RdbReader,
  streamNodesOf,
  streamStateOf,
  type DumpedEntry,
  type DumpedGroup,
  type DumpSize,
  type StreamState,
} from '../../../base/rdb/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import { create, mayCreate, reservedFor, stored } from '../collections/access.ts';
import { BAD_FORMAT } from '../collections/restoring.ts';
import { longestIn, PAYLOAD, sizeCheckOf } from '../dump-limits.ts';
import type { Work } from '../../exec/work.ts';
import { sizeAt } from '../../exec/growth.ts';
import { evictInsteadOf, reserveMemory } from '../../exec/reservations.ts';
import { BLOCK_BYTES } from './access.ts';
import { pendingBytes } from './group-access.ts';
import { entriesUpTo, firstIdOf } from './read-counters.ts';

/** The usual size of an entry's id and field count in a block. */
const ENTRY_BYTES = 6;
/** Rows added between two yields. */
const ROWS_TOGETHER = 256;
/** The fields and values of one entry. */
const joined = new OutputBuffer(1024, 64 * 1024);

/** A listpack is held decompressed, as parts, and as an entry. */
const LISTPACK_COPIES = 3;
/** The size of the objects that a byte of the groups can decode to. */
const GROUPS_FACTOR = 16;

/** The working memory for decoding a stream. */
export function workingBytesOf({ allocatedBytes, stateBytes }: DumpSize): number {
  return allocatedBytes * LISTPACK_COPIES + stateBytes * GROUPS_FACTOR;
}

function readerOf({ bytes, starts, ends, valueBytesMax }: Call): RdbReader {
  const reader = new RdbReader();
  reader.begin(bytes, starts[PAYLOAD] + 1, ends[PAYLOAD] - FOOTER_BYTES, valueBytesMax);
  return reader;
}

/** Returns the stream's state and the size of its entries, or an error reply. */
function* validate(
  call: Call,
  node: NodeParts,
  size: DumpSize,
): Generator<undefined, [StreamState, number] | string> {
  const { stateAt } = size;
  const reader = readerOf(call);
  const malformed = (): string => (reader.isTooLong ? ERRORS.valueTooLong : BAD_FORMAT);
  const { position } = reader;
  reader.seek(stateAt);
  const state = yield* streamStateOf(reader, call.bytes[call.starts[PAYLOAD]]);
  if (state === undefined || !reader.isAtEnd) return malformed();
  reader.seek(position);
  const check = sizeCheckOf(call);
  let [count, bytes] = [0, 0];
  let lastId: Uint8Array | undefined;
  let refusal: string | undefined;
  const mayUnpack = (objectBytes: number): boolean => {
    refusal = node.workingMemory.refusalOf(objectBytes, workingBytesOf(size));
    return refusal === undefined;
  };
  for (const entries of streamNodesOf(reader, mayUnpack, true)) {
    if (entries === undefined) return refusal ?? malformed();
    if (!areAscending(entries, state.lastId, lastId)) return malformed();
    refusal = check?.(longestIn(entries));
    if (refusal !== undefined) return refusal;
    lastId = entries.at(-1)?.id ?? lastId;
    count += entries.length;
    for (const { content } of entries) for (const { length } of content) bytes += length + 1;
    bytes += entries.length * ENTRY_BYTES;
    yield;
  }
  return count === state.count && reader.position === stateAt ? [state, bytes] : malformed();
}

function addEntry(stream: Stream, { id, content }: DumpedEntry): void {
  const starts: number[] = [];
  const ends: number[] = [];
  for (const text of content) {
    starts.push(joined.length);
    joined.append(text);
    ends.push(joined.length);
  }
  stream.add(id, { bytes: joined.bytes, starts, ends }, 0, content.length);
  joined.clear();
}

/** Stores a dumped stream with a valid checksum at key 1, and replies. */
export function* restoreStream(
  call: Call,
  node: NodeParts,
  size: DumpSize,
  deadlineMs: number,
): Work {
  const validated = yield* validate(call, node, size);
  if (typeof validated === 'string') {
    call.fail(validated);
    return;
  }
  if (deadlineMs !== 0 && deadlineMs <= call.nowMs) {
    const old = call.find(1);
    if (old !== 0) call.remove(1, old);
    call.ok();
    return;
  }
  const [dumped, entriesBytes] = validated;
  if (!call.fitsLimits(1, 0)) return;
  const bytes = reservedFor(entriesBytes + bytesOf(dumped), call.count);
  const growthBytes = Math.max(reservedFor(0, call.count), bytes - sizeAt(call, 1));
  if (!(yield* reserveMemory(call, node, growthBytes, growthBytes)) || !mayCreate(call, node))
    return;
  evictInsteadOf(call, 1, bytes);
  const { atomic } = node;
  const stream = call.engine.collections.anotherStream();
  if (!create(call, node, 1, stream)) return;
  const filling = fill(stream, readerOf(call), dumped);
  while (filling.next().done !== true) {
    if (!atomic.isRunning) continue;
    const ref = stream.close();
    if (deadlineMs !== 0) call.engine.setDeadline(call.domain, ref, deadlineMs);
    call.replicateOnly(1, ref);
    yield;
    stream.edit(call.domain, call.find(1));
  }
  stored(call, 1, stream, deadlineMs);
  call.ok();
}

/** The stream is edited again after each yield. */
function* fill(stream: Stream, reader: RdbReader, dumped: StreamState): Work {
  for (const entries of streamNodesOf(reader, undefined, true)) {
    for (const entry of entries ?? []) addEntry(stream, entry);
    yield;
  }
  stream.lastId.set(dumped.lastId);
  stream.deletedIdMax.set(dumped.deletedIdMax);
  stream.added = dumped.added;
  stream.noteNumbers();
  for (const group of dumped.groups) {
    yield* restoreGroup(stream, group);
    yield;
  }
}

function* restoreGroup(stream: Stream, dumped: DumpedGroup): Work {
  const { name, lastId, consumers, pending } = dumped;
  const { entriesRead = entriesUpTo(stream, lastId, firstIdOf(stream)) } = dumped;
  GroupEdit.make(stream, name, lastId, entriesRead);
  yield* editRows(stream, name, consumers, (edit, { name: consumer, seenMs, activeMs }) => {
    edit.makeConsumer(consumer, seenMs).activeMs = activeMs;
  });
  yield* editRows(stream, name, pending, (edit, { id, consumer, deliveredMs, times }) => {
    const owner = edit.consumer(consumer);
    if (owner !== undefined) edit.give(owner, id, deliveredMs, times);
  });
}

function* editRows<Row>(
  stream: Stream,
  name: Uint8Array,
  rows: readonly Row[],
  add: (edit: GroupEdit, row: Row) => void,
): Work {
  for (let from = 0; from < rows.length; from += ROWS_TOGETHER) {
    const group = findGroup(stream, name);
    if (group === undefined) return;
    const edit = new GroupEdit(stream, group);
    for (const row of rows.slice(from, from + ROWS_TOGETHER)) add(edit, row);
    edit.save();
    yield;
  }
}

function bytesOf({ groups }: StreamState): number {
  let bytes = BLOCK_BYTES;
  for (const { pending, consumers } of groups) {
    for (const { consumer } of pending) bytes += pendingBytes(consumer.length);
    for (const { name } of consumers) bytes += pendingBytes(name.length);
  }
  return bytes;
}
