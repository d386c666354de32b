/**
 * One pipelined connection. If it is lost, every pending request gets an error with code `LOST`.
 */
import {
  encodeRequest,
  INCOMPLETE,
  PROTOCOL_ERROR,
  PUSH,
  ReplyError,
  ReplyParser,
  type Reply,
} from '../../../base/resp/index.ts';
import {
  OutputBuffer,
  Queue,
  type Address,
  type ClientRuntime,
  type ConnectAttempt,
  type Connection,
  type Timer,
} from '../../../base/runtime/index.ts';
import { isArray } from '../../../sdk/nodes/topology.ts';

export type Request = ReadonlyArray<Uint8Array | string>;

/** The code of a synthetic connection error. No server sends a code in lower case. */
export const LOST = 'lost';

interface Exchange {
  readonly count: number;
  readonly replies: Reply[];
  readonly resolve: (replies: Reply[]) => void;
}

export const itemsOf = (reply: Reply | undefined): readonly Reply[] =>
  isArray(reply) ? reply : [];

export const bytesOf = (reply: Reply | undefined): Buffer =>
  Buffer.isBuffer(reply) ? reply : Buffer.from(reply instanceof Uint8Array ? reply : []);

export class Link {
  /** Receives push messages, and in RESP2 the messages of a subscription. */
  onMessage: (message: readonly Reply[]) => void = () => {};
  onLost: () => void = () => {};
  /** Set once the connection is closed. */
  failure: ReplyError | undefined;
  readonly #runtime: ClientRuntime;
  readonly #timeoutMs: number;
  readonly #parser = new ReplyParser();
  readonly #exchanges = new Queue<Exchange>();
  readonly #attempt: ConnectAttempt;
  /** Write requests here, then call `exchange`. */
  readonly out = new OutputBuffer(4096);
  #connection: Connection | undefined;
  #timer: Timer | undefined;
  #heardUs = 0;

  /** @param timeoutMs how long the server may be silent while a request is pending */
  constructor(runtime: ClientRuntime, address: Address, timeoutMs: number) {
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    this.#attempt = runtime.network.connect(address, {
      onError: (error) => this.#lose(`cannot connect: ${error.reason}`),
      onConnect: (connection) => {
        this.#connection = connection;
        connection.start({
          onData: (bytes, start, end) => this.#take(bytes, start, end),
          onDrain() {},
          onEnd: () => this.#lose('the connection was closed'),
          onClose: (error) => this.#lose(`the connection was closed (${error?.reason})`),
        });
        connection.send(this.out);
      },
    });
  }

  async ask(...request: Request): Promise<Reply> {
    encodeRequest(this.out, request);
    const [reply] = await this.exchange(1);
    return reply;
  }

  /** Sends the `count` requests in `out`. */
  exchange(count: number): Promise<Reply[]> {
    const { failure } = this;
    if (failure !== undefined) {
      this.out.clear();
      return Promise.resolve(Array.from({ length: count }, () => failure));
    }
    return new Promise((resolve) => {
      if (this.#exchanges.length === 0) this.#heardUs = this.#runtime.clock.monotonicUs();
      this.#exchanges.push({ count, replies: [], resolve });
      this.#timer ??= this.#runtime.timers.after(this.#timeoutMs, () => this.#checkSilence());
      this.#connection?.send(this.out);
    });
  }

  close(): void {
    this.onLost = () => {};
    this.#lose('the connection was closed');
  }

  #take(bytes: Uint8Array, start: number, end: number): void {
    const parser = this.#parser;
    this.#heardUs = this.#runtime.clock.monotonicUs();
    parser.push(bytes, start, end);
    for (let code = parser.next(); code !== INCOMPLETE; code = parser.next()) {
      if (code === PROTOCOL_ERROR) {
        this.#lose(`it does not speak RESP: ${parser.errorText}`);
        return;
      }
      const { reply } = parser;
      const exchange = this.#exchanges.at(0);
      if (code === PUSH || isMessage(reply)) this.onMessage(itemsOf(reply));
      else if (exchange !== undefined) this.#add(exchange, reply);
    }
  }

  #add(exchange: Exchange, reply: Reply): void {
    if (exchange.replies.push(reply) < exchange.count) return;
    this.#exchanges.take();
    exchange.resolve(exchange.replies);
  }

  #checkSilence(): void {
    const { clock, timers } = this.#runtime;
    this.#timer = undefined;
    if (this.#exchanges.length === 0) return;
    const leftMs = this.#timeoutMs - (clock.monotonicUs() - this.#heardUs) / 1000;
    if (leftMs > 0) this.#timer = timers.after(leftMs, () => this.#checkSilence());
    else this.#lose(`no reply within ${this.#timeoutMs} ms`);
  }

  #lose(reason: string): void {
    if (this.failure !== undefined) return;
    const failure = (this.failure = new ReplyError(`${LOST} ${reason}`));
    this.#timer?.cancel();
    this.#attempt.cancel();
    // Reset instead of closing, so that no request is executed after its retry.
    this.#connection?.reset();
    this.onLost();
    for (let open = this.#exchanges.take(); open !== undefined; open = this.#exchanges.take()) {
      while (open.replies.length < open.count) open.replies.push(failure);
      open.resolve(open.replies);
    }
  }
}

const MESSAGE = Buffer.from('pmessage');

function isMessage(reply: Reply): boolean {
  return isArray(reply) && reply.length === 4 && MESSAGE.equals(bytesOf(reply[0]));
}
