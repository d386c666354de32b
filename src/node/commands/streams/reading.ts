/**
 * `XREAD`: reads the entries after an id, optionally blocking.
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
import type { Call } from '../../exec/call.ts';
import type { Arguments, RequestArguments } from '../../request/request.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { nextMarked, type Marks } from '../../notifications/index.ts';
import { open } from '../collections/access.ts';
import { walkPiece } from '../collections/walks.ts';
import {
  andThen,
  atOnce,
  BYTES_AT_ONCE,
  isLongRequest,
  STEP_ITEMS,
  type Rest,
  type Work,
} from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { idIn, idText, parseId } from './ids.ts';
import { BLOCK_TIMEOUT, parseRead, type ReadOptions } from './read-options.ts';
import { ENTRY_FRAMING_BYTES, writeEntry, writtenBytes } from './replies.ts';
import { fitsReply } from '../collections/reply-sizes.ts';

const STREAMS_TOGETHER = 64;
/** More entries of a stream that is named again are taken to have its average size. */
const MEASURED_MAX = 64;
const NEW_ONES =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> ' +
  '<consumer> option.';

const ZERO = 0x30;
const scratchId = newId();

/** By stream, the id that `$` or `+` stands for. The other ids are only in the request. */
type Ids = Array<Uint8Array | undefined>;

const isRelative = (request: Arguments, at: number): boolean =>
  request.is(at, '$') || request.is(at, '+');

/** Checks the streams and ids; undefined after an error reply. */
function* relativeIds(call: Call, { first, end }: ReadOptions): Work<Ids | undefined> {
  const ids: Ids = [];
  for (let key = first; key < end; key++) {
    if ((key - first + 1) % STREAMS_TOGETHER === 0) yield;
    const { stream } = call.engine.collections;
    const isThere = open(call, key, stream);
    const at = key - first + end;
    if (call.is(at, '>')) return call.fail(NEW_ONES);
    if (!isRelative(call, at)) {
      if (idIn(call, at, scratchId) === undefined) return undefined;
    } else if (isThere) {
      ids[key - first] = relativeId(stream, call.is(at, '+'));
    }
  }
  return ids;
}

/** `$` is the stream's last id, and `+` the id just before its last entry. */
function relativeId(stream: Stream, isLast: boolean): Uint8Array {
  const id = newId();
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

const hasLargeOnes = (stream: Stream, first: number, count: number): boolean =>
  count > 1 &&
  count <= STEP_ITEMS &&
  stream.bytes > BYTES_AT_ONCE &&
  stream.countWithin(first, count, 1, BYTES_AT_ONCE) < count;

function bytesOfEntries(stream: Stream, first: number, count: number): number {
  let bytes = 0;
  stream.walk(first, count, 1, () => (bytes += writtenBytes(stream) - ENTRY_FRAMING_BYTES));
  return bytes;
}

/** Replies with the entries after these ids. Returns false if there are none, or a woken client's rest. */
function* readAfter(
  call: Call,
  node: NodeParts,
  { first, end, count }: ReadOptions,
  ids: Ids,
  marks: Marks,
): Work<boolean | Work> {
  const found: Found[] = [];
  const seen = end - first > 1 ? new Set<number>() : undefined;
  let [bytes, repeatedBytes] = [0, 0];
  let opened = 0;
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    if (++opened % STREAMS_TOGETHER === 0) yield;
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
    const averageBytes = (stream.bytes * left) / stream.count;
    bytes += hasLargeOnes(stream, before, left) ? Infinity : averageBytes;
    if (seen?.has(ref) === true)
      repeatedBytes += left > MEASURED_MAX ? averageBytes : bytesOfEntries(stream, before, left);
    seen?.add(ref);
  }
  if (found.length === 0) return false;
  if (!fitsReply(call, node, repeatedBytes)) return true;
  const isMuch =
    bytes > BYTES_AT_ONCE || found.reduce((sum, { count: taken }) => sum + taken, 0) > STEP_ITEMS;
  // Snapshots for all its readers would count each later removal against each of them.
  if (isMuch && node.waiting.isServing) return replyWith(call, node, found);
  if (isMuch && !node.atomic.isRunning) yield* andThen(replyFromSnapshot(call, node, found));
  else yield* replyWith(call, node, found);
  return true;
}

