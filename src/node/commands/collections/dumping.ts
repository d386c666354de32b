/** `DUMP` of a collection. */
import {
  nextFieldMs,
  SortedSet,
  TYPE,
  type Collection,
  ExpiringFields,
  type Stream,
} from '../../../engine/index.ts';
import { writeBulkHeader } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import type { NodeParts } from '../../node-parts.ts';
import { DumpWriter, type CollectionName } from '../../../base/rdb/index.ts';
import { writeStreamDump } from '../streams/dump-writing.ts';
import { replyInSteps } from '../../exec/reading.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { eachOf } from './walks.ts';

const LINE_END = Buffer.from('\r\n');

/** Replies with a record's collection in the format of Redis. */
export function replyDump(call: Call, node: NodeParts, ref: number): Rest {
  const { arena, collections } = call.engine;
  const type = collections.typeOf(ref);
  const collection = collections.of(type);
  const stream = type === TYPE.stream ? collections.stream : undefined;
  collection.open(ref);
  const earliestMs = type === TYPE.hash ? nextFieldMs(arena, ref) : Infinity;
  return replyInSteps(call, node, {
    collections: [collection],
    write: (to) => writeDump(to, collection, stream, earliestMs),
  });
}

function* writeDump(
  { head, out }: LongReply,
  collection: Collection,
  stream: Stream | undefined,
  earliestMs: number,
): Work {
  const writer = new DumpWriter(stream ? 'stream' : dumpedType(collection, earliestMs), out);
  if (earliestMs !== Infinity) writer.time(earliestMs);
  if (stream === undefined) writer.length(collection.count);
  const walk = stream
    ? writeStreamDump(writer, stream)
    : eachOf(collection, () => writeElement(writer, collection, earliestMs));
  while (walk.next().done !== true) {
    writer.pause();
    yield;
    writer.resume();
  }
  writer.finish();
  writeBulkHeader(head, writer.bytes);
  out.append(LINE_END);
}

function dumpedType(collection: Collection, earliestMs: number): CollectionName {
  if (collection instanceof SortedSet) return 'sorted set';
  if (collection.type === TYPE.list) return 'list';
  if (collection.type === TYPE.set) return 'set';
  return earliestMs === Infinity ? 'hash' : 'timed hash';
}

/**
 * Writes the current element.
 *
 * @param earliestMs the earliest expiry time of a hash's fields; Infinity if none has one
 */
function writeElement(writer: DumpWriter, collection: Collection, earliestMs: number): void {
  const { octets, nameStart, nameLength } = collection;
  if (collection instanceof ExpiringFields && earliestMs !== Infinity) {
    const { deadlineMs } = collection;
    writer.length(deadlineMs === 0 ? 0 : deadlineMs - earliestMs + 1);
  }
  writer.string(octets, nameStart, nameStart + nameLength);
  if (collection instanceof SortedSet) writer.double(collection.score);
  if (!(collection instanceof ExpiringFields)) return;
  const { valueStart, valueLength } = collection;
  writer.string(octets, valueStart, valueStart + valueLength);
}
