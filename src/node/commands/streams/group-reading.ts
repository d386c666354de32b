/**
 * `XREADGROUP`: delivers each entry to one consumer of a group.
 */
import {
  ID_BYTES,
  increment,
  newId,
  ownedFrom,
  type Consumer,
  type Group,
  type GroupEdit,
  type Pending,
} from '../../../engine/index.ts';
import { writeArrayHeader, writeNullArray } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { nextMarked, type Marks } from '../../notifications/index.ts';
import { reservedFor } from '../collections/access.ts';
import { evictFor, reserveMemory } from '../../exec/reservations.ts';
import { invariant } from '../../../base/runtime/index.ts';
import { andThen, atOnce, type Rest, type Work } from '../../exec/work.ts';
import {
  consumerOf,
  editGroup,
  failNoGroup,
  finishGroup,
  reserveRows,
  rowBytes,
  nameIn,
  openGroup,
} from './group-access.ts';
import { idIn, idBuffer, writeId } from './ids.ts';
import { advanceGroup } from './read-counters.ts';
import { BLOCK_TIMEOUT, parseRead, type ReadOptions } from './read-options.ts';
import { writeStreamName, writeStreamsHeader } from './reading.ts';
import { entryBytes, writeEntry } from './replies.ts';
import { fitsReply } from '../collections/reply-sizes.ts';

const NO_LAST =
  'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of ' +
  'this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would ' +
  'just return an empty result set.';

/** Entries delivered per stream and call, whatever COUNT, so that other clients do not stall. */
const DELIVERED_MAX = 1000;

/** The limit for all streams of a call together. Each may still deliver one entry. */
const DELIVERED_TOTAL_MAX = 10_000;
const IN_READING = ' in XREADGROUP with GROUP option';

const STREAMS_TOGETHER = 32;

interface Attempt {
  /** Whether an earlier attempt has found nothing. This one then changes nothing unless it replies. */
  readonly isWaiting?: boolean;

  readonly marks?: Marks;
}

/** In place of a number of new entries: the consumer's pending entries after an id. */
const HISTORY = -1;

/**
 * The streams of a request, with the number of new entries that each delivers, or `HISTORY`. An object
 * for each of very many streams would lengthen garbage collections.
 */
interface Wanted {
  readonly keys: number[];
  readonly entries: number[];
  /** The rank of the first stream's first new entry. */
  firstRank: number | undefined;
}

const idAfter = (call: Call, { first, end }: ReadOptions, key: number): Uint8Array | undefined =>
  idIn(call, key - first + end);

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
  return Math.min(count, stream.count - before, DELIVERED_MAX);
}

/** Replies with entries or an error. Returns false if there is nothing to reply with. */
function* read(
  call: Call,
  node: NodeParts,
  options: ReadOptions,
  { isWaiting = false, marks }: Attempt,
): Generator<undefined, boolean> {
  const { first, end, consumer } = options;
  const wanted: Wanted = { keys: [], entries: [], firstRank: undefined };
  const { keys } = wanted;
  let [found, rows, bytesMax] = [0, 0, 0];
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    const entries = entriesAt(call, options, key, wanted);
    if (entries === undefined) return true;
    if (entries !== 0) found++;
    rows += rowsOf(entries);
    bytesMax += call.engine.arena.recordBytes(call.find(key));
    wanted.entries.push(entries);
    if (keys.push(key) % STREAMS_TOGETHER === 0) yield;
  }
  if (found === 0 && isWaiting) return false;
  const mayNotFit = bytesMax > node.clientMemory.replyBytesMax;
  if (mayNotFit && !(yield* fitsWanted(call, node, options, wanted))) return true;
  if (keys.length === 1) {
    if (!reserveRows(call, first, consumer, rows)) return true;
  } else {
    if (!(yield* reserveMemory(call, reservedFor(rowBytes(call, consumer, rows), rows))))
      return true;
    node.atomic.join();
  }
  if (found > 0) writeStreamsHeader(call.out, call.version, found);
  for (const [done, entries] of wanted.entries.entries()) {
    if (keys.length > 1)
      evictFor(call, reservedFor(rowBytes(call, consumer, rowsOf(entries)), rowsOf(entries)));
    readOne(call, options, keys[done], entries, done === 0 ? wanted.firstRank : undefined);
    if (entries !== 0 || done % STREAMS_TOGETHER === 0) yield;
  }
  return found > 0;
}

/** The new pending entries, and the consumer. */
const rowsOf = (entries: number): number => Math.max(0, entries) + 1;

function readOne(
  call: Call,
  options: ReadOptions,
  key: number,
  entries: number,
  rank?: number,
): void {
  const edit = editGroup(call, key, options.group);
  invariant(edit !== undefined, 'a stream was evicted while it was being read');
  const consumer = consumerOf(call, key, edit, nameIn(call, options.consumer));
  const after = entries === HISTORY ? idAfter(call, options, key) : undefined;
  if (entries !== 0)
    writeStreamName(call.out, call.version, call.bytes, call.starts[key], call.ends[key]);
  if (after !== undefined) replyHistory(call, edit, consumer, after, options.count);
  else if (entries !== 0) deliverNew(call, edit, consumer, options, rank);
  finishGroup(call, key, edit);
}

