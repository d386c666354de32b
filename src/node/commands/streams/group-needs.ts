/** Follows consumer groups through a transaction, to estimate the pending entries that it adds. */
import { findGroup } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { UNKNOWN_BYTES } from '../../exec/growth.ts';
import type { KeySize } from '../../exec/key-sizes.ts';
import { discarded, openToMeasure } from '../../exec/scan-size.ts';
import { nameIn } from './group-access.ts';
import { batchOf, bytesOfRows } from './group-delivery.ts';
import { parseRead, type ReadOptions } from './read-options.ts';

type Move = (at: number, size: KeySize) => number;

/** Undefined if the command will fail. */
function optionsOf(call: Call): ReadOptions | undefined {
  const { out, failed } = call;
  const options = parseRead(Object.assign(call, { out: discarded }), true);
  Object.assign(call, { out, failed });
  return options;
}

/** Without the slack that a command reserves once. */
const addedBytesOf = (call: Call, options: ReadOptions, rows: number): number =>
  bytesOfRows(call, options, rows) - bytesOfRows(call, options, 0);

/** The most that `XREADGROUP` adds, whatever the data. */
export function deliveredBytesMax(call: Call): number {
  const options = optionsOf(call);
  if (options === undefined) return 0;
  const { count, first, end } = options;
  return Math.min(UNKNOWN_BYTES, addedBytesOf(call, options, (end - first) * (count + 1)));
}

/** The fewest entries that the group is past; undefined if it does not exist. */
function positionOf(call: Call, at: number, size: KeySize, group: Group): number | undefined {
  const known = size.positions?.get(group.text);
  if (known !== undefined) return known;
  // The value may be a copy, with any groups.
  if (!size.isOriginal) return 0;
  const { stream } = call.engine.collections;
  const found = openToMeasure(call, at, stream) ? findGroup(stream, group.name) : undefined;
  return found && stream.entriesBefore(found.lastId, true);
}

interface Group {
  readonly text: string;
  readonly name: Uint8Array;
}

const groupIn = (call: Call, at: number): Group => ({
  text: call.text(at),
  name: nameIn(call, at),
});

export function moveByRead(call: Call, inBatches: boolean): Move {
  const options = optionsOf(call);
  if (options === undefined) return () => 0;
  const { first, end, isAcknowledged } = options;
  const group = groupIn(call, options.group);
  const most = inBatches ? batchOf(options) : options.count;
  // The command reserves for each mention of a stream as if it were the only one.
  const before = new Map<KeySize, number | undefined>();
  return (at, size) => {
    const isPending = !isAcknowledged && call.is(at - first + end, '>');
    if (isPending && !before.has(size)) before.set(size, positionOf(call, at, size, group));
    const position = isPending ? before.get(size) : undefined;
    const rows = position === undefined ? 0 : Math.min(most, Math.max(0, size.count - position));
    if (position !== undefined) (size.positions ??= new Map()).set(group.text, position + rows);
    // The consumer may be new.
    return addedBytesOf(call, options, rows + 1);
  };
}

/** For `XGROUP CREATE` and `XGROUP SETID`, which may also fail and leave the group where it is. */
export function moveToId(call: Call): Move {
  const group = groupIn(call, 3);
  return (at, size) => {
    const position = call.is(4, '$') ? (positionOf(call, at, size, group) ?? size.count) : 0;
    (size.positions ??= new Map()).set(group.text, position);
    return 0;
  };
}