/** @param opened returns the stream, and is called again after each yield */
function* writeFound<Each extends Found>(
  out: OutputBuffer,
  version: RespVersion,
  found: readonly Each[],
  nameOf: (each: Each) => Uint8Array,
  opened: (each: Each) => Stream,
): Work {
  writeStreamsHeader(out, version, found.length);
  for (const each of found) {
    writeStreamName(out, version, nameOf(each));
    writeArrayHeader(out, each.count);
    for (let done = 0; done < each.count; yield) {
      const stream = opened(each);
      const write = (): void => writeEntry(out, stream);
      done += walkPiece(stream, each.first + done, each.count - done, 1, write);
    }
  }
}

function* replyWith(call: Call, node: NodeParts, found: readonly Found[]): Work {
  const { out, version } = call;
  const replyStart = out.length;
  const opened = ({ key }: Found): Stream => {
    const { stream } = call.engine.collections;
    stream.open(call.find(key));
    return stream;
  };
  for (const _ of writeFound(out, version, found, ({ key }) => call.bytesOf(key), opened)) {
    const bytes = out.length - replyStart;
    if (bytes > node.clientMemory.replyBytesMax) {
      out.length = replyStart;
      return void fitsReply(call, node, bytes);
    }
    yield;
  }
}

function replyFromSnapshot(call: Call, node: NodeParts, found: readonly Found[]): Rest {
  const { version } = call;
  // A request may name one key very often.
  const byRef = new Map<number, Stream>();
  const streams = found.map((each) => {
    const ref = call.find(each.key);
    const stream = byRef.get(ref) ?? call.engine.collections.anotherStream();
    stream.open(ref);
    byRef.set(ref, stream);
    return { ...each, stream, name: call.copy(each.key) };
  });
  return replyInSteps(call, node, {
    collections: [...byRef.values()],
    keptBytes: streams.reduce((sum, { name }) => sum + name.length, 0),
    write: ({ out }) =>
      writeFound(
        out,
        version,
        streams,
        ({ name }) => name,
        ({ stream }) => stream,
      ),
  });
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

function xread(call: Call, node: NodeParts): Rest {
  const options = parseRead(call, false);
  if (options === undefined) return;
  const { isRunning } = node.atomic;
  const work = readOrWait(call, node, options, options.blockMs !== undefined && !isRunning);
  // Otherwise it needs no lock: it takes a snapshot for a long reply.
  return isRunning || isLongRequest(call) ? work : atOnce(work);
}

function* readOrWait(call: Call, node: NodeParts, options: ReadOptions, mayBlock: boolean): Work {
  const { version } = call;
  const { blockMs = 0, first, end } = options;
  const ids = yield* relativeIds(call, options);
  if (ids === undefined || (yield* readAfter(call, node, options, ids, undefined)) !== false)
    return;
  if (!mayBlock) return writeNullArray(call.out, version);
  // With `$` and `+` resolved, a request that resumes on another node misses no entry.
  const request = yield* withIds(call, end, ids);
  yield* andThen(
    node.waiting.wait(call, {
      ...{ first, end, timeoutMs: blockMs, request },
      take: (its, marks) => atOnce(readAfter(its, node, options, ids, marks)),
      giveUp: (out) => writeNullArray(out, version),
    }),
  );
}

/** A copy of the request with `ids` as its arguments from `from` on. */
function* withIds(call: Call, from: number, ids: Ids): Generator<undefined, RequestArguments> {
  const { bytes, count } = call;
  const [starts, ends] = [new Int32Array(count), new Int32Array(count)];
  const out = new OutputBuffer(call.ends[count - 1] - call.starts[0]);
  /** Unchanged arguments are copied in runs. This one begins here. */
  let run = call.starts[0];
  for (let at = 0; at < count; at++) {
    if (at % STEP_ITEMS === 0) yield;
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
    run: xread,
  },
];
