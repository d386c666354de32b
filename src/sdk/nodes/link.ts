/**
 * The connection to one node, shared by all calls to it.
 *
 * - Calls from one turn of the event loop are sent together; replies match calls by order.
 * - It connects on demand. If the node is unreachable, queued calls fail: there is no offline
 *   queue.
 * - Every call is settled by its deadline.
 * - A node whose calls mostly time out is skipped temporarily: see `breaker.ts`.
 * - Calls in flight are limited, including those that have timed out. A silent node is disconnected
 *   after the connect timeout. If calls have a longer timeout and the node still serves slots, it
 *   gets that long: it may be running a long script.
 * - A connection that is dropped with a write in flight is reset. Otherwise the write might be
 *   executed after later ones on the next connection.
 */
import { CachectlError } from '../../model/errors.ts';
import {
  INCOMPLETE,
  PROTOCOL_ERROR,
  PUSH,
  type Reply,
  ReplyParser,
  encodeRequest,
} from '../../base/resp/index.ts';
import {
  type Address,
  type Connection,
  type ConnectionHandler,
  OutputBuffer,
  Queue,
  type ClientRuntime,
  type SystemError,
  type Timer,
} from '../../base/runtime/index.ts';
import { Breaker } from './breaker.ts';
import { type Argument, Call, changesValue } from './call.ts';
import { type Credentials, Dialer, type Purpose } from './dialer.ts';

export interface LinkSettings {
  readonly credentials: Credentials | undefined;
  readonly connectTimeoutMs: number;
  readonly callsMax: number;
  readonly purpose: Purpose;
}

export interface LinkOwner {
  /** The node could not be reached, or its connection broke. */
  onLost(): void;
  onConnected(): void;
  /** The node has been silent for the connect timeout. Returns whether it is still worth waiting for. */
  onSilent(): boolean;
  /** Called with a push message. */
  onPush(push: Reply): void;
  /** Called with the reply to a call that has already timed out. */
  onLate(args: readonly Argument[], reply: Reply): void;
}

/** Output is sent in chunks of about this size, each after the previous one has drained. */
const SEND_BYTES = 256 * 1024;

/** How often the owner is asked again about a silent node. */
const SILENT_AGAIN_US = 250_000;

/** Shared by all links, since a send empties it. */
const output = new OutputBuffer();

export class NodeLink implements ConnectionHandler {
  readonly name: string;
  readonly #runtime: ClientRuntime;
  readonly #settings: LinkSettings;
  readonly #owner: LinkOwner;
  readonly #breaker = new Breaker();
  readonly #dialer: Dialer;
  readonly #unsent = new Queue<Call>();
  readonly #sent = new Queue<Call>();
  #parser = new ReplyParser();
  #connection: Connection | undefined;
  /** Whether to send trace context. False once the node turns out not to export spans. */
  #sendsTraces = true;
  #timer: Timer | undefined;
  #timerUs = Infinity;
  /** Since when the node has sent nothing although replies are outstanding. */
  #silentSinceUs = 0;
  #onIdle: (() => void) | undefined;

  constructor(runtime: ClientRuntime, address: Address, settings: LinkSettings, owner: LinkOwner) {
    this.name = `${address.host}:${address.port}`;
    this.#runtime = runtime;
    this.#settings = settings;
    this.#owner = owner;
    const { credentials, purpose, connectTimeoutMs } = settings;
    this.#dialer = new Dialer(runtime, address, credentials, purpose, connectTimeoutMs);
  }

  get isConnected(): boolean {
    return this.#connection !== undefined;
  }

  get callsInFlight(): number {
    return this.#unsent.length + this.#sent.length;
  }

