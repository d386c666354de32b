/**
 * The client side of a pipelined connection: it connects, and matches replies to requests in order.
 *
 * - Each `expect` gets exactly one callback, with its own replies. An invalid or unsolicited reply
 *   closes the connection, so a reply never reaches the wrong caller.
 * - No request is sent before the server has accepted the greeting.
 * - It has no timers and never reconnects: its owner decides when to flush and when to give up.
 */
import {
  OutputBuffer,
  Queue,
  type Address,
  type ConnectAttempt,
  type Connection,
  type Network,
  type Security,
} from '../runtime/index.ts';
import { PUSH, type ReplyCode } from './reply-parser.ts';
import { encodeRequest } from './request-encoder.ts';
import { INCOMPLETE, PROTOCOL_ERROR } from './request-parser.ts';

/** Splits a byte stream into replies, as `ReplyParser` does. */
export interface ReplyDecoder<Reply> {
  readonly reply: Reply;
  readonly errorText: string;
  push(bytes: Uint8Array, start: number, end: number): void;
  next(): ReplyCode;
}

export interface ClientOptions<Reply> {
  readonly address: Address;
  readonly security?: Security;
  readonly decoder: ReplyDecoder<Reply>;
  /** The first request. If its reply is accepted, the owner must flush; if not, it closes. */
  readonly greeting?: { readonly request: readonly string[]; accepts(reply: Reply): boolean };
  /** Called for each chunk received, before it is decoded. */
  onData(byteCount: number): void;
  /** Sees each reply first. Returns true to consume it as a message that answers no request. */
  takeMessage?(reply: Reply, isPush: boolean): boolean;
  /** Called once, before the callbacks of the unanswered requests. */
  onClose(reason: string): void;
}

interface Batch<Reply> {
  readonly count: number;
  readonly replies: Reply[];
  readonly done: (replies: Reply[]) => void;
}

export class ClientConnection<Reply> {
  /** Write requests here, then call `expect` and `flush`. */
  readonly out = new OutputBuffer(4096);
  /** Whether it has connected and been greeted. Until then, no request has been sent. */
  wasReady = false;
  readonly #options: ClientOptions<Reply>;
  readonly #batches = new Queue<Batch<Reply>>();
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  /** The numbers of requests that are still in `out`, and that are sent but unanswered. */
  #unsent = 0;
  #inFlight = 0;
  #isClosed = false;

  constructor(network: Pick<Network, 'connect'>, options: ClientOptions<Reply>) {
    this.#options = options;
    this.#attempt = network.connect(
      options.address,
      {
        onConnect: (connection) => this.#start(connection),
        onError: (error) => this.close(`cannot connect: ${error.reason}`),
      },
      options.security,
    );
  }

  get isIdle(): boolean {
    return this.#batches.length === 0;
  }

  /**
   * Registers the `count` requests just written to `out`.
   *
   * @param done gets their replies, or fewer if the connection closes first
   */
  expect(count: number, done: (replies: Reply[]) => void): void {
    if (this.#isClosed) {
      this.out.clear();
      done([]);
      return;
    }
    this.#unsent += count;
    this.#batches.push({ count, replies: [], done });
  }

  flush(): void {
    if (!this.wasReady || this.#isClosed) return;
    this.#inFlight += this.#unsent;
    this.#unsent = 0;
    this.#connection?.send(this.out);
  }

  close(reason = 'the connection was closed'): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#attempt?.cancel();
    // A reset keeps an abandoned request from executing after its retry.
    if (this.isIdle) this.#connection?.destroy();
    else this.#connection?.reset();
    this.#options.onClose(reason);
    for (const { replies, done } of this.#batches.takeAll()) done(replies);
  }

  #start(connection: Connection): void {
    this.#attempt = undefined;
    this.#connection = connection;
    connection.start({
      onData: (bytes, start, end) => this.#read(bytes, start, end),
      onDrain() {},
      onEnd: () => this.close(),
      onClose: (error) => this.close(error && `the connection was closed (${error.reason})`),
    });
    const { greeting } = this.#options;
    if (greeting === undefined) {
      this.wasReady = true;
      this.flush();
      return;
    }
    const out = new OutputBuffer(256);
    encodeRequest(out, greeting.request);
    connection.send(out);
  }

  #read(bytes: Uint8Array, start: number, end: number): void {
    const options = this.#options;
    const { decoder } = options;
    options.onData(end - start);
    decoder.push(bytes, start, end);
    while (!this.#isClosed) {
      const code = decoder.next();
      if (code === INCOMPLETE) return;
      const isPush = code === PUSH;
      if (code === PROTOCOL_ERROR) this.close(`does not speak RESP: ${decoder.errorText}`);
      else if (options.takeMessage?.(decoder.reply, isPush) !== true && !isPush)
        this.#deliver(decoder.reply);
    }
  }

  #deliver(reply: Reply): void {
    if (!this.wasReady) {
      this.wasReady = this.#options.greeting?.accepts(reply) === true;
      if (!this.wasReady) this.close('refused the greeting');
      return;
    }
    const batch = this.#batches.at(0);
    if (batch === undefined || this.#inFlight === 0) {
      this.close('sent an unexpected reply');
      return;
    }
    this.#inFlight--;
    if (batch.replies.push(reply) < batch.count) return;
    this.#batches.take();
    batch.done(batch.replies);
  }
}
