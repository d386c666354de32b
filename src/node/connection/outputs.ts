/**
 * Output buffers shared by all clients. With thousands of clients, a buffer for each would take
 * more memory than the data of a small node.
 *
 * Replies that wait for the end of the turn are "parked". If the connection encrypts them, and so never
 * keeps their array, that array is exchanged for an empty one: the reply is not copied. Otherwise they
 * are packed in one array, as a linked list of pieces for each session. Those are encrypted or copied
 * out to be sent, so the network never reads memory that is being written, and a slow client pins only
 * about its output's length. A message for many clients is one array for all of them.
 */
import {
  copyBytes,
  invariant,
  OutputBuffer,
  SharedOutput,
  withView,
  type Connection,
} from '../../base/runtime/index.ts';
import { ForwardedReplies } from './forwarded-replies.ts';
import { LentValues } from './lent-values.ts';
import type { SharedMessages } from './shared-messages.ts';

const PARKED_BYTES = 256 * 1024;
/** Each piece starts with the offset of the client's next piece (or 0) and its own length. */
const PIECE_HEADER_BYTES = 8;
/** Longer output is sent without copying. */
const FITTED_BYTES_MAX = 16 * 1024;
/** A spare buffer starts with this size, and keeps up to the second. */
const SPARE_BYTES = 1024;
const SPARE_BYTES_KEPT = 8 * 1024;
const SPARE_MAX = 512;
/** Shorter output is copied in less time than an exchange takes. */
const EXCHANGED_BYTES_MIN = 256;
/** The most arrays that are out for exchange, and their largest size. */
const EXCHANGED_MAX = 32;
const EXCHANGED_CAPACITY_MAX = 64 * 1024;

/** Where a client's parked pieces are. */
export interface Pieces {
  first: number;
  last: number;
  bytes: number;
}

export class Outputs {
  readonly #octets = withView(new Uint8Array(PARKED_BYTES));
  readonly #words = new Int32Array(this.#octets.buffer);
  #end = PIECE_HEADER_BYTES;
  /** Clients that have parked output. */
  #clients = 0;
  /** Reusable buffers, indexed by the log2 of their capacity. */
  readonly #fitting: OutputBuffer[] = [];
  readonly #shared = new SharedOutput();
  readonly #spare: OutputBuffer[] = [];
  readonly #spareForwarded: ForwardedReplies[] = [];
  readonly #exchangeable: OutputBuffer[] = [];
  #exchanged = 0;
  readonly lent = new LentValues();
  /** Scratch space for encoding a pushed message. */
  readonly message = new OutputBuffer(FITTED_BYTES_MAX);

  /** Moves `output` to a client's parked pieces; false if it does not fit and must be sent now. */
  park(pieces: Pieces, output: OutputBuffer): boolean {
    const { length } = output;
    const at = this.#end;
    const start = at + PIECE_HEADER_BYTES;
    if (length > FITTED_BYTES_MAX || start + length > PARKED_BYTES) return false;
    copyBytes(output.bytes, 0, this.#octets, start, length);
    output.clear();
    this.#words[at >>> 2] = 0;
    this.#words[(at >>> 2) + 1] = length;
    this.#end = (start + length + 3) & ~3;
    if (pieces.bytes === 0) {
      this.#clients++;
      pieces.first = at;
    } else {
      this.#words[pieces.last >>> 2] = at;
    }
    pieces.last = at;
    pieces.bytes += length;
    return true;
  }

  /** Moves `output` to another buffer without a copy, if that pays. Return it with `recycleWhole`. */
  parkWhole(output: OutputBuffer): OutputBuffer | undefined {
    if (output.length < EXCHANGED_BYTES_MIN || output.length > FITTED_BYTES_MAX) return undefined;
    if (output.bytes.length > EXCHANGED_CAPACITY_MAX || this.#exchanged === EXCHANGED_MAX)
      return undefined;
    this.#exchanged++;
    const whole = this.#exchangeable.pop() ?? new OutputBuffer(FITTED_BYTES_MAX);
    whole.exchange(output);
    return whole;
  }

  recycleWhole(whole: OutputBuffer): void {
    whole.clear();
    this.#exchanged--;
    this.#exchangeable.push(whole);
  }

  /** Takes a client's parked output, which must be sent at once. */
  unpark(pieces: Pieces): OutputBuffer {
    const output = this.#fit(pieces.bytes);
    this.unparkTo(pieces, output);
    return output;
  }

  /** Moves a client's parked output to the end of `output`. */
  unparkTo(pieces: Pieces, output: OutputBuffer): void {
    for (let at = pieces.first; at !== 0; at = this.#words[at >>> 2]) {
      const start = at + PIECE_HEADER_BYTES;
      output.append(this.#octets, start, start + this.#words[(at >>> 2) + 1]);
    }
    this.#forget(pieces);
  }

  /** Sends a client's parked output from where it is, if that is one piece and the connection can. */
  sendInPlace(pieces: Pieces, connection: Pick<Connection, 'sendFrom'>): boolean {
    if (connection.sendFrom === undefined || pieces.first !== pieces.last) return false;
    const start = pieces.first + PIECE_HEADER_BYTES;
    connection.sendFrom(this.#octets, start, start + pieces.bytes);
    this.#forget(pieces);
    return true;
  }

  #forget(pieces: Pieces): void {
    pieces.first = 0;
    pieces.bytes = 0;
    if (--this.#clients === 0) this.#end = PIECE_HEADER_BYTES;
  }

  /** Moves `output` to a buffer of about its size, which must be sent at once. */
  fitted(output: OutputBuffer): OutputBuffer {
    const { bytes, length } = output;
    if (length > FITTED_BYTES_MAX) return output;
    const fitting = this.#fit(length);
    fitting.append(bytes, 0, length);
    output.clear();
    return fitting;
  }

  /** Wraps messages for several clients, to be sent at once. They must not be modified. */
  shared(messages: SharedMessages): OutputBuffer {
    if (messages.isSingle) return this.#shared.show(messages.last);
    const output = this.#fit(messages.bytes);
    messages.appendTo(output);
    return output;
  }

  /** Lends an empty buffer until `recycle`. */
  take(): OutputBuffer {
    return this.#spare.pop() ?? OutputBuffer.borrowing(SPARE_BYTES, SPARE_BYTES_KEPT);
  }

  /** Takes back a buffer whose content was sent. */
  recycle(output: OutputBuffer): void {
    invariant(output.length === 0, 'a recycled buffer is not empty');
    if (this.#spare.length < SPARE_MAX) this.#spare.push(output);
  }

  /** For forwarded replies, until `recycleForwarded`. */
  takeForwarded(): ForwardedReplies {
    return this.#spareForwarded.pop() ?? new ForwardedReplies(this);
  }

  /** It must be empty, with no reply still expected. */
  recycleForwarded(forwarded: ForwardedReplies): void {
    invariant(forwarded.ready.length === 0, 'recycled replies still hold output');
    if (this.#spareForwarded.length < SPARE_MAX) this.#spareForwarded.push(forwarded);
  }

  #fit(bytes: number): OutputBuffer {
    const power = 32 - Math.clz32(Math.max(bytes, 64) - 1);
    return (this.#fitting[power] ??= new OutputBuffer(2 ** power));
  }
}
