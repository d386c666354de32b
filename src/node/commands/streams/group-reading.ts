/**
 * `XREADGROUP`: delivers each entry to one consumer of a group.
 */
import { writeNullArray } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { reserveMemory } from '../../exec/reservations.ts';
import { andThen, atOnce, begun, STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { nextMarked, type Marks } from '../../notifications/index.ts';
import { replaceHeader } from '../collections/replies.ts';
import { fitsReply } from '../collections/reply-sizes.ts';
import { failNoGroup, openGroup, reserveRows } from './group-access.ts';
import {
  batchOf,
  bytesOfRows,
  HISTORY,
  readOne,
  replyBytesOf,
  storedRows,
  type Wanted,
} from './group-delivery.ts';
import { deliveredBytesMax, moveByRead } from './group-needs.ts';
import { idIn } from './ids.ts';
import { BLOCK_TIMEOUT, parseRead, type ReadOptions } from './read-options.ts';
import { writeStreamsHeader } from './reading.ts';
import { entriesBytesMax } from './replies.ts';

const NO_LAST =
  'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of ' +
  'this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would ' +
  'just return an empty result set.';

const IN_READING = ' in XREADGROUP with GROUP option';

const STREAMS_TOGETHER = 32;

interface Attempt {
  /** Whether an earlier attempt has found nothing. This one then changes nothing unless it replies. */
  readonly isWaiting?: boolean;

  readonly marks?: Marks;
}

/** Resolves the request for one stream into what `Wanted` holds. Undefined after an error reply. */
function entriesAt(
  call: Call,
  options: ReadOptions,
  key: number,
  wanted: Wanted,
): number | undefined {
  const { first, end, group, count } = options;
  const { stream } = call.engine.collections;
  const found = openGroup(call, key, group);
  const at = key - first + end;
  if (found === undefined) {
    failNoGroup(call, key, group, IN_READING);
    return undefined;
  }
  if (call.is(at, '$')) return call.fail(NO_LAST);
  if (!call.is(at, '>')) return idIn(call, at) && HISTORY;
  const before = stream.entriesBefore(found.lastId, true);
  if (key === first) wanted.firstRank = before;
  return Math.min(count, stream.count - before);
}

/** Replies with entries or an error. Returns false if there is nothing to reply with. */
function* read(call: Call, node: NodeParts, options: ReadOptions, attempt: Attempt): Work<boolean> {
  const { isWaiting = false, marks } = attempt;
  const { first, end, consumer } = options;
  const wanted: Wanted = { keys: [], entries: [], firstRank: undefined };
  const { keys } = wanted;
  const batch = batchOf(options);
  let [found, rows, bytesMax] = [0, 0, 0];
  let exceedsBatch = false;
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    const entries = entriesAt(call, options, key, wanted);
    if (entries === undefined) return true;
    if (entries !== 0) found++;
    const countMax = entries === HISTORY ? options.count : entries;
    exceedsBatch ||= countMax > batch;
    rows += rowsOf(entries);
    if (countMax > 0)
      bytesMax += entriesBytesMax(call.engine.arena.recordBytes(call.find(key)), countMax);
    wanted.entries.push(entries);
    if (keys.push(key) % STREAMS_TOGETHER === 0) yield;
  }
  if (found === 0 && isWaiting) return false;
  const { replyBytesMax } = node.clientMemory;
  const mayNotFit = exceedsBatch || bytesMax > replyBytesMax;
  const replyBytes = mayNotFit ? yield* replyBytesOf(call, options, wanted, replyBytesMax) : 0;
  const bytes = bytesOfRows(call, options, rows);
  const fitsAll = (): boolean =>
    !node.atomic.memory.deliversBatches &&
    // A client that is disconnected for its reply loses the entries.
    replyBytes + call.out.length <= node.clientMemory.replyBytesLeft &&
    (node.atomic.claim.covers(call.domain.account, bytes) ||
      call.engine.hasMemoryFor(call.domain, bytes));
  if (exceedsBatch && !fitsAll())
    return yield* read(call, node, { ...options, count: batch }, attempt);
  if (!fitsReply(call, node, replyBytes)) return true;
  const isOneStep = keys.length === 1 && rows <= STEP_ITEMS;
  if (isOneStep && !reserveRows(call, first, consumer, storedRows(options, rows) - 1)) return true;
  if (!isOneStep) {
    node.atomic.join();
    yield;
    if (!(yield* reserveMemory(call, node, bytes))) return true;
  }
  const { out, version } = call;
  // Growing the buffer would copy the entries again.
  out.reserve(replyBytes);
  const headerStart = out.length;
  if (found > 0) writeStreamsHeader(out, version, found);
  const headerEnd = out.length;
  let written = 0;
  for (const [done, entries] of wanted.entries.entries()) {
    const rank = done === 0 ? wanted.firstRank : undefined;
    const share = { entries, rank, mayEvict: !isOneStep };
    if (yield* readOne(call, node, options, keys[done], share)) written++;
    if (!isOneStep && (entries !== 0 || done % STREAMS_TOGETHER === 0)) yield;
  }
  if (written < found)
    replaceHeader(out, headerStart, headerEnd, () => writeStreamsHeader(out, version, written));
  return found > 0;
}

/** The new pending entries, and the consumer. */
const rowsOf = (entries: number): number => Math.max(0, entries) + 1;

function xreadgroup(call: Call, node: NodeParts): Rest {
  const options = parseRead(call, true);
  if (options === undefined) return;
  const mayBlock = options.blockMs !== undefined && !node.atomic.isRunning;
  return begun(readOrWait(call, node, options, mayBlock));
}

function* readOrWait(call: Call, node: NodeParts, options: ReadOptions, mayBlock: boolean): Work {
  const { version } = call;
  const { blockMs = 0, first, end } = options;
  if (yield* read(call, node, options, {})) return;
  if (!mayBlock) return writeNullArray(call.out, version);
  const batch = { ...options, count: batchOf(options) };
  yield* andThen(
    node.waiting.wait(call, {
      ...{ first, end, timeoutMs: blockMs },
      take: (its, marks) => atOnce(read(its, node, batch, { isWaiting: true, marks })),
      giveUp: (out) => writeNullArray(out, version),
      // Deleting the stream deletes the group, which must unblock the client.
      wakesOnRemoval: true,
    }),
  );
}

export const GROUP_READ_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'xreadgroup',
    arity: -7,
    flags: ['write', 'blocking', 'movablekeys'],
    keys: [{ first: 5, last: 5, step: 1, behind: 'streams', access: 'RO access' }],
    group: 'stream',
    summary: 'Reads stream entries as a member of a consumer group, optionally blocking.',
    since: '5.0.0',
    complexity: 'O(log(N)+M) with N entries in a stream and M returned, for each',
    syntax:
      'GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] ' +
      'id [id ...]',
    mayBeSlow: true,
    proxy: 'blocking',
    timeout: BLOCK_TIMEOUT,
    extraBytesOf: deliveredBytesMax,
    movesGroup: moveByRead,
    reservesExtra: true,
    run: xreadgroup,
  },
];
