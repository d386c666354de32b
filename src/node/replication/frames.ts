/**
 * The replication protocol, on a connection that the follower opens. Both sides send RESP arrays.
 * Since frames become the receiver's data, the last element is a checksum of all bytes from the
 * first element to the end of the one before it.
 *
 * Follower to source:
 *
 *     HELLO version cluster node secret knows…  identity, and features: `collections`, `one-shard`,
 *                                               `polls`
 *     FOLLOW shard epoch at-epoch at-offset     requests the stream of the primary of `epoch`
 *     LACKS shard                               out of memory: data is missing until the next sync
 *     READY shard copy at                       ready to receive the full sync numbered `copy`
 *     ACK at table [1]                          applied offsets (`rows.ts`); `at` is the follower's
 *                                               clock, which the source echoes; 1: requests a TICK
 *     STEPPED step worked                       applied this step of a sync, in `worked` µs
 *     UNFOLLOW shard
 *
 * Source to follower:
 *
 *     WELCOME version node [polls]
 *     STREAM shard epoch offset (epoch offset)…   resumes at `offset`; the stream's history follows
 *     COPY shard epoch copy                       announces a full sync; expects READY
 *     ITEMS step (shard copy effects)…            records of full syncs; expects STEPPED
 *     COPIED shard copy offset at                 complete once applied up to `offset`
 *     DATA table effects                          stream effects; see `rows.ts`
 *     ASK                                         requests an immediate ACK
 *     TICK at (shard epoch offset copied total)…  the current end of each stream. The offsets cover
 *                                                 all writes made before `at`; 0: unknown
 *     REFUSED shard epoch message                 refuses that epoch's FOLLOW, or with 0 0 a HELLO
 *     SPLIT                                       has split shards: repeat each refused FOLLOW
 *
 * To a witness, on a connection without HELLO, and its answer (see `node/witness`):
 *
 *     PROMISE witness-boot boot map-epoch lease-ms at node
 *     PROMISED at
 *
 * To a stand-in, in the same way, with JSON bodies (see `node/outage`):
 *
 *     STANDIN call
 *     STOODIN answer
 *
 * An invalid frame closes the connection.
 */
import {
  ARGUMENT_BYTES_CEILING,
  INCOMPLETE,
  REQUEST,
  RequestReader,
  writeArrayHeader,
  writeBulk,
  writeBulkInteger,
  writeBulkPieces,
  writeBulkText,
  type RequestParser,
} from '../../base/resp/index.ts';
import { asEpoch, asShardId, SLOT_COUNT, type ShardId } from '../../model/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import { parseSmallInteger } from '../small-integer.ts';
import { checksumOf, RunningChecksum } from './checksum.ts';
import { PIECE_BYTES } from './long-block.ts';
import type { StreamPosition } from './stream-history.ts';

export const REPLICATION_VERSION = 8;
/** A follower that omits this from `HELLO` runs a release without collections. */
export const KNOWS_COLLECTIONS = 'collections';
/** Likewise for namespaces that keep all keys in one shard. */
export const KNOWS_ONE_SHARD = 'one-shard';
/**
 * If both ends name this, the follower requests each `TICK`, and delays its `ACK`s unless it gets `ASK`.
 * Otherwise the source sends ticks by itself, and expects prompt acknowledgements.
 */
export const KNOWS_POLLS = 'polls';

/** Memory is allocated as bytes arrive, not by the declared length. */
export const FRAME_BYTES_MAX = ARGUMENT_BYTES_CEILING;

const ARGUMENT_COUNT_MAX = 64 * 1024;
/** Under load nearly every frame spans reads: allocating for each would trigger GCs. */
const CARRY_BYTES_KEPT = 512 * 1024;
const LINE_END_BYTES = 2;
const LINE_END = Buffer.from('\r\n');
export const CORRUPT = 'corrupt or invalid frame';
/** Longer than any frame's name. */
const NAME_BYTES_MAX = 32;
/** An array of byte arrays is concatenated into one argument. */
export type FrameArgument = string | number | Uint8Array | readonly Uint8Array[];

