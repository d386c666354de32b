/**
 * A connection opened by another peer: validates its handshake, then delivers its messages.
 *
 * Any invalid input closes the connection with an error that gives the reason. The sender
 * reconnects, and Raft resends what was lost.
 */
import { OutputBuffer, type Connection, type Runtime, type Timer } from '../base/runtime/index.ts';
import {
  INCOMPLETE,
  REQUEST,
  type RequestParser,
  RequestReader,
  writeError,
  writeSimpleString,
} from '../base/resp/index.ts';
import { decodeMessage } from './transport-codec.ts';
import {
  CHECKSUM_BYTES,
  HELLO,
  connectionSeed,
  type Hello,
  MESSAGE,
  parseHello,
  PING,
  unframed,
  VERSION_MAX,
  VERSION_MIN,
  writeWelcome,
} from './transport-frames.ts';
import type { Message } from './types.ts';

export interface InboundLimits {
  /** A longer message is a protocol error. */
  readonly messageBytesMax: number;
  /** Time limit for the handshake. */
  readonly greetingTimeoutMs: number;
  /** A connection that is idle for this long is closed. */
  readonly idleMaxMs: number;
}

/** What the transport decides about a connection. */
export interface InboundHandler {
  /** The reason to refuse the handshake, or undefined to accept it. */
  checkHello(hello: Hello): string | undefined;
  onMessage(message: Message): void;
  onClose(): void;
}

const decoder = new TextDecoder();

const ARGUMENTS_MAX = 16;
const HELLO_LINE_BYTES_MAX = 4096;

export class Inbound {
  /** Set once the handshake is accepted. */
  hello: Hello | undefined;
  readonly #runtime: Pick<Runtime, 'log' | 'random' | 'timers'>;
  readonly #limits: InboundLimits;
  readonly #store: string;
  readonly #handler: InboundHandler;
  readonly #connection: Connection;
  readonly #reader: RequestReader;
  readonly #output = new OutputBuffer(1024);
  #seed = 0;
  #takenCount = 0;
  #hasArrived = false;
  #isEnded = false;
  #timer: Timer;

  constructor(
    runtime: Pick<Runtime, 'log' | 'random' | 'timers'>,
    limits: InboundLimits,
    store: string,
    handler: InboundHandler,
    connection: Connection,
  ) {
    this.#runtime = runtime;
    this.#limits = limits;
    this.#store = store;
    this.#handler = handler;
    this.#connection = connection;
    this.#reader = new RequestReader({
      argumentCountMax: ARGUMENTS_MAX,
      argumentBytesMax: limits.messageBytesMax + CHECKSUM_BYTES,
      requestBytesMax: limits.messageBytesMax + HELLO_LINE_BYTES_MAX,
      lineBytesMax: HELLO_LINE_BYTES_MAX,
    });
    this.#timer = runtime.timers.after(limits.greetingTimeoutMs, () =>
      this.#refuse('the handshake timed out'),
    );
    connection.start({
      onData: (bytes, start, end) => this.take(bytes, start, end),
      onDrain: () => {},
      onEnd: () => this.end(),
      onClose: () => this.end(),
    });
  }

  /** Bytes of the connection, in order. */
  take(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isEnded) return;
    this.#hasArrived = true;
    this.#reader.push(bytes, start, end);
    for (;;) {
      const code = this.#reader.next();
      if (code === INCOMPLETE) break;
      if (code === REQUEST) this.#takeRequest(this.#reader.request);
      else this.#refuse(this.#reader.request.errorText);
      if (this.#isEnded) return;
    }
    this.#reader.finish();
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#timer.cancel();
    this.#connection.destroy();
    this.#handler.onClose();
  }

  #takeRequest(request: RequestParser): void {
    const name = textOf(request, 0);
    if (this.hello === undefined) {
      if (name === HELLO) this.#takeHello(request);
      else this.#refuse(`expected ${HELLO}: this port is for peers of a cachectl cluster`);
    } else if (name === MESSAGE && request.argumentCount === 2) {
      this.#takeMessage(request, this.hello);
    } else if (name === PING) {
      writeSimpleString(this.#output, 'PONG');
      this.#connection.send(this.#output);
    } else {
      this.#refuse('not a request between peers');
    }
  }

  #takeHello(request: RequestParser): void {
    const args = Array.from({ length: request.argumentCount }, (_, index) =>
      textOf(request, index),
    );
    const hello = parseHello(args);
    if (hello === undefined) {
      this.#refuse(`malformed ${HELLO} message`);
      return;
    }
    const isVersionShared = hello.versionMin <= VERSION_MAX && hello.versionMax >= VERSION_MIN;
    const reason = isVersionShared
      ? this.#handler.checkHello(hello)
      : `this peer speaks versions ${VERSION_MIN} to ${VERSION_MAX} of the protocol, and the other ${hello.versionMin} to ${hello.versionMax}: update the older one`;
    if (reason !== undefined) {
      this.#refuse(reason);
      return;
    }
    this.hello = hello;
    const nonce = this.#runtime.random.uint32();
    this.#seed = connectionSeed(hello, nonce);
    const version = Math.min(hello.versionMax, VERSION_MAX);
    writeWelcome(this.#output, { version, nonce }, this.#store);
    this.#connection.send(this.#output);
    this.#watch();
  }

  #takeMessage(request: RequestParser, hello: Hello): void {
    // Copy, because the connection reuses its buffer and the message keeps views.
    const framed = request.argumentBytes.slice(request.starts[1], request.ends[1]);
    const bytes = unframed(framed, this.#seed, this.#takenCount);
    this.#takenCount += 1;
    if (bytes === undefined) {
      this.#refuse('a message is corrupt or belongs to another connection');
      return;
    }
    const { cluster, from, to } = hello;
    const message = decodeMessage(bytes, { cluster, from, to });
    if (message === undefined) this.#refuse('malformed message');
    else this.#handler.onMessage(message);
  }

  /** Closes the connection if its peer has silently disappeared. */
  #watch(): void {
    this.#timer.cancel();
    this.#hasArrived = false;
    this.#timer = this.#runtime.timers.after(this.#limits.idleMaxMs, () => {
      if (this.#hasArrived) this.#watch();
      else this.end();
    });
  }

  #refuse(reason: string): void {
    const { host, port } = this.#connection.remote;
    const peer = this.hello?.from;
    this.#runtime.log.write('warn', 'connection rejected', { host, port, peer, reason });
    writeError(this.#output, `REFUSED ${reason}`);
    this.#connection.send(this.#output);
    this.#isEnded = true;
    this.#timer.cancel();
    this.#connection.close();
    this.#handler.onClose();
  }
}

function textOf(request: RequestParser, index: number): string {
  const { argumentBytes, starts, ends } = request;
  return decoder.decode(argumentBytes.subarray(starts[index], ends[index]));
}
