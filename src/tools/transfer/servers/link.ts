/** A pipelined connection to a server. When it is lost, each pending request gets a `LOST` error. */
import {
  ClientConnection,
  encodeRequest,
  ReplyError,
  ReplyParser,
  type Reply,
  isList,
} from '../../../base/resp/index.ts';
import type { Address, ClientRuntime, OutputBuffer, Timer } from '../../../base/runtime/index.ts';

export type Request = ReadonlyArray<Uint8Array | string>;

/** The code of a synthetic connection error. No server sends a code in lower case. */
export const LOST = 'lost';
/** In the reason of a connection that was given up after the timeout. */
export const SILENT = 'no reply within';

export const itemsOf = (reply: Reply | undefined): readonly Reply[] => (isList(reply) ? reply : []);

export const bytesOf = (reply: Reply | undefined): Buffer =>
  Buffer.isBuffer(reply) ? reply : Buffer.from(reply instanceof Uint8Array ? reply : []);

export class ServerLink {
  /** Receives push messages, and in RESP2 the messages of a subscription. */
  onMessage: (message: readonly Reply[]) => void = () => {};
  onLost: () => void = () => {};
  /** Set once the connection is closed. */
  failure: ReplyError | undefined;
  readonly #runtime: ClientRuntime;
  readonly #timeoutMs: number;
  readonly #client: ClientConnection<Reply>;
  /** Write requests here, then call `exchange`. */
  readonly out: OutputBuffer;
  #timer: Timer | undefined;
  #activeUs = 0;

  /** @param timeoutMs how long the server may be silent while a request is pending */
  constructor(runtime: ClientRuntime, address: Address, timeoutMs: number) {
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    this.#client = new ClientConnection<Reply>(runtime.network, {
      address,
      decoder: new ReplyParser(),
      onData: () => (this.#activeUs = runtime.clock.monotonicUs()),
      takeMessage: (reply, isPush) => {
        if (!isPush && !isMessage(reply)) return false;
        this.onMessage(itemsOf(reply));
        return true;
      },
      onClose: (reason) => {
        this.failure = new ReplyError(`${LOST} ${reason}`);
        this.#timer?.cancel();
        this.onLost();
      },
    });
    this.out = this.#client.out;
  }

  async ask(...request: Request): Promise<Reply> {
    encodeRequest(this.out, request);
    const [reply] = await this.exchange(1);
    return reply;
  }

  /** Sends the `count` requests in `out`. */
  exchange(count: number): Promise<Reply[]> {
    const { clock, timers } = this.#runtime;
    if (this.#client.isIdle) this.#activeUs = clock.monotonicUs();
    if (this.failure === undefined)
      this.#timer ??= timers.after(this.#timeoutMs, () => this.#checkSilence());
    return new Promise((resolve) => {
      this.#client.expect(count, (replies) => {
        while (this.failure !== undefined && replies.length < count) replies.push(this.failure);
        resolve(replies);
      });
      this.#client.flush();
    });
  }

  close(): void {
    this.onLost = () => {};
    this.#client.close();
  }

  /** Closes it as if it had broken. */
  abort(reason: string): void {
    if (this.failure === undefined) this.#client.close(reason);
  }

  #checkSilence(): void {
    const { clock, timers } = this.#runtime;
    this.#timer = undefined;
    if (this.#client.isIdle) return;
    const leftMs = this.#timeoutMs - (clock.monotonicUs() - this.#activeUs) / 1000;
    if (leftMs > 0) this.#timer = timers.after(leftMs, () => this.#checkSilence());
    else this.#client.close(`${SILENT} ${this.#timeoutMs} ms`);
  }
}

const MESSAGE = Buffer.from('pmessage');

function isMessage(reply: Reply): boolean {
  return isList(reply) && reply.length === 4 && MESSAGE.equals(bytesOf(reply[0]));
}
