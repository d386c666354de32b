/** Opens and edits the consumer groups of streams. */
import { findGroup, GroupEdit, type Consumer, type Group } from '../../../engine/index.ts';
import { copyBytes } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { editExisting, reserveElements, open } from '../collections/access.ts';

/** Memory for a pending entry or a consumer, excluding its name. */
const ROW_BYTES = 68;

/** The size of a pending entry, whose two rows each have the consumer's name. A consumer takes less. */
export const pendingBytes = (nameLength: number): number => ROW_BYTES + 2 * nameLength;

/** Copying a name up to this length costs less than a view of it. */
const COPIED_NAME_BYTES_MAX = 64;

/** An argument, valid for the current step. */
export function nameIn(call: Call, index: number): Uint8Array {
  if (call.length(index) > COPIED_NAME_BYTES_MAX)
    return call.bytes.subarray(call.starts[index], call.ends[index]);
  const name = new Uint8Array(call.length(index));
  copyBytes(call.bytes, call.starts[index], name, 0, name.length);
  return name;
}

/** Opens a stream's group for reading. Undefined if the key or the group is missing. */
export function openGroup(call: Call, key: number, group: number): Group | undefined {
  const { stream } = call.engine.collections;
  return open(call, key, stream) ? findGroup(stream, nameIn(call, group)) : undefined;
}

/** The size of a consumer and `rows` pending entries. */
export function rowBytes(call: Call, consumer: number, rows: number): number {
  return (rows + 1) * pendingBytes(call.length(consumer));
}

/** Reserves memory for a consumer and `rows` pending entries. False after an error reply. */
export function reserveRows(call: Call, key: number, consumer: number, rows: number): boolean {
  return reserveElements(call, key, rowBytes(call, consumer, rows));
}

/** Starts an edit of a group, which `finishGroup` ends. Undefined if it does not exist. */
export function editGroup(call: Call, key: number, group: number): GroupEdit | undefined {
  const { stream } = call.engine.collections;
  if (!editExisting(call, key, stream)) return undefined;
  const found = findGroup(stream, nameIn(call, group));
  if (found !== undefined) return new GroupEdit(stream, found);
  stream.close();
  return undefined;
}

/** Saves the group and ends the edit. The change is replicated, but no client is notified. */
export function finishGroup(call: Call, key: number, edit: GroupEdit): void {
  edit.save();
  call.replicateOnly(key, call.engine.collections.stream.close());
}

/** Finds or creates the consumer, and updates its seen time. */
export function consumerOf(call: Call, key: number, edit: GroupEdit, name: Uint8Array): Consumer {
  let consumer = edit.consumer(name);
  if (consumer === undefined) {
    consumer = edit.makeConsumer(name, call.nowMs);
    call.emitEvent(key, 'xgroup-createconsumer');
  }
  consumer.seenMs = call.nowMs;
  return consumer;
}

export function failNoGroup(call: Call, key: number, group: number, more = ''): void {
  const names = `'${call.quoted(key)}' or consumer group '${call.quoted(group)}'`;
  call.fail(`NOGROUP No such key ${names}${more}`);
}
