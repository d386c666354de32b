/**
 * `XREAD`: reads the entries after an id, optionally blocking. Very many existing streams are read
 * in steps, atomically, as by `XREADGROUP`.
 */
import { compareIds, decrement, newId, type Stream } from '../../../engine/index.ts';
import {
  writeArrayHeader,
  writeBulk,
  writeMapHeader,
  writeNullArray,
  type RespVersion,
} from '../../../base/resp/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import { announceStep } from '../../cluster/busy-notice.ts';
import { runAtomically } from '../../exec/atomic-command.ts';
import type { Call } from '../../exec/call.ts';
import { withManySources, type SourceKeys } from '../../exec/many-sources.ts';
import type { Arguments, RequestArguments } from '../../exec/request.ts';
import { atOnce, WorkInSteps, type Work } from '../../exec/work-in-steps.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { nextMarked, type AwaitedKeys, type Marks } from '../../notifications/index.ts';
import { open } from '../collections/access.ts';
import { eachFrom } from '../collections/walks.ts';
import { idIn, idText, parseId } from './ids.ts';
import { BLOCK_TIMEOUT, parseRead, type ReadOptions } from './read-options.ts';
import { writeEntries, writeEntry } from './replies.ts';
import { fitsReply } from '../collections/reply-sizes.ts';
import { Sources } from '../collections/sources.ts';

/** A reply with more entries is built in steps. */
const ENTRIES_AT_ONCE = 256;
/** More streams get no cursor each, which would take kilobytes. */
const STREAMS_AT_ONCE = 2048;
const STREAMS_TOGETHER = 64;
const ENTRIES_TOGETHER = 32;
const NEW_ONES =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> ' +
  '<consumer> option.';

const ZERO = 0x30;
const scratchId = newId();

/** By stream. Of very many streams, most have their id only in the request. */
type Ids = Array<Uint8Array | undefined>;

/** What a client that blocks keeps from its first attempt. */
interface Resolved {
  readonly ids: Ids;
  /** With `$` and `+` resolved, so that a request that resumes on another node misses no entry. */
  readonly request: RequestArguments;
}

/** Between an attempt in steps and the next run of its request. */
const resolved = new WeakMap<AwaitedKeys, Resolved>();

const isRelative = (request: Arguments, at: number): boolean =>
  request.is(at, '$') || request.is(at, '+');

/** The id after which to read each marked stream; undefined after an error reply. */
function* idsToReadAfter(
  call: Call,
  node: NodeParts,
  { first, end }: ReadOptions,
  marks: Marks,
): Generator<undefined, Ids | undefined> {
  const ids: Ids = [];
  let opened = 0;
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    if (++opened % STREAMS_TOGETHER === 0) yield* afterStreams(node, opened);
    const { stream } = call.engine.collections;
    const isThere = open(call, key, stream);
    const at = key - first + end;
    if (call.is(at, '>')) {
      call.fail(NEW_ONES);
      return undefined;
    }
    const id = idToReadAfter(call, at, isThere ? stream : undefined);
    if (id === undefined) return undefined;
    // Keeping very many would cause long garbage collections.
    if (opened <= STREAMS_AT_ONCE || isRelative(call, at)) ids[key - first] = id;
  }
  call.domain.misses += end - first - opened;
  return ids;
}

/** Only atomic work lets other tenants run where it yields. */
function* afterStreams(node: NodeParts, count: number): Work {
  if (node.atomic.isRunning) yield;
  else announceStep(node, count);
}

/** `$` is the stream's last id, and `+` the id just before its last entry. */
function idToReadAfter(call: Call, at: number, stream: Stream | undefined): Uint8Array | undefined {
  const isLast = call.is(at, '+');
  if (!isLast && !call.is(at, '$')) return idIn(call, at);
  const id = newId();
  if (stream === undefined) return id;
  id.set(stream.lastId);
  if (isLast && stream.count > 0) {
    stream.seek(stream.count - 1);
    stream.copyId(id);
    decrement(id);
  }
  return id;
}

/** The entries to return from one stream. */
interface Found {
  readonly key: number;
  readonly first: number;
  readonly count: number;
}

