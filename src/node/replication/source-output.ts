/**
 * The output of a `SourceLink`. A `DATA` frame with a `LongBlock` is copied, checksummed and sent a
 * piece at a time, as the connection accepts it. The bytes are those of any other frame, so a follower
 * applies none of it unless all arrives. Later frames wait behind it.
 */
import { invariant, OutputBuffer, type Connection } from '../../base/runtime/index.ts';
import { FrameInPieces } from './frames.ts';
import type { LongBlock } from './long-block.ts';

/** The most that may be queued on the connection. */
const QUEUED_BYTES_MAX = 1024 * 1024;
/** The most sent in one turn, so that other connections are served too. */
export const TURN_BYTES = 512 * 1024;

interface LongData {
  readonly frame: FrameInPieces;
  /** Its next bytes, and at first the frames before it. */
  readonly out: OutputBuffer;
  readonly block: LongBlock;
  offset: number;
}

export class SourceOutput {
  /** Frames that wait for `send`. */
  readonly out = OutputBuffer.borrowing(64 * 1024);
  readonly #connection: Pick<Connection, 'send' | 'bytesQueued'>;
  readonly #sendLater: () => void;
  #long: LongData | undefined;

  /** @param sendLater requests a call of `send` in the next turn. Also call it on a drain. */
  constructor(connection: Pick<Connection, 'send' | 'bytesQueued'>, sendLater: () => void) {
    this.#connection = connection;
    this.#sendLater = sendLater;
  }

  get isInLongFrame(): boolean {
    return this.#long !== undefined;
  }

  /** Whether the network is not keeping up. */
  get isBehind(): boolean {
    return this.isInLongFrame || this.#connection.bytesQueued >= QUEUED_BYTES_MAX;
  }

  /** Whether `out` should get no more effects before a `send`. */
  get isFull(): boolean {
    return this.isInLongFrame || this.out.length >= QUEUED_BYTES_MAX;
  }

  /** Whether the connection can take more than is in `out`. */
  get hasRoom(): boolean {
    return !this.isInLongFrame && this.#connection.bytesQueued + this.out.length < QUEUED_BYTES_MAX;
  }

  /** Begins a `DATA` frame with the block's effects from `offset` on, after the frames in `out`. */
  beginLong(table: Uint8Array, block: LongBlock, offset: number): void {
    invariant(this.#long === undefined, 'a frame begins within another');
    const out = OutputBuffer.borrowing(1024);
    out.append(this.out.bytes, 0, this.out.length);
    this.out.clear();
    const frame = new FrameInPieces(out, ['DATA', table], block.length - offset);
    this.#long = { frame, out, block: block.retain(), offset };
    this.#sendLater();
  }

  send(): void {
    if (this.#long !== undefined) this.#sendPieces(this.#long);
    if (this.#long === undefined && this.out.length > 0) this.#connection.send(this.out);
  }

  /** Call when the connection has closed. */
  close(): void {
    this.#long?.block.release();
    this.#long = undefined;
  }

  #sendPieces(long: LongData): void {
    const { frame, out, block } = long;
    const until = long.offset + TURN_BYTES;
    while (this.#long === long && long.offset < until) {
      if (this.#connection.bytesQueued >= QUEUED_BYTES_MAX) return;
      const length = block.copyPiece(long.offset, out);
      long.offset += length;
      frame.added(length);
      if (long.offset === block.length) this.close();
      this.#connection.send(out);
    }
    this.#sendLater();
  }
}
