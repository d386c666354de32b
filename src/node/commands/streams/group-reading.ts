/** `XREADGROUP`: delivers each entry to one consumer of a group. */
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
import { announceStep } from '../../cluster/busy-notice.ts';
import type { Call } from '../../exec/call.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import {
  consumerOf,
  editGroup,
  failNoGroup,
  finishGroup,
  reserveRows,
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

/** A request for one stream: new entries, or the consumer's pending entries after an id. */
interface Wanted {
  readonly key: number;
  readonly after: Uint8Array | undefined;
  /** Whether the stream appears in the reply. */
  readonly isThere: boolean;
  /** The first rank and the number of the new entries to deliver. */
  readonly first: number;
  readonly entries: number;
}

/** Resolves the request for each stream. Returns undefined after an error reply. */
function wantedOf(call: Call, { first, end, group, count }: ReadOptions): Wanted[] | undefined {
  const { stream } = call.engine.collections;
  const wanted: Wanted[] = [];
  for (let key = first; key < end; key++) {
    const found = openGroup(call, key, group);
    const at = key - first + end;
    if (found === undefined) {
      failNoGroup(call, key, group, IN_READING);
      return undefined;
    }
    if (call.is(at, '>')) {
      const before = stream.entriesBefore(found.lastId, true);
      const entries = Math.min(count, stream.count - before, DELIVERED_MAX);
      wanted.push({ key, after: undefined, isThere: entries > 0, first: before, entries });
      continue;
    }
    if (call.is(at, '$')) call.fail(NO_LAST);
    const after = call.is(at, '$') ? undefined : idIn(call, at);
    if (after === undefined) return undefined;
    wanted.push({ key, after, isThere: true, first: 0, entries: 0 });
  }
  return wanted;
}

/** Replies with entries or an error. Returns false if there is nothing to reply with. */
function read(call: Call, node: NodeParts, options: ReadOptions, isWaiting: boolean): boolean {
  announceStep(node, options.end - options.first);
  const wanted = wantedOf(call, options);
  if (wanted === undefined) return true;
  const found = wanted.filter(({ isThere }) => isThere).length;
  if (found === 0 && isWaiting) return false;
  if (!fitsWanted(call, node, options, wanted)) return true;
  const entries = wanted.reduce((sum, { entries: given }) => sum + given, wanted.length);
  if (!reserveRows(call, options.first, options.consumer, entries)) return true;
  const replyStart = call.out.length;
  if (found > 0) writeStreamsHeader(call.out, call.version, found);
  for (const each of wanted) {
    if (readOne(call, options, each)) continue;
    // The stream was evicted to free memory.
    call.out.length = replyStart;
    failNoGroup(call, each.key, options.group, IN_READING);
    return true;
  }
  return found > 0;
}

function readOne(
  call: Call,
  options: ReadOptions,
  { key, after, isThere, first }: Wanted,
): boolean {
  const edit = editGroup(call, key, options.group);
  if (edit === undefined) return false;
  const consumer = consumerOf(call, key, edit, nameIn(call, options.consumer));
  if (isThere)
    writeStreamName(call.out, call.version, call.bytes, call.starts[key], call.ends[key]);
  if (after !== undefined) replyHistory(call, edit, consumer, after, options.count);
  else if (isThere)
    deliverNew(call, edit, consumer, options, key === options.first ? first : undefined);
  finishGroup(call, key, edit);
  return true;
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
function fitsWanted(
  call: Call,
  node: NodeParts,
  { group: groupAt, consumer, count }: ReadOptions,
  wanted: readonly Wanted[],
): boolean {
  const { arena, collections } = call.engine;
  const { stream } = collections;
  const { replyBytesMax } = node.clientMemory;
  const bytesMax = wanted.reduce((sum, { key }) => sum + arena.recordBytes(call.find(key)), 0);
  if (bytesMax <= replyBytesMax) return true;
  let bytes = 0;
  for (const { key, after, entries } of wanted) {
    const group = openGroup(call, key, groupAt);
    if (group === undefined || bytes > replyBytesMax) break;
    if (after === undefined) {
      const first = stream.entriesBefore(group.lastId, true);
      stream.walk(first, entries, 1, () => (bytes += entryBytes(stream)));
      continue;
    }
    for (const { id } of pendingAfter(call, group, call.copy(consumer), after, count)) {
      const before = stream.entriesBefore(id);
      if (!stream.isFound) continue;
      stream.seek(before);
      bytes += entryBytes(stream);
    }
  }
  return fitsReply(call, node, bytes);
}

/** An upper bound on the history that is returned again because a stream is named repeatedly. */
function repeatedBytes(call: Call, { first, end }: ReadOptions): number {
  if (end - first === 1) return 0;
  const seen = new Set<number>();
  let bytes = 0;
  for (let key = first; key < end; key++) {
    const ref = call.is(key - first + end, '>') ? 0 : call.find(key);
    if (ref !== 0 && seen.has(ref)) bytes += call.engine.arena.recordBytes(ref);
    seen.add(ref);
  }
  return bytes;
}

function xreadgroup(call: Call, node: NodeParts): void {
  const options = parseRead(call, true);
  if (options === undefined) return;
  const awaited = options.blockMs === undefined ? undefined : node.waiting.prepare(call, options);
  if (awaited === 'later') return;
  announceStep(node, options.end - options.first);
  const share = Math.ceil(DELIVERED_TOTAL_MAX / (options.end - options.first));
  options.count = Math.min(options.count, share);
  if (!fitsReply(call, node, repeatedBytes(call, options))) return;
  if (read(call, node, options, false)) return;
  const { version } = call;
  const { blockMs, first, end } = options;
  if (blockMs === undefined || node.atomic.isRunning) {
    writeNullArray(call.out, version);
    return;
  }
  node.waiting.wait(call, {
    ...{ first, end, timeoutMs: blockMs, awaited },
    take: (its) => read(its, node, options, true),
    giveUp: (out) => writeNullArray(out, version),
    // Deleting the stream deletes the group, which must unblock the client.
    wakesOnRemoval: true,
  });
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
