/**
 * A RESP connection that reconnects in the background and never repeats a request. While it is not
 * ready, calls fail at once, so a client does not wait for a lost server more than once.
 */
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import {
  encodeRequest,
  REPLY,
  ReplyError,
  ReplyParser,
  type Reply,
} from '../../src/base/resp/index.ts';
import { OutputBuffer, type Address } from '../../src/base/runtime/index.ts';

const GREETING_MS = 3000;
/** After a failed attempt. Like client libraries, it replaces a working connection without that pause. */
const RECONNECT_MS = 200;

export interface Access {
  readonly tls: SecureContext | undefined;
  /** The connection is ready once this request has succeeded. */
  readonly greeting: readonly string[];
}

export class Connection {
  readonly address: Address;
  readonly #access: Access;
  readonly #waiting: Array<(reply: Reply) => void> = [];
  #socket: Socket;
  #isReady = false;
  #isClosed = false;

  constructor(address: Address, access: Access) {
    this.address = address;
    this.#access = access;
    this.#socket = this.#open();
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** Failures are replies too: `UNSENT`, or `NOREPLY` if the outcome is unknown. */
  call(request: readonly string[], timeoutMs: number): Promise<Reply> {
    if (!this.#isReady) return Promise.resolve(new ReplyError('UNSENT not connected'));
    return this.#send(this.#socket, request, timeoutMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  #open(): Socket {
    const { tls: secureContext, greeting } = this.#access;
    const socket =
      secureContext === undefined
        ? connect(this.address)
        : connectTls({ ...this.address, secureContext });
    const parser = new ReplyParser();
    socket.setNoDelay(true);
    socket.on('data', (bytes: Buffer) => {
      parser.push(bytes, 0, bytes.length);
      while (parser.next() === REPLY) this.#waiting.shift()?.(parser.reply);
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#closed());
    void this.#greet(socket, greeting);
    return socket;
  }

  async #greet(socket: Socket, greeting: readonly string[]): Promise<void> {
    if ((await this.#send(socket, greeting, GREETING_MS)) instanceof ReplyError) socket.destroy();
    else this.#isReady = true;
  }

  #closed(): void {
    const pauseMs = this.#isReady ? 0 : RECONNECT_MS;
    this.#isReady = false;
    for (const resolve of this.#waiting.splice(0))
      resolve(new ReplyError('NOREPLY timed out or closed'));
    setTimeout(() => {
      if (!this.#isClosed) this.#socket = this.#open();
    }, pauseMs);
  }

  #send(socket: Socket, request: readonly string[], timeoutMs: number): Promise<Reply> {
    const output = new OutputBuffer(128);
    encodeRequest(output, request);
    socket.write(output.view());
    return new Promise((resolve) => {
      const timer = setTimeout(() => socket.destroy(), timeoutMs);
      this.#waiting.push((reply) => {
        clearTimeout(timer);
        resolve(reply);
      });
    });
  }
}
