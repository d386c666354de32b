/** `XRANGE` and `XREVRANGE`: entries of a stream from one id to another. */
import { compareIds, newId, type Stream } from '../../../engine/index.ts';
import { writeArrayHeader, writeNullArray } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { openToMeasure } from '../../exec/scan-size.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { open } from '../collections/access.ts';
import type { Ranks } from '../collections/ranks.ts';
import type { Rest } from '../../exec/work.ts';
import { ofStream } from './entries.ts';
import { boundIn } from './ids.ts';
import { replyRange, type ReplyForm } from '../collections/walks.ts';
import { writeEntry } from './replies.ts';

const LOWEST = newId();

/** `COUNT` among the arguments from 4 on; NaN after an error reply. */
function countIn(call: Call): number {
  let count = Infinity;
  for (let at = 4; at < call.count; at += 2) {
    if (!call.is(at, 'count') || at + 1 === call.count) {
      call.fail(ERRORS.syntax);
      return NaN;
    }
    count = Math.max(0, call.integer(at + 1));
    if (Number.isNaN(count)) return NaN;
  }
  return count;
}

const ENTRIES: ReplyForm<Stream> = { head: writeArrayHeader, write: writeEntry };

function ranksOf(stream: Stream, least: Uint8Array, most: Uint8Array): Ranks {
  const first = compareIds(least, 0, LOWEST, 0) === 0 ? 0 : stream.entriesBefore(least);
  const isToEnd = compareIds(most, 0, stream.lastId, 0) >= 0;
  return { first, end: isToEnd ? stream.count : stream.entriesBefore(most, true) };
}

function sizeOfRange(call: Call, isReverse: boolean): number {
  const least = boundIn(call, isReverse ? 3 : 2, 'start');
  const most = least && boundIn(call, isReverse ? 2 : 3, 'end');
  const { stream } = call.engine.collections;
  if (least === undefined || most === undefined || !openToMeasure(call, 1, stream)) return 0;
  const { first, end } = ranksOf(stream, least, most);
  return Math.min(countIn(call), end - first);
}

function range(call: Call, node: NodeParts, isReverse: boolean): Rest {
  const least = boundIn(call, isReverse ? 3 : 2, 'start');
  const most = least && boundIn(call, isReverse ? 2 : 3, 'end');
  if (least === undefined || most === undefined) return;
  const countMax = countIn(call);
  if (Number.isNaN(countMax)) return;
  const { stream } = call.engine.collections;
  if (!open(call, 1, stream)) {
    writeArrayHeader(call.out, 0);
    return;
  }
  if (countMax === 0) {
    writeNullArray(call.out, call.version);
    return;
  }
  const { first, end } = ranksOf(stream, least, most);
  const count = Math.min(countMax, Math.max(0, end - first));
  if (isReverse) return replyRange(call, node, stream, end - 1, count, -1, ENTRIES);
  return replyRange(call, node, stream, first, count, 1, ENTRIES);
}

function ranging(name: string, isReverse: boolean, syntax: string): NodeCommand {
  const order = isReverse ? ', the newest first' : '';
  return ofStream({
    name,
    arity: -4,
    flags: ['readonly'],
    access: 'RO access',
    summary: `Returns the entries of a stream from one id to another${order}.`,
    since: '5.0.0',
    complexity: 'O(log(N)+M) with N entries in the stream and M returned',
    syntax,
    mayBeSlow: true,
    // Proxies up to 0.2.0 resolve the `$` of `XREAD` with it.
    isSentByProxy: isReverse,
    scans: (call) => sizeOfRange(call, isReverse),
    run: (call, node) => range(call, node, isReverse),
  });
}

export const STREAM_RANGE_COMMANDS: readonly NodeCommand[] = [
  ranging('xrange', false, 'key start end [COUNT count]'),
  ranging('xrevrange', true, 'key end start [COUNT count]'),
];