/** Replies with the entries after these ids. Returns false if there are none. */
function* readAfter(
  call: Call,
  node: NodeParts,
  { first, end, count }: ReadOptions,
  ids: Ids,
  marks: Marks,
): Generator<undefined, boolean> {
  const found: Found[] = [];
  const seen = end - first > 1 ? new Set<number>() : undefined;
  let repeatedBytes = 0;
  let opened = 0;
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    if (++opened % STREAMS_TOGETHER === 0) yield* afterStreams(node, opened);
    const { stream } = call.engine.collections;
    // For a blocked client, a key of another type is skipped instead of causing an error.
    const ref = call.find(key);
    if (ref === 0 || !call.engine.collections.isOfType(ref, stream.type)) continue;
    stream.open(ref);
    const id = ids[key - first] ?? scratchId;
    if (id === scratchId) parseId(call, key - first + end, id);
    if (compareIds(stream.lastId, 0, id, 0) <= 0) continue;
    const before = stream.entriesBefore(id, true);
    const left = Math.min(count, stream.count - before);
    if (left <= 0) continue;
    found.push({ key, first: before, count: left });
    if (seen?.has(ref) === true) repeatedBytes += (stream.bytes * left) / stream.count;
    seen?.add(ref);
  }
  if (found.length === 0) return false;
  if (!fitsReply(call, node, repeatedBytes)) return true;
  const isMuch = found.reduce((sum, { count: taken }) => sum + taken, 0) > ENTRIES_AT_ONCE;
  if (found.length > STREAMS_AT_ONCE) {
    yield* replyWithMany(call, node, found);
    return true;
  }
  if (isMuch && !node.waiting.isServing) {
    replyInSteps(call, node, found);
    return true;
  }
  const { stream } = call.engine.collections;
  writeStreamsHeader(call.out, call.version, found.length);
  for (const { key, first: from, count: taken } of found) {
    writeStreamName(call.out, call.version, call.bytes, call.starts[key], call.ends[key]);
    stream.open(call.find(key));
    writeEntries(call.out, stream, from, taken);
  }
  return true;
}

function* replyWithMany(call: Call, node: NodeParts, found: readonly Found[]): Work {
  const { out, version } = call;
  const replyStart = out.length;
  let entries = 0;
  writeStreamsHeader(out, version, found.length);
  for (const { key, first, count } of found) {
    writeStreamName(out, version, call.bytes, call.starts[key], call.ends[key]);
    writeArrayHeader(out, count);
    for (let done = 0; done < count; done += ENTRIES_TOGETHER) {
      const { stream } = call.engine.collections;
      const together = Math.min(ENTRIES_TOGETHER, count - done);
      stream.open(call.find(key));
      stream.walk(first + done, together, 1, () => writeEntry(out, stream));
      const bytes = out.length - replyStart;
      if (bytes > node.clientMemory.replyBytesMax) {
        out.length = replyStart;
        fitsReply(call, node, bytes);
        return;
      }
      yield* afterStreams(node, (entries += together));
    }
  }
}

function replyInSteps(call: Call, node: NodeParts, found: readonly Found[]): void {
  const { version } = call;
  const sources = new Sources<Stream>();
  const streams = found.map(({ key, ...range }) => {
    const stream = sources.open(call.find(key), () => call.engine.collections.anotherStream());
    return { ...range, stream, name: call.copy(key) };
  });
  const opened = streams.map(({ stream }) => stream);
  const work = new WorkInSteps(node, opened, function* ({ out }) {
    writeStreamsHeader(out, version, streams.length);
    for (const { stream, name, first, count } of streams) {
      writeStreamName(out, version, name);
      writeArrayHeader(out, count);
      yield* eachFrom(stream, first, count, 1, () => writeEntry(out, stream));
      yield;
    }
  });
  node.longCommands.start(call, work);
}

/** Writes the header for `count` streams: an array in RESP2, a map in RESP3. */
export function writeStreamsHeader(out: OutputBuffer, version: RespVersion, count: number): void {
  if (version === 2) writeArrayHeader(out, count);
  else writeMapHeader(out, count, version);
}

export function writeStreamName(
  out: OutputBuffer,
  version: RespVersion,
  name: Uint8Array,
  start = 0,
  end = name.length,
): void {
  if (version === 2) writeArrayHeader(out, 2);
  writeBulk(out, name, start, end);
}

function prepare(call: Call, { waiting }: NodeParts, { first, end }: ReadOptions) {
  // An invalid id is an error even if its stream is missing.
  const isNeeded = (request: Arguments, key: number): boolean =>
    !isRelative(request, key - first + end) && !parseId(request, key - first + end, scratchId);
  return waiting.prepare(call, { first, end, isNeeded });
}

/** The first attempt. Returns undefined after a reply, and otherwise the ids to wait for. */
function* readFirst(
  call: Call,
  node: NodeParts,
  options: ReadOptions,
  marks: Marks,
): Generator<undefined, Ids | undefined> {
  const ids = yield* idsToReadAfter(call, node, options, marks);
  return ids === undefined || (yield* readAfter(call, node, options, ids, marks)) ? undefined : ids;
}