/** Appends a frame. Its first argument is its name, in ASCII. */
export function writeFrame(out: OutputBuffer, args: readonly [string, ...FrameArgument[]]): void {
  writeArrayHeader(out, args.length + 1);
  const start = writeArguments(out, args);
  const end = out.length - LINE_END_BYTES;
  writeBulkInteger(out, checksumOf(out.bytes, start, end, args.length));
}

/** Returns where the checksummed bytes begin. */
function writeArguments(out: OutputBuffer, args: readonly [string, ...FrameArgument[]]): number {
  let start = 0;
  for (const arg of args) {
    if (typeof arg === 'number' && Number.isSafeInteger(arg)) writeBulkInteger(out, arg);
    else if (typeof arg !== 'object') writeBulkText(out, String(arg));
    else if (arg instanceof Uint8Array) writeBulk(out, arg);
    else writeBulkPieces(out, arg);
    if (start === 0) start = out.length - LINE_END_BYTES - args[0].length;
  }
  return start;
}

/** Writes a frame whose last argument comes in pieces. `out` may be emptied in between. */
export class FrameInPieces {
  readonly #out: OutputBuffer;
  readonly #checksum: RunningChecksum;
  #bytesLeft: number;

  /** @param length the length of the argument that follows `args`; above 0 */
  constructor(out: OutputBuffer, args: readonly [string, ...FrameArgument[]], length: number) {
    this.#out = out;
    this.#bytesLeft = length;
    this.#checksum = new RunningChecksum(args.length + 1);
    writeArrayHeader(out, args.length + 2);
    const start = writeArguments(out, args);
    out.append(Buffer.from(`$${length}\r\n`));
    this.#checksum.add(out.bytes, start, out.length);
  }

  /** Call after appending a piece to `out`. The last one ends the frame. */
  added(length: number): void {
    const out = this.#out;
    this.#checksum.add(out.bytes, out.length - length, out.length);
    this.#bytesLeft -= length;
    if (this.#bytesLeft > 0) return;
    out.append(LINE_END);
    writeBulkInteger(out, this.#checksum.value);
  }
}

type FrameArguments = Pick<RequestParser, 'argumentBytes' | 'starts' | 'ends' | 'argumentCount'>;

/** A received frame, valid until the handler returns. */
export class Frame {
  name = '';
  readonly #request: FrameArguments;

  constructor(request: FrameArguments) {
    this.#request = request;
  }

  /** The number of elements, without the checksum. */
  get count(): number {
    return this.#request.argumentCount - 1;
  }

  /** About its size in bytes. */
  get length(): number {
    const { starts, ends } = this.#request;
    return ends[this.count] - starts[0];
  }

  text(index: number): string {
    return Buffer.from(this.bytes(index)).toString('utf8');
  }

  /** A view, not a copy. Empty if there is no such argument. */
  bytes(index: number): Uint8Array {
    if (index >= this.count) return new Uint8Array(0);
    const { argumentBytes, starts, ends } = this.#request;
    return argumentBytes.subarray(starts[index], ends[index]);
  }

  /** A non-negative integer; NaN if the argument is anything else, or missing. */
  number(index: number): number {
    if (index >= this.count) return NaN;
    const { argumentBytes, starts, ends } = this.#request;
    const value = parseSmallInteger(argumentBytes, starts[index], ends[index]);
    return value >= 0 ? value : NaN;
  }

  /** Undefined if the argument is not a valid shard id. */
  shard(index: number): ShardId | undefined {
    const number = this.number(index);
    return number < SLOT_COUNT ? asShardId(number) : undefined;
  }

  /** Verifies the checksum and sets `name`. Call it first. */
  checks(): boolean {
    const { count } = this;
    if (count < 1) return false;
    const { argumentBytes, starts, ends } = this.#request;
    const expected = parseSmallInteger(argumentBytes, starts[count], ends[count]);
    if (expected !== checksumOf(argumentBytes, starts[0], ends[count - 1], count)) return false;
    this.#readName();
    return true;
  }

  /** Like `checks`, for a long frame. */
  *checksInSteps(): Generator<undefined, boolean> {
    const { count } = this;
    const { argumentBytes, starts, ends } = this.#request;
    const checksum = new RunningChecksum(count);
    const end = ends[count - 1];
    for (let at = starts[0]; at < end; at += PIECE_BYTES) {
      checksum.add(argumentBytes, at, Math.min(end, at + PIECE_BYTES));
      yield;
    }
    return checksum.value === parseSmallInteger(argumentBytes, starts[count], ends[count]);
  }

  /** If this is a long `DATA` frame: a copy that stays valid after `FrameReader.giveAway`. */
  asLongData(): Frame | undefined {
    if (this.count !== 3) return undefined;
    const { argumentBytes, starts, ends, argumentCount } = this.#request;
    if (ends[2] - starts[2] <= PIECE_BYTES) return undefined;
    const frame = new Frame({ argumentBytes, starts, ends, argumentCount });
    frame.#readName();
    return frame.name === 'DATA' ? frame : undefined;
  }

  #readName(): void {
    const { argumentBytes, starts, ends } = this.#request;
    this.name = '';
    // Decoding a view of so few bytes costs more than all other checks of a short frame.
    const end = Math.min(ends[0], starts[0] + NAME_BYTES_MAX);
    for (let at = starts[0]; at < end; at++) this.name += String.fromCharCode(argumentBytes[at]);
  }
}

/** Parses a connection's bytes into frames. */
export class FrameReader {
  readonly #reader: RequestReader;
  readonly #frame: Frame;
  readonly #onFrame: (frame: Frame) => string | undefined;
  readonly #hasEnough: () => boolean;
  readonly #onLongData: ((frame: Frame) => string | undefined) | undefined;

