/**
 * A connection on which a node forwards clients' requests to another, for one namespace and
 * protocol version. The other node executes them like any client's, and its replies are relayed
 * verbatim and in order.
 *
 * - A failure before a request was sent is distinguished from an unknown outcome.
 * - Callers limit the number of requests, and a silence timeout limits their time.
 */
import { TIMING } from '../../model/index.ts';
import { encodeRequest, ReplySkimmer, SKIMMED_ERROR } from '../../base/resp/index.ts';
import {
  OutputBuffer,
  type Address,
  type ConnectAttempt,
  type Connection,
  type Runtime,
  type Security,
  type Timer,
} from '../../base/runtime/index.ts';

/** A reply, or why there is none: the request was never sent, or its outcome is unknown. */
export type Forwarded = Uint8Array | 'unsent' | 'unknown';

/** Longer than a moving shard can block a client. */
const SILENCE_MS = 2 * TIMING.failoverMs + 1000;

export class Forwarder {
  readonly #runtime: Pick<Runtime, 'network' | 'timers'>;
  readonly #sinceBusyUs: () => number;
  readonly #onEnd: () => void;
  readonly #out = new OutputBuffer(4096);
  readonly #skimmer = new ReplySkimmer();
  /** The beginning of an incomplete reply. */
  readonly #begun = new OutputBuffer(1024);
  readonly #waiting: Array<(outcome: Forwarded) => void> = [];
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  #hasGreeted = false;
  #isEnded = false;
  #willSend = false;
  #timer: Timer;
  /** Whether there has been activity since the timer was set. */
  #hasActivity = false;

  /**
   * @param greeting the request that identifies the connection as a node's
   * @param sinceBusyUs how long ago the other node was last inside a long script or transaction
   * @param onEnd called once, when nothing more can be forwarded
   */
  constructor(
    runtime: Pick<Runtime, 'network' | 'timers'>,
    [address, security]: readonly [Address, Security],
    greeting: readonly string[],
    sinceBusyUs: () => number,
    onEnd: () => void,
  ) {
    this.#sinceBusyUs = sinceBusyUs;
    this.#runtime = runtime;
    this.#onEnd = onEnd;
    this.#timer = this.#watch();
    const handler = {
      onConnect: (connection: Connection) => this.#greet(connection, greeting),
      onError: () => this.end(),
    };
    this.#attempt = runtime.network.connect(address, handler, security);
  }

  /** @param write appends the request */
  forward(write: (out: OutputBuffer) => void, done: (outcome: Forwarded) => void): void {
    // Idle time does not count as silence.
    if (this.#waiting.length === 0) this.#hasActivity = true;
    write(this.#out);
    this.#waiting.push(done);
    if (this.#hasGreeted) this.#sendSoon();
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#timer.cancel();
    this.#attempt?.cancel();
    // Reset, so that an abandoned request cannot run after its client's next one.
    if (this.#waiting.length > 0) this.#connection?.reset();
    else this.#connection?.destroy();
    this.#onEnd();
    const outcome = this.#hasGreeted ? 'unknown' : 'unsent';
    for (const done of this.#waiting.splice(0)) done(outcome);
  }

  #greet(connection: Connection, greeting: readonly string[]): void {
    this.#attempt = undefined;
    this.#connection = connection;
    connection.start({
      onData: (bytes, start, end) => this.#take(bytes, start, end),
      onDrain: () => {},
      onEnd: () => this.end(),
      onClose: () => this.end(),
    });
    const hello = new OutputBuffer(256);
    encodeRequest(hello, greeting);
    connection.send(hello);
  }

  /** The requests of one event loop turn are sent together. */
  #sendSoon(): void {
    if (this.#willSend) return;
    this.#willSend = true;
    this.#runtime.timers.defer(() => {
      this.#willSend = false;
      if (!this.#isEnded) this.#connection?.send(this.#out);
    });
  }

  #take(bytes: Uint8Array, start: number, end: number): void {
    this.#hasActivity = true;
    this.#skimmer.push(bytes, start, end);
    let from = start;
    while (!this.#isEnded && this.#skimmer.next()) {
      this.#begun.append(bytes, from, this.#skimmer.position);
      from = this.#skimmer.position;
      const reply = this.#begun.bytes.slice(0, this.#begun.length);
      this.#begun.clear();
      this.#replied(reply);
    }
    if (this.#skimmer.hasFailed) this.end();
    else this.#begun.append(bytes, from, end);
  }

  #replied(reply: Uint8Array): void {
    if (this.#hasGreeted) {
      this.#waiting.shift()?.(reply);
    } else if (this.#skimmer.kind === SKIMMED_ERROR) {
      // The other node has refused the greeting, so no request may be sent.
      this.end();
    } else {
      this.#hasGreeted = true;
      this.#sendSoon();
    }
  }

  /** Closes the connection if it is silent or idle. */
  #watch(): Timer {
    return this.#runtime.timers.after(SILENCE_MS, () => {
      if (!this.#hasActivity && this.#sinceBusyUs() >= SILENCE_MS * 1000) {
        this.end();
        return;
      }
      this.#hasActivity = false;
      this.#timer = this.#watch();
    });
  }
}
