/**
 * The outgoing connection to one peer: connect, handshake, ping, and reconnect.
 *
 * - The send queue is limited. Excess messages are dropped and reported, since Raft resends what
 *   matters.
 * - Messages of one event loop turn are sent together.
 * - A connection that answers no ping is closed, even if the kernel considers it healthy: after a
 *   partition, TCP may wait minutes before it retransmits.
 */
import {
  OutputBuffer,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type Connection,
  type Runtime,
  type SystemError,
  type Timer,
} from '../base/runtime/index.ts';
import {
  INCOMPLETE,
  PROTOCOL_ERROR,
  type Reply,
  ReplyError,
  ReplyParser,
  encodeRequest,
} from '../base/resp/index.ts';
import {
  CHECKSUM_BYTES,
  type Hello,
  connectionSeed,
  isPong,
  parseWelcome,
  PING,
  writeHello,
  writeMessage,
} from './transport-frames.ts';

export interface OutboundLimits {
  /** Limit on the bytes queued for one peer. One message always fits. */
  readonly queueBytesMax: number;
  /** Time limit for connecting and the handshake. */
  readonly connectTimeoutMs: number;
  readonly pingIntervalMs: number;
  /** The connection is closed if a ping is unanswered for this long. */
  readonly silenceMaxMs: number;
  /** Reconnect delay. It doubles up to the maximum, and half of it is random jitter. */
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
}

const REPLY_LIMITS = Object.freeze({
  depthMax: 4,
  elementCountMax: 16,
  replyBytesMax: 4096,
  lineBytesMax: 2048,
});

type OutboundRuntime = Pick<Runtime, 'clock' | 'log' | 'network' | 'random' | 'timers'>;

type State =
  | { readonly kind: 'waiting' }
  | { readonly kind: 'connecting'; readonly attempt: ConnectAttempt }
  | { readonly kind: 'greeting'; readonly connection: Connection }
  | { readonly kind: 'open'; readonly connection: Connection; readonly seed: number }
  | { readonly kind: 'ended' };

export class Outbound {
  readonly address: Address;
  readonly #runtime: OutboundRuntime;
  readonly #limits: OutboundLimits;
  readonly #hello: Hello;
  readonly #onLost: () => void;

  #state: State = { kind: 'waiting' };
  readonly #output = new OutputBuffer(4096);
  /** Messages queued until the handshake completes. */
  #early: Uint8Array[] = [];
  #earlyBytes = 0;
  #sentCount = 0;
  #isFlushPlanned = false;
  #failureCount = 0;
  #pingedAtUs: number | undefined;
  #timer: Timer | undefined;
  #lastReason = '';

  /** @param onLost called asynchronously after messages were dropped; calls are coalesced. */
  constructor(
    runtime: OutboundRuntime,
    limits: OutboundLimits,
    hello: Hello,
    address: Address,
    onLost: () => void,
  ) {
    this.#runtime = runtime;
    this.#limits = limits;
    this.#hello = hello;
    this.address = address;
    this.#onLost = coalesced(runtime, onLost);
    this.#connect();
  }

  send(message: Uint8Array): void {
    const state = this.#state;
    switch (state.kind) {
      case 'open':
        this.#sendOpen(state.connection, state.seed, message);
        break;
      case 'connecting':
      case 'greeting':
        this.#sendEarly(message);
        break;
      case 'waiting':
        this.#onLost();
        break;
      case 'ended':
        break;
    }
  }

  /** Closes the connection for good, without reporting a loss. */
  end(): void {
    const state = this.#state;
    this.#state = { kind: 'ended' };
    this.#timer?.cancel();
    if (state.kind === 'connecting') state.attempt.cancel();
    if (state.kind === 'greeting' || state.kind === 'open') state.connection.destroy();
  }

  #sendOpen(connection: Connection, seed: number, message: Uint8Array): void {
    const waiting = connection.bytesQueued + this.#output.length;
    if (waiting > 0 && waiting + message.length > this.#limits.queueBytesMax) {
      this.#onLost();
      return;
    }
    writeMessage(this.#output, seed, this.#sentCount, message);
    this.#sentCount += 1;
    this.#planFlush();
  }

