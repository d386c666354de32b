/** `RESTORE` for streams. The payload is decoded twice, one listpack at a time: to check, then to store. */
import { findGroup, GroupEdit, type Stream } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeParts } from '../../node-parts.ts';
import {
  areAscending,
  FOOTER_BYTES,
  RdbReader,
  readStreamState,
  streamNodesOf,
  type DumpedEntry,
  type DumpedGroup,
  type DumpSize,
  type StreamState,
} from '../../../base/rdb/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import { create, reserveElements } from '../collections/access.ts';
import { BAD_FORMAT } from '../collections/restoring.ts';
import { longestIn, PAYLOAD, sizeCheckOf } from '../dump-limits.ts';
import { BLOCK_BYTES } from './access.ts';
import { entriesUpTo, firstIdOf } from './read-counters.ts';

/** Memory for a pending entry or a consumer, excluding its name. */
const ROW_BYTES = 64;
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
function validate(call: Call, node: NodeParts, size: DumpSize): [StreamState, number] | string {
  const { stateAt } = size;
  const reader = readerOf(call);
  const malformed = (): string => (reader.isTooLong ? ERRORS.valueTooLong : BAD_FORMAT);
  const { position } = reader;
  reader.seek(stateAt);
  const state = readStreamState(reader, call.bytes[call.starts[PAYLOAD]]);
  if (state === undefined || !reader.isAtEnd) return malformed();
  reader.seek(position);
  const check = sizeCheckOf(call, () => call.keep());
  let [count, bytes] = [0, 0];
  let lastId: Uint8Array | undefined;
  let refusal: string | undefined;
  const mayUnpack = (objectBytes: number): boolean => {
    refusal = node.longCommands.memory.refusalOf(workingBytesOf(size) + objectBytes);
    return refusal === undefined;
  };
  for (const entries of streamNodesOf(reader, mayUnpack)) {
    if (entries === undefined) return refusal ?? malformed();
    if (!areAscending(entries, state.lastId, lastId)) return malformed();
    refusal = check?.(longestIn(entries));
    if (refusal !== undefined) return refusal;
    lastId = entries.at(-1)?.id ?? lastId;
    count += entries.length;
    for (const { content } of entries) for (const { length } of content) bytes += length;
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

/** Stores a dumped stream with a valid checksum at key 1. Returns false after an error reply. */
export function restoreStream(
  call: Call,
  node: NodeParts,
  size: DumpSize,
  deadlineMs: number,
): boolean {
  const validated = validate(call, node, size);
  if (typeof validated === 'string') {
    call.fail(validated);
    return false;
  }
  if (deadlineMs !== 0 && deadlineMs <= call.nowMs) {
    const old = call.find(1);
    if (old !== 0) call.remove(1, old);
    return true;
  }
  const [dumped, entriesBytes] = validated;
  const { stream } = call.engine.collections;
  const bytes = entriesBytes + bytesOf(dumped);
  if (!reserveElements(call, 1, bytes) || !create(call, node, 1, stream)) return false;
  for (const entries of streamNodesOf(readerOf(call))) {
    for (const entry of entries ?? []) addEntry(stream, entry);
  }
  stream.lastId.set(dumped.lastId);
  stream.deletedIdMax.set(dumped.deletedIdMax);
  stream.added = dumped.added;
  stream.noteNumbers();
  for (const group of dumped.groups) restoreGroup(stream, group);
  const ref = stream.close();
  if (deadlineMs !== 0) call.engine.setDeadline(call.domain, ref, deadlineMs);
  call.changed(1, ref);
  return true;
}

function restoreGroup(stream: Stream, dumped: DumpedGroup): void {
  const { name, lastId, consumers, pending } = dumped;
  const { entriesRead = entriesUpTo(stream, lastId, firstIdOf(stream)) } = dumped;
  GroupEdit.make(stream, name, lastId, entriesRead);
  const group = findGroup(stream, name);
  if (group === undefined) return;
  const edit = new GroupEdit(stream, group);
  for (const { name: consumer, seenMs, activeMs } of consumers) {
    edit.makeConsumer(consumer, seenMs).activeMs = activeMs;
  }
  for (const { id, consumer, deliveredMs, times } of pending) {
    const owner = edit.consumer(consumer);
    if (owner !== undefined) edit.give(owner, id, deliveredMs, times);
  }
  edit.save();
}

function bytesOf({ groups }: StreamState): number {
  let bytes = BLOCK_BYTES;
  for (const { pending, consumers } of groups) {
    for (const { consumer } of pending) bytes += consumer.length + ROW_BYTES;
    for (const { name } of consumers) bytes += name.length + ROW_BYTES;
  }
  return bytes;
}
