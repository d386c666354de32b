/** `XREAD`: reads the entries after an id, optionally blocking. */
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
import type { Call } from '../../exec/call.ts';
import { withManySources, type SourceKeys } from '../../exec/many-sources.ts';
import type { Arguments, RequestArguments } from '../../exec/request.ts';
import { WorkInSteps } from '../../exec/work-in-steps.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { nextMarked, type Marks } from '../../notifications/index.ts';
import { open } from '../collections/access.ts';
import { eachFrom } from '../collections/walks.ts';
import { idIn, idText, parseId } from './ids.ts';
import { BLOCK_TIMEOUT, parseRead, type ReadOptions } from './read-options.ts';
import { writeEntries, writeEntry } from './replies.ts';
import { fitsReply } from '../collections/reply-sizes.ts';
import { Sources } from '../collections/sources.ts';

/** A reply with more entries is built in steps. */
const ENTRIES_AT_ONCE = 256;
const NEW_ONES =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> ' +
  '<consumer> option.';

const ZERO = 0x30;
const scratchId = newId();

/** By stream. Of very many streams, the missing ones have their id only in the request. */
type Ids = Array<Uint8Array | undefined>;

const isRelative = (request: Arguments, at: number): boolean =>
  request.is(at, '$') || request.is(at, '+');

/** The id after which to read each marked stream; undefined after an error reply. */
function idsToReadAfter(
  call: Call,
  node: NodeParts,
  { first, end }: ReadOptions,
  marks: Marks,
): Ids | undefined {
  const { stream } = call.engine.collections;
  const ids: Ids = [];
  let opened = 0;
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    announceStep(node, ++opened);
    const isThere = open(call, key, stream);
    const at = key - first + end;
    if (call.is(at, '>')) {
      call.fail(NEW_ONES);
      return undefined;
    }
    const id = idToReadAfter(call, at, isThere ? stream : undefined);
    if (id === undefined) return undefined;
    ids[key - first] = id;
  }
  call.domain.misses += end - first - opened;
  return ids;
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
function readAfter(
  call: Call,
  node: NodeParts,
  { first, end, count }: ReadOptions,
  ids: Ids,
  marks: Marks,
): boolean {
  const { stream } = call.engine.collections;
  const found: Found[] = [];
  const seen = end - first > 1 ? new Set<number>() : undefined;
  let repeatedBytes = 0;
  let opened = 0;
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    // For a blocked client, a key of another type is skipped instead of causing an error.
    const ref = call.find(key);
    if (ref === 0 || !call.engine.collections.isOfType(ref, stream.type)) continue;
    stream.open(ref);
    announceStep(node, ++opened);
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
  if (isMuch && !node.waiting.isServing) {
    replyInSteps(call, node, found);
    return true;
  }
  writeStreamsHeader(call.out, call.version, found.length);
  for (const { key, first: from, count: taken } of found) {
    writeStreamName(call.out, call.version, call.bytes, call.starts[key], call.ends[key]);
    stream.open(call.find(key));
    writeEntries(call.out, stream, from, taken);
  }
  return true;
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

function xread(call: Call, node: NodeParts): void {
  const options = parseRead(call, false);
  if (options === undefined) return;
  const { version } = call;
  const { blockMs, first, end } = options;
  const awaited = blockMs === undefined ? undefined : prepare(call, node, options);
  if (awaited === 'later') return;
  const ids = idsToReadAfter(call, node, options, awaited?.marks);
  if (ids === undefined || readAfter(call, node, options, ids, awaited?.marks)) return;
  if (blockMs === undefined || node.atomic.isRunning) {
    writeNullArray(call.out, version);
    return;
  }
  node.waiting.wait(call, {
    ...{ first, end, timeoutMs: blockMs, awaited },
    take: (its, marks) => readAfter(its, node, options, ids, marks),
    giveUp: (out) => writeNullArray(out, version),
    // Resolve `$` and `+`, so that a request that resumes on another node misses no entry.
    request: withIds(call, end, ids),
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
function withIds(call: Call, from: number, ids: Ids): RequestArguments {
  const { bytes, count } = call;
  const [starts, ends] = [new Int32Array(count), new Int32Array(count)];
  const out = new OutputBuffer(call.ends[count - 1] - call.starts[0]);
  /** Unchanged arguments are copied in runs. This one begins here. */
  let run = call.starts[0];
  for (let at = 0; at < count; at++) {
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
  // The other ids are valid, and of missing streams. `$` or `+` is then the beginning.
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