  submit(call: Call): void {
    if (this.callsInFlight >= this.#settings.callsMax) {
      const message = `${this.name}: ${this.callsInFlight} calls are in flight, the most allowed`;
      call.fail(new CachectlError('ERR_CACHECTL_OVERLOADED', message));
      return;
    }
    if (this.#breaker.isOpen && !this.#passesBreaker(call)) {
      call.fail(this.#broken('temporarily skipped after repeated timeouts'));
      return;
    }
    if (this.#connection === undefined && !this.#dialer.isDialing && !this.#dial()) {
      call.fail(this.#dialer.lastError ?? this.#broken('not connected'));
      return;
    }
    this.#unsent.push(call);
    this.#wakeBy(call.deadlineUs);
    // If other calls are queued, a flush is already scheduled.
    if (this.#unsent.length > 1 || this.#connection === undefined) return;
    // Deferred, so that calls made in this turn are sent together.
    this.#runtime.timers.defer(() => this.#flush());
  }

  /** Late replies bring tokens while the breaker is open. Other clients wait until those are released. */
  #passesBreaker({ args }: Call): boolean {
    if (args[0] === 'LEASE.DROP' && this.#connection !== undefined) return true;
    return this.#breaker.allows(this.#runtime.clock.monotonicUs());
  }

  /** Calls `done` once no awaited call is pending, at the latest by the last deadline. */
  whenIdle(done: () => void): void {
    this.#onIdle = done;
    this.#checkIdle();
  }

  /** Closes the connection, and fails the calls in flight. */
  close(): void {
    this.#dialer.cancel();
    this.#end(new CachectlError('ERR_CACHECTL_CLOSED', 'the client has been closed'));
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    const parser = this.#parser;
    this.#silentSinceUs = this.#runtime.clock.monotonicUs();
    parser.push(bytes, start, end);
    for (let code = parser.next(); code !== INCOMPLETE; code = parser.next()) {
      if (code === PUSH) {
        this.#owner.onPush(parser.reply);
        continue;
      }
      const call = code === PROTOCOL_ERROR ? undefined : this.#sent.take();
      if (call === undefined) {
        this.#lose(this.#broken(parser.errorText || 'received an unexpected reply'));
        return;
      }
      if (call.isSettled) {
        this.#owner.onLate(call.args, parser.reply);
        continue;
      }
      this.#breaker.answered();
      call.reply(parser.reply);
    }
    this.#checkIdle();
  }

  onInputError(error: Error): void {
    this.#lose(this.#broken(`failed to process a reply: ${error.message}`, error));
  }

  onDrain(): void {
    this.#flush();
  }

  onEnd(): void {
    this.#lose(this.#broken('the node closed the connection'));
  }

  onClose(error: SystemError | undefined): void {
    if (this.#connection === undefined) return;
    this.#lose(this.#broken(`the connection broke (${error?.code ?? 'closed'})`, error));
  }

  #dial(): boolean {
    return this.#dialer.dial({
      onReady: (connection) => {
        this.#connection = connection;
        this.#sendsTraces = true;
        this.#parser = new ReplyParser();
        connection.start(this);
        this.#owner.onConnected();
        this.#flush();
      },
      onFailed: (error) => this.#lose(error),
    });
  }

  #flush(): void {
    const connection = this.#connection;
    if (connection === undefined) return;
    const nowUs = this.#runtime.clock.monotonicUs();
    if (this.#sent.length === 0) this.#silentSinceUs = nowUs;
    while (this.#unsent.length > 0 && connection.bytesQueued === 0) {
      while (output.length < SEND_BYTES) {
        const call = this.#unsent.take();
        if (call === undefined) break;
        if (call.isSettled) continue;
        call.wasSent = true;
        call.allowedUs = call.deadlineUs - nowUs;
        if (call.args.traceParent !== undefined) this.#sendTrace(call.args.traceParent, call);
        encodeRequest(output, call.args);
        this.#sent.push(call);
      }
      connection.send(output);
    }
  }

  /** Sends the parent span of the next request. */
  #sendTrace(traceParent: string, { deadlineUs }: Call): void {
    if (!this.#sendsTraces) return;
    const args = ['TRACE.PARENT', traceParent];
    const onReply = (reply: Reply): void => {
      if (reply !== 1) this.#sendsTraces = false;
    };
    encodeRequest(output, args);
    this.#sent.push(new Call(args, deadlineUs, onReply, () => undefined));
  }

  /**
   * One timer serves all calls, set to the earliest deadline. With equal timeouts it fires about
   * once per timeout, whereas a timer per call would cost as much as encoding the call.
   */
  #wakeBy(deadlineUs: number): void {
    if (deadlineUs >= this.#timerUs) return;
    this.#timer?.cancel();
    this.#timerUs = deadlineUs;
    const delayMs = Math.ceil((deadlineUs - this.#runtime.clock.monotonicUs()) / 1000);
    this.#timer = this.#runtime.timers.after(Math.max(delayMs, 0), () => {
      this.#timerUs = Infinity;
      // If this process was stalled, replies may have arrived unread. Read them first.
      this.#runtime.timers.defer(() => this.#settleOverdue(this.#runtime.clock.monotonicUs()));
    });
  }

  #settleOverdue(nowUs: number): void {
    let nextUs = Infinity;
    const check = (call: Call): void => {
      if (call.isSettled) return;
      if (call.deadlineUs > nowUs) nextUs = Math.min(nextUs, call.deadlineUs);
      else {
        this.#breaker.overdue(nowUs);
        call.fail(this.#overdue());
      }
    };
    this.#unsent.forEach(check);
    this.#sent.forEach(check);
    if (this.#sent.length > 0) {
      const givenUpUs = this.#givenUpUs(nowUs);
      if (givenUpUs <= nowUs) {
        this.#lose(this.#broken('the node stopped responding'));
        return;
      }
      nextUs = Math.min(nextUs, givenUpUs);
    }
    this.#wakeBy(nextUs);
    this.#checkIdle();
  }

  /** When to disconnect a silent node, or to check it again. */
  #givenUpUs(nowUs: number): number {
    const soonestUs = this.#silentSinceUs + this.#settings.connectTimeoutMs * 1000;
    if (nowUs < soonestUs) return soonestUs;
    let allowedUs = 0;
    this.#sent.forEach((call) => {
      if (!call.isSettled) allowedUs = Math.max(allowedUs, call.allowedUs);
    });
    const isAwaited = nowUs < this.#silentSinceUs + allowedUs && this.#owner.onSilent();
    return isAwaited ? nowUs + SILENT_AGAIN_US : nowUs;
  }

  #overdue(): CachectlError {
    const state = this.#connection === undefined ? 'was not reached' : 'has not answered';
    return new CachectlError('ERR_CACHECTL_TIMEOUT', `${this.name} ${state} in time`);
  }

  #broken(message: string, cause?: Error): CachectlError {
    const options = cause === undefined ? {} : { cause };
    return new CachectlError('ERR_CACHECTL_CONNECT', `${this.name}: ${message}`, options);
  }

  /** Notifies the owner before failing the calls, since their retries depend on its state. */
  #lose(error: CachectlError): void {
    this.#owner.onLost();
    this.#end(error);
  }

  #end(error: CachectlError): void {
    const connection = this.#connection;
    this.#connection = undefined;
    const sent = this.#sent.takeAll();
    if (sent.some((call) => call.isAwaited && changesValue(call.args))) connection?.reset();
    else connection?.destroy();
    this.#timer?.cancel();
    this.#timerUs = Infinity;
    for (const call of [...sent, ...this.#unsent.takeAll()]) call.fail(error);
    this.#checkIdle();
  }

  #checkIdle(): void {
    if (this.#onIdle === undefined) return;
    let waiting = 0;
    const count = (call: Call): void => {
      if (!call.isSettled && call.isAwaited) waiting++;
    };
    this.#unsent.forEach(count);
    this.#sent.forEach(count);
    if (waiting > 0) return;
    const done = this.#onIdle;
    this.#onIdle = undefined;
    done();
  }
}
