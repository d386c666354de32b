/**
 * What two nodes say to each other about shards, on a connection that the follower opens. Both
 * sides send RESP arrays; the last element is a checksum of all bytes from the first element to the
 * end of the one before, since what one node tells another becomes its data.
 *
 * Follower to source:
 *
 *     HELLO version cluster node secret knows… who it is, and `collections` and `one-shard` if it knows
 *                                            these, and namespaces with all keys in one shard
 *     FOLLOW shard epoch at-epoch at-offset  wants the stream of the shard's primary of `epoch`
 *     LACKS shard                            has no room for a part of it, until its next copy
 *     READY shard copy at                    takes the copy from now on
 *     ACK at table                           how far it has applied which stream; see `rows.ts`.
 *                                            `at` is its clock, which the source says again
 *     STEPPED step worked                    has applied all of a copy up to this step, which took it
 *                                            so many microseconds
 *     UNFOLLOW shard
 *
 * Source to follower:
 *
 *     WELCOME version node
 *     STREAM shard epoch offset (epoch offset)…   goes on at `offset`; then the history's parts
 *     COPY shard epoch copy                       must begin anew: wants READY
 *     ITEMS step (shard copy effects)…            of copies; wants STEPPED
 *     COPIED shard copy offset at                 whole once all before `offset` is applied
 *     DATA table effects                          of the streams; see `rows.ts`
 *     ASK                                         wants an ACK at once
 *     TICK at (shard epoch offset copied total)…  the stream's end now, after all sent before, of
 *                                                 streams of which no DATA has told it just before.
 *                                                 What was written before `at` is in what was told;
 *                                                 0: not known
 *     REFUSED shard epoch words                   of the FOLLOW of that epoch; of HELLO with 0 0
 *
 * To a witness, on a connection without HELLO, and its answer (see `node/witness`):
 *
 *     PROMISE witness-boot boot map-epoch lease-ms at node
 *     PROMISED at
 *
 * Anything that does not check ends the connection.
 */
import {
  ARGUMENT_BYTES_CEILING,
  INCOMPLETE,
  REQUEST,
  type RequestParser,
  RequestReader,
  writeArrayHeader,
  writeBulk,
  writeBulkInteger,
  writeBulkPieces,
  writeBulkText,
} from '../../resp/index.ts';
import { asShardId, SLOT_COUNT, type ShardId } from '../../cluster/index.ts';
import type { OutputBuffer } from '../../runtime/index.ts';
import { parseSmallInteger } from '../command/numbers.ts';
import { checksumOf } from './checksum.ts';

export const REPLICATION_VERSION = 8;
/** A follower that does not say so is of a release without them. */
export const KNOWS_COLLECTIONS = 'collections';
/** The same of namespaces that keep all keys in one shard. */
export const KNOWS_ONE_SHARD = 'one-shard';

/** Memory follows what has arrived, not what was declared. */
export const FRAME_BYTES_MAX = ARGUMENT_BYTES_CEILING;

const ARGUMENT_COUNT_MAX = 64 * 1024;
/** Under load nearly each frame is cut somewhere: memory of its own would call the collector. */
const CARRY_BYTES_KEPT = 512 * 1024;
const LINE_END_BYTES = 2;
/** No frame has so long a name. */
const NAME_BYTES_MAX = 32;
/** What is given in pieces arrives as one. */
export type FrameArgument = string | number | Uint8Array | readonly Uint8Array[];

/** Appends a frame. Its first argument is its name, in ASCII. */
export function writeFrame(out: OutputBuffer, args: readonly [string, ...FrameArgument[]]): void {
  writeArrayHeader(out, args.length + 1);
  let start = 0;
  for (const arg of args) {
    if (typeof arg === 'number' && Number.isSafeInteger(arg)) writeBulkInteger(out, arg);
    else if (typeof arg !== 'object') writeBulkText(out, String(arg));
    else if (arg instanceof Uint8Array) writeBulk(out, arg);
    else writeBulkPieces(out, arg);
    if (start === 0) start = out.length - LINE_END_BYTES - args[0].length;
  }
  const end = out.length - LINE_END_BYTES;
  writeBulkInteger(out, checksumOf(out.bytes, start, end, args.length));
}

/** A frame that has arrived; good until the handler returns. */
export class Frame {
  name = '';
  readonly #request: RequestParser;

  constructor(request: RequestParser) {
    this.#request = request;
  }

  /** Parts of the frame, less its checksum. */
  get count(): number {
    return this.#request.argumentCount - 1;
  }

  text(index: number): string {
    return Buffer.from(this.bytes(index)).toString('utf8');
  }

  /** A view, not a copy. Empty where there is no such argument. */
  bytes(index: number): Uint8Array {
    if (index >= this.count) return new Uint8Array(0);
    const { argumentBytes, starts, ends } = this.#request;
    return argumentBytes.subarray(starts[index], ends[index]);
  }

  /** A whole number that is not negative; NaN where the argument is none, or is missing. */
  number(index: number): number {
    if (index >= this.count) return NaN;
    const { argumentBytes, starts, ends } = this.#request;
    const value = parseSmallInteger(argumentBytes, starts[index], ends[index]);
    return value >= 0 ? value : NaN;
  }

  /** Undefined where the argument is no shard's number. */
  shard(index: number): ShardId | undefined {
    const number = this.number(index);
    return number < SLOT_COUNT ? asShardId(number) : undefined;
  }

  /** To be called first. */
  checks(): boolean {
    const { count } = this;
    if (count < 1) return false;
    const { argumentBytes, starts, ends } = this.#request;
    const said = parseSmallInteger(argumentBytes, starts[count], ends[count]);
    if (said !== checksumOf(argumentBytes, starts[0], ends[count - 1], count)) return false;
    this.name = '';
    // Decoding a view of so few bytes costs more than all other checks of a short frame.
    const end = Math.min(ends[0], starts[0] + NAME_BYTES_MAX);
    for (let at = starts[0]; at < end; at++) this.name += String.fromCharCode(argumentBytes[at]);
    return true;
  }
}

/** Takes frames out of a connection's bytes. */
export class FrameReader {
  readonly #reader: RequestReader;
  readonly #frame: Frame;
  readonly #onFrame: (frame: Frame) => string | undefined;
  readonly #hasEnough: () => boolean;

  /**
   * @param frameBytesMax of one frame
   * @param onFrame gives words where the frame makes no sense
   * @param hasEnough whether what comes after a frame is to wait for `goOn`
   */
  constructor(
    frameBytesMax: number,
    onFrame: (frame: Frame) => string | undefined,
    hasEnough: () => boolean = () => false,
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
  }

  /** @returns why the connection is of no more use; undefined where it is */
  push(bytes: Uint8Array, start: number, end: number): string | undefined {
    this.#reader.push(bytes, start, end);
    return this.goOn();
  }

  /** Goes on with what was left. */
  goOn(): string | undefined {
    while (!this.#hasEnough()) {
      const code = this.#reader.next();
      if (code === INCOMPLETE) break;
      if (code !== REQUEST) return this.#reader.request.errorText;
      if (!this.#frame.checks()) return 'corrupt or invalid frame';
      const words = this.#onFrame(this.#frame);
      if (words !== undefined) return words;
    }
    this.#reader.finish();
    return undefined;
  }
}
