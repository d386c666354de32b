/** A client that returns raw replies, to compare two servers byte by byte. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { encodeRequest } from '../../src/base/resp/index.ts';
import { OutputBuffer } from '../../src/base/runtime/index.ts';

export type Argument = string | Uint8Array;
export type Request = readonly Argument[];

const PUSH = 0x3e;
const REPLY_TIMEOUT_MS = 120_000;

export function encodeAll(requests: readonly Request[]): Uint8Array {
  const out = new OutputBuffer();
  for (const request of requests) encodeRequest(out, request);
  return out.view();
}

export class WireClient implements AsyncDisposable {
  /** Push messages, in order of arrival. */
  readonly pushes: Buffer[] = [];
  /** Set once the server has closed the connection. */
  isClosed = false;
  readonly #socket: Socket;
  #unread: Buffer = Buffer.alloc(0);
  readonly #progress: Progress = { end: 0, left: 1 };
  #store = Buffer.allocUnsafeSlow(0);
  #replies: Buffer[] = [];
  #wanted = 0;
  #markers = 0;
  #wake: () => void = () => {};

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (bytes: Buffer) => this.#take(bytes));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.isClosed = true;
      this.#wake();
    });
  }

  /** @param localAddress which address of this machine the server sees */
  static async to(port: number, localAddress = '127.0.0.1'): Promise<WireClient> {
    const socket = connect({ host: '127.0.0.1', port, localAddress, noDelay: true });
    await once(socket, 'connect');
    return new WireClient(socket);
  }

  /** @param ca the CA that signed the server's certificate */
  static async overTls(port: number, ca: Buffer): Promise<WireClient> {
    const socket = connectTls({ host: '127.0.0.1', port, ca }).setNoDelay();
    await once(socket, 'secureConnect');
    return new WireClient(socket);
  }

  /** Sends requests in one write. Returns one reply each, or fewer if the connection closes. */
  async exchange(requests: readonly Request[]): Promise<Buffer[]> {
    return this.exchangeBytes(encodeAll(requests), requests.length);
  }

  async exchangeBytes(bytes: Uint8Array, replyCount: number): Promise<Buffer[]> {
    this.#wanted = replyCount;
    const arrived = new Promise<void>((resolve) => (this.#wake = resolve));
    if (!this.isClosed) {
      this.#socket.write(bytes);
      if (replyCount > this.#replies.length) await this.#awaitReplies(arrived, bytes);
    }
    return this.#replies.splice(0, replyCount);
  }

  /** Closes the connection on timeout, so that the caller fails on the missing replies. */
  async #awaitReplies(arrived: Promise<void>, sent: Uint8Array): Promise<void> {
    const timer = setTimeout(() => {
      const request = JSON.stringify(Buffer.from(sent.subarray(0, 200)).toString());
      console.error(`only ${this.#replies.length} of ${this.#wanted} replies came to ${request}`);
      this.#socket.destroy();
    }, REPLY_TIMEOUT_MS).unref();
    await arrived;
    clearTimeout(timer);
  }

  /** Stops reading from the socket. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** The reply to one request. */
  async ask(...request: Argument[]): Promise<Buffer> {
    const [reply] = await this.exchange([request]);
    return reply ?? Buffer.from('(closed)');
  }

  /** All replies to a request, which may be none or several. A trailing PING marks the end. */
  async askAll(...request: Argument[]): Promise<Buffer[]> {
    return this.askSeveral([request]);
  }

  /** Like `askAll`, for several requests that are sent in one write. */
  async askSeveral(requests: readonly Request[]): Promise<Buffer[]> {
    const marker = `after ${this.#markers++}`;
    const replies: Buffer[] = [];
    let bytes = encodeAll([...requests, ['PING', marker]]);
    for (;;) {
      const [reply] = await this.exchangeBytes(bytes, 1);
      if (reply === undefined || reply.includes(marker)) return replies;
      replies.push(reply);
      bytes = new Uint8Array(0);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket.destroy();
    if (!this.isClosed) await once(this.#socket, 'close');
  }

  /** Grows by doubling, so that a long reply is not copied again for each chunk. */
  #appended(bytes: Buffer): Buffer {
    const length = this.#unread.length + bytes.length;
    let start = this.#unread.byteOffset;
    if (this.#unread.buffer !== this.#store.buffer || start + length > this.#store.length) {
      this.#store = Buffer.allocUnsafeSlow(2 * length);
      this.#unread.copy(this.#store);
      start = 0;
    }
    bytes.copy(this.#store, start + this.#unread.length);
    return this.#store.subarray(start, start + length);
  }

  #take(bytes: Buffer): void {
    this.#unread = this.#unread.length === 0 ? bytes : this.#appended(bytes);
    let start = 0;
    while (advance(this.#unread, this.#progress)) {
      const { end } = this.#progress;
      const reply = Buffer.from(this.#unread.subarray(start, end));
      if (reply[0] === PUSH) this.pushes.push(reply);
      else this.#replies.push(reply);
      start = end;
      this.#progress.left = 1;
    }
    this.#progress.end -= start;
    this.#unread = this.#unread.subarray(start);
    if (this.#replies.length >= this.#wanted) this.#wake();
  }
}

/** The parse position in a reply, and the number of values that remain. */
interface Progress {
  end: number;
  left: number;
}

/** Continues parsing, and returns whether the reply is complete. */
function advance(bytes: Buffer, progress: Progress): boolean {
  for (; progress.left > 0; progress.left--) {
    const lineEnd = bytes.indexOf('\r\n', progress.end);
    if (lineEnd === -1) return false;
    const type = String.fromCharCode(bytes[progress.end]);
    const count = Number(bytes.toString('latin1', progress.end + 1, lineEnd));
    const end = lineEnd + 2 + ('$!='.includes(type) && count >= 0 ? count + 2 : 0);
    if (end > bytes.length) return false;
    progress.end = end;
    if ('*%~>|'.includes(type) && count > 0)
      progress.left += '%|'.includes(type) ? count * 2 : count;
  }
  return true;
}

/** The raw elements of an array, set, map or push. */
export function elementsOf(reply: Buffer): Buffer[] {
  const elements: Buffer[] = [];
  let start = reply.indexOf('\r\n') + 2;
  while (start < reply.length) {
    const progress = { end: start, left: 1 };
    if (!advance(reply, progress)) throw new Error('the reply is cut off');
    elements.push(reply.subarray(start, progress.end));
    start = progress.end;
  }
  return elements;
}