/** @param awaited the keys of a client that blocks if there is nothing to read */
function* readInSteps(
  call: Call,
  node: NodeParts,
  options: ReadOptions,
  awaited: AwaitedKeys | undefined,
): Work {
  const ids = yield* readFirst(call, node, options, awaited?.marks);
  // The reply may have begun in steps of its own.
  yield;
  if (ids === undefined) return;
  if (awaited === undefined) {
    writeNullArray(call.out, call.version);
    return;
  }
  resolved.set(awaited, { ids, request: yield* withIds(call, options.end, ids) });
  awaited.unmark();
  // Suspended work cannot block on keys.
  if (call.session.blocked !== undefined) node.waiting.runAgain(awaited);
}

function hasManyStreams({ first, end }: ReadOptions, marks: Marks): boolean {
  let count = 0;
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    if (++count > STREAMS_AT_ONCE) return true;
  }
  return false;
}

function xread(call: Call, node: NodeParts): void {
  const options = parseRead(call, false);
  if (options === undefined) return;
  const { version, session } = call;
  const { blockMs, first, end } = options;
  const awaited = blockMs === undefined ? undefined : prepare(call, node, options);
  if (awaited === 'later') return;
  const mayBlock = blockMs !== undefined && !node.atomic.isRunning;
  // A suspension uses up `CLIENT REPLY SKIP`, which would then not apply to the second run.
  const mayRunAgain = awaited !== undefined && session.replyMode !== 'skip-this';
  let kept = awaited && resolved.get(awaited);
  if (kept !== undefined) {
    if (atOnce(readAfter(call, node, options, kept.ids, awaited?.marks))) return;
  } else if ((!mayBlock || mayRunAgain) && hasManyStreams(options, awaited?.marks)) {
    runAtomically(call, node, readInSteps(call, node, options, awaited));
    kept = awaited && resolved.get(awaited);
    if (kept === undefined || session.blocked !== undefined) return;
  } else {
    const ids = atOnce(readFirst(call, node, options, awaited?.marks));
    if (ids === undefined) return;
    if (!mayBlock) {
      writeNullArray(call.out, version);
      return;
    }
    kept = { ids, request: atOnce(withIds(call, end, ids)) };
  }
  const { ids, request } = kept;
  node.waiting.wait(call, {
    ...{ first, end, timeoutMs: blockMs ?? 0, awaited, request },
    take: (its, marks) => atOnce(readAfter(its, node, options, ids, marks)),
    giveUp: (out) => writeNullArray(out, version),
  });
}

const PLAIN_ID = /^(\$|\+|\d{1,15}(-\d{1,15})?)$/;

/** A client that blocks waits for the missing streams too. */
function streamsOf(call: Call, { atomic }: NodeParts): SourceKeys | undefined {
  const { first = 0, count = 0 } = call.command?.keysOf(call) ?? {};
  const mayBlock = !atomic.isRunning && BLOCK_TIMEOUT.indexIn(call) !== undefined;
  if (mayBlock || first + 2 * count !== call.count) return undefined;
  return { first, end: first + count, paired: { first: first + count, valid: PLAIN_ID } };
}

/** A copy of the request with `ids` as its arguments from `from` on. */
function* withIds(call: Call, from: number, ids: Ids): Generator<undefined, RequestArguments> {
  const { bytes, count } = call;
  const [starts, ends] = [new Int32Array(count), new Int32Array(count)];
  const out = new OutputBuffer(call.ends[count - 1] - call.starts[0]);
  /** Unchanged arguments are copied in runs. This one begins here. */
  let run = call.starts[0];
  for (let at = 0; at < count; at++) {
    if (at % STREAMS_AT_ONCE === 0) yield;
    const id = at >= from && at - from < ids.length ? ids[at - from] : undefined;
    starts[at] = out.length + call.starts[at] - run;
    if (id !== undefined) {
      out.append(bytes, run, call.starts[at]);
      out.append(Buffer.from(idText(id)));
      run = call.ends[at];
    }
    ends[at] = out.length + call.ends[at] - run;
  }
  out.append(bytes, run, call.ends[count - 1]);
  // The other ids are valid. `$` or `+` is that of a missing stream, and so its beginning.
  for (let at = from; at < count; at++) {
    if (ends[at] - starts[at] === 1 && out.bytes[starts[at]] < ZERO) out.bytes[starts[at]] = ZERO;
  }
  return { argumentBytes: out.bytes, starts, ends, argumentCount: count };
}

export const STREAM_READ_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'xread',
    arity: -4,
    flags: ['readonly', 'blocking', 'movablekeys'],
    keys: [{ first: 2, last: 2, step: 1, behind: 'streams', access: 'RO access' }],
    group: 'stream',
    summary: 'Returns stream entries after the given ids, optionally blocking.',
    since: '5.0.0',
    complexity: 'O(log(N)+M) with N entries in a stream and M returned, for each',
    syntax: '[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]',
    mayBeSlow: true,
    proxy: 'blocking',
    timeout: BLOCK_TIMEOUT,
    run: withManySources(xread, streamsOf),
  },
];