/** @param known the first entry's rank; unknown for later keys, which may repeat a stream */
function deliverNew(
  call: Call,
  edit: GroupEdit,
  consumer: Consumer,
  { count, isAcknowledged }: ReadOptions,
  known: number | undefined,
): void {
  const { stream } = call.engine.collections;
  const { group } = edit;
  const first = known ?? stream.entriesBefore(group.lastId, true);
  const given = Math.min(count, stream.count - first, DELIVERED_MAX);
  writeArrayHeader(call.out, given);
  if (given === 0) return;
  const ids = idBuffer(given);
  stream.seek(first);
  for (let index = 0; index < given; index++) {
    if (index > 0) stream.next();
    stream.copyId(ids, index * ID_BYTES);
    writeEntry(call.out, stream);
  }
  advanceGroup(stream, group, ids, given);
  if (isAcknowledged) return;
  edit.giveNew(consumer, ids, given, call.nowMs);
  consumer.activeMs = call.nowMs;
}

/** Replies with the consumer's pending entries after an id. A deleted entry has only its id. */
function replyHistory(
  call: Call,
  edit: GroupEdit,
  consumer: Consumer,
  after: Uint8Array,
  countMax: number,
): void {
  const { out, version } = call;
  const { stream } = call.engine.collections;
  const found = pendingAfter(
    call,
    edit.group,
    consumer.name,
    after,
    Math.min(countMax, consumer.pending),
  );
  writeArrayHeader(out, found.length);
  for (const pending of found) {
    const { id } = pending;
    const before = stream.entriesBefore(id);
    if (stream.isFound) {
      stream.seek(before);
      writeEntry(out, stream);
      edit.giveAgain(pending, call.nowMs);
    } else {
      writeArrayHeader(out, 2);
      writeId(out, id);
      writeNullArray(out, version);
    }
  }
}

function pendingAfter(
  { engine }: Call,
  group: Group,
  name: Uint8Array,
  after: Uint8Array,
  countMax: number,
): Pending[] {
  const found: Pending[] = [];
  const first = newId();
  first.set(after);
  const most = Math.min(countMax, DELIVERED_MAX);
  if (!increment(first) || most === 0) return found;
  for (const each of ownedFrom(engine.collections.stream, group, name, first)) {
    if (found.push(each) === most) break;
  }
  return found;
}

/** Whether the entries fit into a reply; otherwise it replies with an error. */
function* fitsWanted(
  call: Call,
  node: NodeParts,
  options: ReadOptions,
  { keys, entries }: Wanted,
): Generator<undefined, boolean> {
  let bytes = 0;
  for (const [at, key] of keys.entries()) {
    if (bytes > node.clientMemory.replyBytesMax) break;
    if (entries[at] === 0) continue;
    bytes += replyBytesOf(call, options, key, entries[at]);
    yield;
  }
  return fitsReply(call, node, bytes);
}

function replyBytesOf(call: Call, options: ReadOptions, key: number, entries: number): number {
  const after = entries === HISTORY ? idAfter(call, options, key) : undefined;
  const { stream } = call.engine.collections;
  const group = openGroup(call, key, options.group);
  let bytes = 0;
  if (group === undefined) return 0;
  if (after === undefined) {
    const first = stream.entriesBefore(group.lastId, true);
    stream.walk(first, entries, 1, () => (bytes += entryBytes(stream)));
    return bytes;
  }
  const name = call.copy(options.consumer);
  for (const { id } of pendingAfter(call, group, name, after, options.count)) {
    const before = stream.entriesBefore(id);
    if (!stream.isFound) continue;
    stream.seek(before);
    bytes += entryBytes(stream);
  }
  return bytes;
}

/** An upper bound on the history that is returned again because a stream is named repeatedly. */
function* repeatedBytes(call: Call, { first, end }: ReadOptions): Generator<undefined, number> {
  const seen = new Set<number>();
  let bytes = 0;
  for (let key = first; key < end; key++) {
    const ref = call.is(key - first + end, '>') ? 0 : call.find(key);
    if (ref !== 0 && seen.has(ref)) bytes += call.engine.arena.recordBytes(ref);
    seen.add(ref);
    if (key % STREAMS_TOGETHER === 0) yield;
  }
  return bytes;
}

function xreadgroup(call: Call, node: NodeParts): Rest {
  const options = parseRead(call, true);
  if (options === undefined) return;
  const { blockMs, first, end } = options;
  options.count = Math.min(options.count, Math.ceil(DELIVERED_TOTAL_MAX / (end - first)));
  const work = readOrWait(call, node, options, blockMs !== undefined && !node.atomic.isRunning);
  return end - first > 1 ? work : atOnce(work);
}

function* readOrWait(call: Call, node: NodeParts, options: ReadOptions, mayBlock: boolean): Work {
  const { version } = call;
  const { blockMs = 0, first, end } = options;
  const repeated = end - first === 1 ? 0 : yield* repeatedBytes(call, options);
  if (!fitsReply(call, node, repeated) || (yield* read(call, node, options, {}))) return;
  if (!mayBlock) return writeNullArray(call.out, version);
  yield* andThen(
    node.waiting.wait(call, {
      ...{ first, end, timeoutMs: blockMs },
      take: (its, marks) => atOnce(read(its, node, options, { isWaiting: true, marks })),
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
    run: xreadgroup,
  },
];
