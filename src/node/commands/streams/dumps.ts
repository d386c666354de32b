/** `RESTORE` for streams. */
import { findGroup, GroupEdit, type Stream } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import type { NodeParts } from '../../node-parts.ts';
import type { DumpedGroup, DumpedStream } from '../../../base/rdb/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import { create, reserveElements } from '../collections/access.ts';
import { BLOCK_BYTES } from './access.ts';
import { entriesUpTo, firstIdOf } from './read-counters.ts';

/** Memory for a pending entry or a consumer, excluding its name. */
const ROW_BYTES = 64;
/** The fields and values of one entry. */
const joined = new OutputBuffer(1024, 64 * 1024);

/** Stores a dumped stream at key 1. Returns false after an error reply. */
export function restoreStream(
  call: Call,
  node: NodeParts,
  dumped: DumpedStream,
  deadlineMs: number,
): boolean {
  const { stream } = call.engine.collections;
  if (!reserveElements(call, 1, bytesOf(dumped)) || !create(call, node, 1, stream)) return false;
  for (const { id, content } of dumped.entries) {
    joined.length = 0;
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

function bytesOf({ entries, groups }: DumpedStream): number {
  let bytes = BLOCK_BYTES;
  for (const { content } of entries) for (const { length } of content) bytes += length;
  for (const { pending, consumers } of groups) {
    for (const { consumer } of pending) bytes += consumer.length + ROW_BYTES;
    for (const { name } of consumers) bytes += name.length + ROW_BYTES;
  }
  return bytes;
}
