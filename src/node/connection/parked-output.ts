/** One client's replies and messages, in order, that are sent at the end of the turn. */
import type { Connection, OutputBuffer } from '../../base/runtime/index.ts';
import type { Outputs, Pieces } from './outputs.ts';
import { SharedMessages } from './shared-messages.ts';

/** Messages are sent early once this much has accumulated. */
const BYTES_ENOUGH = 6 * 1024;

export class ParkedOutput {
  readonly #outputs: Outputs;
  /** Replies in the array that they were written to. They precede the pieces. */
  #whole: OutputBuffer | undefined;
  readonly #pieces: Pieces = { first: 0, last: 0, bytes: 0 };
  /** Messages shared with other clients. They follow the pieces. */
  #shared: SharedMessages | undefined;

  constructor(outputs: Outputs) {
    this.#outputs = outputs;
  }

  get bytes(): number {
    return (this.#whole?.length ?? 0) + this.#pieces.bytes + (this.#shared?.bytes ?? 0);
  }

  get isFull(): boolean {
    return this.bytes >= BYTES_ENOUGH;
  }

  /** Moves the content of `output` here; false if the parked output must be sent first. */
  add(output: OutputBuffer): boolean {
    if (this.#shared === undefined) return this.#outputs.park(this.#pieces, output);
    if (output.length > BYTES_ENOUGH) return false;
    // Otherwise a client that gets own and shared messages in turn would cost a write for each.
    this.#shared = new SharedMessages(output.bytes.slice(0, output.length), this.#shared);
    output.clear();
    return true;
  }

  /** Like `add`, for a batch's replies. `output` may get another array. */
  addReplies(output: OutputBuffer, connection: Pick<Connection, 'sendFrom'>): boolean {
    if (connection.sendFrom === undefined || this.bytes > 0) return this.add(output);
    this.#whole = this.#outputs.parkWhole(output);
    return this.#whole !== undefined || this.add(output);
  }

  /** @param message a single one */
  addShared(message: SharedMessages): void {
    this.#shared = this.#shared?.followedBy(message.last) ?? message;
  }

  /** Moves all of it to the end of `output`. */
  moveTo(output: OutputBuffer): void {
    const whole = this.#takeWhole();
    if (whole !== undefined) {
      output.append(whole.bytes, 0, whole.length);
      this.#outputs.recycleWhole(whole);
    }
    if (this.#pieces.bytes > 0) this.#outputs.unparkTo(this.#pieces, output);
    this.#takeShared()?.appendTo(output);
  }

  /** Sends all of it without a copy, if that is possible. There must be some. */
  sendInPlace(connection: Pick<Connection, 'sendFrom'>): boolean {
    if (this.#shared !== undefined) return false;
    const whole = this.#whole;
    if (whole === undefined) return this.#outputs.sendInPlace(this.#pieces, connection);
    if (this.#pieces.bytes > 0 || connection.sendFrom === undefined) return false;
    this.#whole = undefined;
    connection.sendFrom(whole.bytes, 0, whole.length);
    this.#outputs.recycleWhole(whole);
    return true;
  }

  /** The next part, to be sent at once; undefined if there is none. */
  take(): OutputBuffer | undefined {
    const whole = this.#takeWhole();
    if (whole !== undefined) {
      const fitted = this.#outputs.fitted(whole);
      this.#outputs.recycleWhole(whole);
      return fitted;
    }
    if (this.#pieces.bytes > 0) return this.#outputs.unpark(this.#pieces);
    const messages = this.#takeShared();
    return messages === undefined ? undefined : this.#outputs.shared(messages);
  }

  #takeWhole(): OutputBuffer | undefined {
    const whole = this.#whole;
    this.#whole = undefined;
    return whole;
  }

  #takeShared(): SharedMessages | undefined {
    const messages = this.#shared;
    this.#shared = undefined;
    return messages;
  }
}