  /**
   * @param onFrame returns an error message if the frame is invalid
   * @param hasEnough whether to pause before the next frame, until `resume`
   * @param onLongData replaces `onFrame` for long `DATA` frames, and must verify them itself
   */
  constructor(
    frameBytesMax: number,
    onFrame: (frame: Frame) => string | undefined,
    hasEnough: () => boolean = () => false,
    onLongData?: (frame: Frame) => string | undefined,
  ) {
    const limits = {
      argumentCountMax: ARGUMENT_COUNT_MAX,
      argumentBytesMax: frameBytesMax,
      requestBytesMax: frameBytesMax,
      lineBytesMax: 1024,
    };
    this.#reader = new RequestReader(limits, CARRY_BYTES_KEPT);
    this.#frame = new Frame(this.#reader.request);
    this.#onFrame = onFrame;
    this.#hasEnough = hasEnough;
    this.#onLongData = onLongData;
  }

  get bytesBuffered(): number {
    return this.#reader.bytesCarried;
  }

  /** @returns the reason to close the connection, if any */
  push(bytes: Uint8Array, start: number, end: number): string | undefined {
    this.#reader.push(bytes, start, end);
    return this.resume();
  }

  /** Keeps the bytes of the current frame valid after its handler; false if they must be copied. */
  giveAway(): boolean {
    return this.#reader.giveAway();
  }

  /** Continues with the buffered bytes. */
  resume(): string | undefined {
    while (!this.#hasEnough()) {
      const code = this.#reader.next();
      if (code === INCOMPLETE) break;
      if (code !== REQUEST) return this.#reader.request.errorText;
      const message = this.#take(this.#frame);
      if (message !== undefined) return message;
    }
    this.#reader.finish();
    return undefined;
  }

  #take(frame: Frame): string | undefined {
    const long = this.#onLongData && frame.asLongData();
    if (long !== undefined) return this.#onLongData?.(long);
    return frame.checks() ? this.#onFrame(frame) : CORRUPT;
  }
}

/** Parses the history of a `STREAM` frame; undefined if it is invalid. */
export function partsOf(frame: Frame): StreamPosition[] | undefined {
  const parts: StreamPosition[] = [];
  for (let index = 4; index + 1 < frame.count; index += 2) {
    const epoch = frame.number(index);
    const offset = frame.number(index + 1);
    const before = parts.at(-1) ?? { epoch: -1, offset: 0 };
    const isInOrder = epoch > before.epoch && offset >= before.offset;
    if (!isInOrder || epoch > frame.number(2)) return undefined;
    parts.push({ epoch: asEpoch(epoch), offset });
  }
  return parts.length === 0 ? undefined : parts;
}
