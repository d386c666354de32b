/**
 * Dumps an empty stream that has only consumer groups. A large stream is copied by restoring this
 * and then adding its entries, because commands cannot recreate a pending entry whose message was
 * deleted.
 */
import { viewOf } from '../runtime/index.ts';
import { DumpWriter } from './dump-format.ts';
import { NUMBER_AT, type DumpedGroup, type StreamState } from './stream-format.ts';

/** Listpacks, entries, and three ids of two numbers each. */
const ZEROS = 8;
const UNKNOWN = -1;

export function dumpGroups({ added, groups }: StreamState): Buffer {
  const writer = new DumpWriter('stream');
  for (let at = 0; at < ZEROS; at++) writer.length(0);
  // No group may have read more than this.
  writer.length(added);
  writer.length(groups.length);
  for (const group of groups) writeGroup(writer, group);
  return writer.end();
}

function writeGroup(writer: DumpWriter, group: DumpedGroup): void {
  const { name, lastId, entriesRead = UNKNOWN, consumers } = group;
  const pending = group.pending.toSorted((one, other) => Buffer.compare(one.id, other.id));
  writer.string(name, 0, name.length);
  writer.bigLength(viewOf(lastId).getBigUint64(0));
  writer.bigLength(viewOf(lastId).getBigUint64(NUMBER_AT));
  writer.bigLength(BigInt.asUintN(64, BigInt(entriesRead)));
  writer.length(pending.length);
  for (const { id, deliveredMs, times } of pending) {
    writer.raw(id);
    writer.time(deliveredMs);
    writer.length(times);
  }
  const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
  const byConsumer = Map.groupBy(pending, ({ consumer }) => textOf(consumer));
  writer.length(consumers.length);
  for (const consumer of consumers) {
    const owned = byConsumer.get(textOf(consumer.name)) ?? [];
    writer.string(consumer.name, 0, consumer.name.length);
    writer.time(consumer.seenMs);
    writer.length(owned.length);
    for (const { id } of owned) writer.raw(id);
  }
}
