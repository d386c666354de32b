/** One client's replies and messages, in order, that are sent at the end of the turn. */
import type { Connection, OutputBuffer } from '../../base/runtime/index.ts';
import type { Outputs, Pieces } from './outputs.ts';

/** Messages are sent early once this much has accumulated. */
const BYTES_ENOUGH = 6 * 1024;

export class ParkedOutput {
  readonly #outputs: Outputs;
  readonly #pieces: Pieces = { first: 0, last: 0, bytes: 0 };
  /** Messages shared with other clients. They follow the pieces. */
  #shared: Array<Uint8Array<ArrayBuffer>> | undefined;
  #sharedBytes = 0;

  constructor(outputs: Outputs) {
    this.#outputs = outputs;
  }

  get bytes(): number {
    return this.#pieces.bytes + this.#sharedBytes;
  }

  get isFull(): boolean {
    return this.bytes >= BYTES_ENOUGH;
  }

  /** Moves the content of `output` here; false if the parked output must be sent first. */
  add(output: OutputBuffer): boolean {
    return this.#shared === undefined && this.#outputs.park(this.#pieces, output);
  }

  /** Adds a message, which must not be modified afterwards. */
  addShared(message: Uint8Array<ArrayBuffer>): void {
    (this.#shared ??= []).push(message);
    this.#sharedBytes += message.length;
  }

  /** Moves all of it to the end of `output`. */
  moveTo(output: OutputBuffer): void {
    if (this.#pieces.bytes > 0) this.#outputs.unparkTo(this.#pieces, output);
    for (const message of this.#takeShared()) output.append(message);
  }

  /** Sends all of it without a copy, if that is possible. There must be some. */
  sendInPlace(connection: Pick<Connection, 'sendFrom'>): boolean {
    return this.#shared === undefined && this.#outputs.sendInPlace(this.#pieces, connection);
  }

  /** The next part, to be sent at once; undefined if there is none. */
  take(): OutputBuffer | undefined {
    if (this.#pieces.bytes > 0) return this.#outputs.unpark(this.#pieces);
    return this.#shared === undefined ? undefined : this.#outputs.shared(this.#takeShared());
  }

  #takeShared(): ReadonlyArray<Uint8Array<ArrayBuffer>> {
    const messages = this.#shared ?? [];
    this.#shared = undefined;
    this.#sharedBytes = 0;
    return messages;
  }
}