  #sendEarly(message: Uint8Array): void {
    const bytes = this.#earlyBytes + message.length + CHECKSUM_BYTES;
    if (this.#earlyBytes > 0 && bytes > this.#limits.queueBytesMax) {
      this.#onLost();
      return;
    }
    this.#early.push(message);
    this.#earlyBytes = bytes;
  }

  #planFlush(): void {
    if (this.#isFlushPlanned) return;
    this.#isFlushPlanned = true;
    this.#runtime.timers.defer(() => {
      this.#isFlushPlanned = false;
      if (this.#state.kind === 'open') this.#state.connection.send(this.#output);
    });
  }

  #connect(): void {
    const timeoutMs = this.#limits.connectTimeoutMs;
    this.#after(timeoutMs, () => this.#fail(`no answer within ${timeoutMs} ms`));
    const handler: ConnectHandler = {
      onConnect: (connection) => this.#greet(connection),
      onError: (error) => this.#fail(error.message),
    };
    const attempt = this.#runtime.network.connect(this.address, handler, 'members');
    this.#state = { kind: 'connecting', attempt };
  }

  #greet(connection: Connection): void {
    this.#state = { kind: 'greeting', connection };
    const replies = new ReplyParser(REPLY_LIMITS);
    const isCurrent = (): boolean =>
      (this.#state.kind === 'greeting' || this.#state.kind === 'open') &&
      this.#state.connection === connection;
    connection.start({
      onData: (bytes, start, end) => {
        if (isCurrent()) this.#takeReplies(replies, bytes, start, end);
      },
      onDrain: () => {},
      onEnd: () => {
        if (isCurrent()) this.#fail('the peer closed the connection');
      },
      onClose: (error: SystemError | undefined) => {
        if (isCurrent()) this.#fail(error?.message ?? 'the peer closed the connection');
      },
    });
    writeHello(this.#output, this.#hello);
    connection.send(this.#output);
  }

  #takeReplies(replies: ReplyParser, bytes: Uint8Array, start: number, end: number): void {
    replies.push(bytes, start, end);
    for (;;) {
      const code = replies.next();
      if (code === INCOMPLETE) return;
      if (code === PROTOCOL_ERROR) this.#fail(`the server is not a peer: ${replies.errorText}`);
      else this.#takeReply(replies.reply);
      if (this.#state.kind !== 'greeting' && this.#state.kind !== 'open') return;
    }
  }

  #takeReply(reply: Reply): void {
    if (reply instanceof ReplyError) {
      this.#fail(reply.text);
    } else if (this.#state.kind === 'greeting') {
      const welcome = parseWelcome(reply);
      if (welcome === undefined) this.#fail('the server is not a peer');
      else this.#open(this.#state.connection, connectionSeed(this.#hello, welcome.nonce));
    } else if (isPong(reply)) {
      this.#pingedAtUs = undefined;
    } else {
      this.#fail('unexpected response');
    }
  }

  #open(connection: Connection, seed: number): void {
    this.#state = { kind: 'open', connection, seed };
    this.#sentCount = 0;
    this.#failureCount = 0;
    this.#lastReason = '';
    this.#pingedAtUs = undefined;
    for (const message of this.#early) {
      writeMessage(this.#output, seed, this.#sentCount, message);
      this.#sentCount += 1;
    }
    this.#forgetEarly();
    connection.send(this.#output);
    this.#watch(connection);
  }

  /** Pings periodically, and closes a connection that does not answer. */
  #watch(connection: Connection): void {
    const { pingIntervalMs, silenceMaxMs } = this.#limits;
    this.#after(pingIntervalMs, () => {
      const nowUs = this.#runtime.clock.monotonicUs();
      if (this.#pingedAtUs === undefined) {
        this.#pingedAtUs = nowUs;
        encodeRequest(this.#output, [PING]);
        connection.send(this.#output);
      } else if (nowUs - this.#pingedAtUs >= silenceMaxMs * 1000) {
        this.#fail(`no answer for ${silenceMaxMs} ms`);
        return;
      }
      this.#watch(connection);
    });
  }

  #fail(reason: string): void {
    const state = this.#state;
    this.#state = { kind: 'waiting' };
    if (state.kind === 'connecting') state.attempt.cancel();
    if (state.kind === 'greeting' || state.kind === 'open') state.connection.destroy();
    this.#output.clear();
    this.#forgetEarly();
    this.#report(reason);
    this.#onLost();
    const { retryMinMs, retryMaxMs } = this.#limits;
    const boundMs = Math.min(retryMaxMs, retryMinMs * 2 ** Math.min(this.#failureCount, 20));
    this.#failureCount += 1;
    const drawn = this.#runtime.random.uint32() % (Math.floor(boundMs / 2) + 1);
    this.#after(Math.ceil(boundMs / 2) + drawn, () => this.#connect());
  }

  /** Logs a failure, unless it repeats the previous one since the last successful connection. */
  #report(reason: string): void {
    if (reason === this.#lastReason) return;
    this.#lastReason = reason;
    this.#runtime.log.write('warn', 'messages to a peer are being lost', {
      peer: this.#hello.to,
      host: this.address.host,
      port: this.address.port,
      reason,
    });
  }

  #forgetEarly(): void {
    this.#early = [];
    this.#earlyBytes = 0;
  }

  #after(delayMs: number, run: () => void): void {
    this.#timer?.cancel();
    this.#timer = this.#runtime.timers.after(delayMs, run);
  }
}

/** Returns a function that schedules one deferred `call`, however often it is called first. */
function coalesced({ timers }: OutboundRuntime, call: () => void): () => void {
  let isPlanned = false;
  return () => {
    if (isPlanned) return;
    isPlanned = true;
    timers.defer(() => {
      isPlanned = false;
      call();
    });
  };
}
