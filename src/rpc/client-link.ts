/**
 * One connection to one server. It connects, authenticates if there is a token, and carries calls
 * until it breaks or times out.
 *
 * A paused process keeps its connections, so a server is pinged after `silenceMs` without data, and
 * times out if it stays silent for as long again. The adaptive timeout is added to that, unless a
 * probe finds the server's machine unreachable.
 *
 * A handshake that the server's machine has accepted outlives the connect timeout. Starting over would
 * only add to the work of a server that is short of CPU, which would then never finish one.
 */
import { CachectlError } from '../model/errors.ts';
import { formatAddress } from '../model/quantities.ts';
import {
  encodeRequest,
  INCOMPLETE,
  PUSH,
  REPLY,
  REPLY_LIMITS,
  ReplyError,
  ReplyParser,
} from '../base/resp/index.ts';
import { adaptiveTimeouts, localLagUs, OutputBuffer, probeMachine } from '../base/runtime/index.ts';
import type {
  Address,
  ConnectAttempt,
  ConnectHandler,
  Connection,
  ConnectionHandler,
  Lag,
  Runtime,
  SystemError,
  Timer,
} from '../base/runtime/index.ts';
import { decodeServerMessage, type RpcOutcome } from './messages.ts';

/** What every release replies to a plaintext connection on a TLS port. */
const TLS_ONLY = 'ERR this port speaks TLS';
/** The end of the message of that error, whose fix is a CA and not a token. */
export const TLS_REQUIRED = 'the server requires TLS, and --tls-ca is not set';

export interface LinkHandler {
  /** Calls may be sent from now on. */
  onReady(): void;
  onReply(id: number, outcome: RpcOutcome): void;
  onPush(topic: string, body: unknown): void;
  /** See `RpcClientOptions`. */
  onTlsWrite(): void;
  /** The handshake has timed out, but continues until `handshakeMsMax`: see `awaitHandshake`. */
  onLate(error: CachectlError): void;
  /** The final callback; not called after `close`. `isSilent`: the server timed out. */
  onLost(error: CachectlError, isSilent: boolean): void;
}

export interface LinkSettings {
  readonly token: string | undefined;
  readonly connectTimeoutMs: number;
  readonly handshakeMsMax: number;
  readonly silenceMs: number;
  /** Whether the client knows no other server, so that leaving a slow one gains nothing. */
  readonly isSole: boolean;
  readonly messageBytesMax: number;
  /** How late pings and handshakes have been answered, on all of a client's connections. */
  readonly serverLag: Lag;
}

export type ClientRuntime = Pick<Runtime, 'clock' | 'network' | 'random' | 'timers'>;

export class ClientLink implements ConnectionHandler {
  readonly address: Address;
  readonly name: string;
  readonly #runtime: ClientRuntime;
  readonly #settings: LinkSettings;
  readonly #handler: LinkHandler;
  readonly #output = new OutputBuffer(1024);
  readonly #parser: ReplyParser;
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  #isReady = false;
  #isOver = false;
  #willFlush = false;
  #timer: Timer | undefined;
  /** When the server's machine accepted the connection. */
  #acceptedAtUs: number | undefined;
  #wasLate = false;
  #probe: Timer | undefined;
  #hasArrived = false;
  /** Undefined unless a ping is outstanding. */
  #pingedAtUs: number | undefined;

  constructor(
    runtime: ClientRuntime,
    address: Address,
    settings: LinkSettings,
    handler: LinkHandler,
  ) {
    this.address = address;
    this.name = formatAddress(address);
    this.#runtime = runtime;
    this.#settings = settings;
    this.#handler = handler;
    const { messageBytesMax: replyBytesMax } = settings;
    this.#parser = new ReplyParser({
      ...REPLY_LIMITS,
      depthMax: 1,
      elementCountMax: 4,
      replyBytesMax,
    });
    this.awaitHandshake();
    this.#probeServer(settings.connectTimeoutMs);
    const dialed: ConnectHandler = {
      onAccepted: () => (this.#acceptedAtUs = runtime.clock.monotonicUs()),
      onConnect: (connection) => this.#greet(connection),
      onError: (error) => {
        this.#lose('ERR_CACHECTL_CONNECT', `cannot connect (${error.reason})`, error);
      },
    };
    this.#attempt = runtime.network.connect(address, dialed, 'members');
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** Bytes not yet written to the network. */
  get bytesQueued(): number {
    return this.#output.length + (this.#connection?.bytesQueued ?? 0);
  }

  /** Starts the connect timeout, or starts it again after `onLate`. */
  awaitHandshake(): void {
    const { clock, timers } = this.#runtime;
    const { connectTimeoutMs, handshakeMsMax } = this.#settings;
    const waitMs = connectTimeoutMs + Math.round(this.#adaptiveUs() / 1000);
    const message = `no connection within ${waitMs} ms`;
    this.#timer?.cancel();
    this.#timer = timers.after(waitMs, () => {
      const spentMs = (clock.monotonicUs() - (this.#acceptedAtUs ?? -Infinity)) / 1000;
      if (spentMs >= handshakeMsMax) {
        this.#timeOut(message);
        return;
      }
      this.#wasLate = true;
      this.#timer = timers.after(handshakeMsMax - spentMs, () => this.#timeOut(message));
      this.#handler.onLate(new CachectlError('ERR_CACHECTL_CONNECT', `${this.name}: ${message}`));
    });
  }

  /** @param text JSON */
  send(id: number, method: string, text: string): void {
    encodeRequest(this.#output, ['CALL', String(id), method, text]);
    this.#flushLater();
  }

  flush(): void {
    const connection = this.#connection;
    if (this.#isOver || connection === undefined || this.#output.length === 0) return;
    connection.send(this.#output);
    if (connection.secured !== undefined) this.#handler.onTlsWrite();
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#isReady = false;
    this.#timer?.cancel();
    this.#probe?.cancel();
    this.#attempt?.cancel();
    this.#connection?.destroy();
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isOver) return;
    if (this.#pingedAtUs !== undefined && !this.#hasArrived) {
      this.#settings.serverLag.note(this.#pingedAtUs, this.#runtime.clock.monotonicUs());
    }
    this.#hasArrived = true;
    this.#probe?.cancel();
    this.#parser.push(bytes, start, end);
    for (;;) {
      const code = this.#parser.next();
      if (code === INCOMPLETE) return;
      if (code === REPLY) this.#takeAnswer();
      else if (code === PUSH) this.#takeMessage();
      else this.#lose('ERR_CACHECTL_CONNECT', `not a cachectl server: ${this.#parser.errorText}`);
      if (this.#isOver) return;
    }
  }

  onInputError(error: Error): void {
    this.#lose('ERR_CACHECTL_CONNECT', `failed to process a message: ${error.message}`, error);
  }

  onDrain(): void {}

  onEnd(): void {
    this.#lose('ERR_CACHECTL_CONNECT', 'the server closed the connection');
  }

  onClose(error: SystemError | undefined): void {
    this.#lose('ERR_CACHECTL_CONNECT', `the connection broke (${error?.code ?? 'closed'})`, error);
  }

  #greet(connection: Connection): void {
    this.#attempt = undefined;
    this.#acceptedAtUs ??= this.#runtime.clock.monotonicUs();
    this.#connection = connection;
    connection.start(this);
    if (this.#settings.token === undefined) {
      this.#ready();
    } else {
      encodeRequest(this.#output, ['AUTH', this.#settings.token]);
      this.#flushLater();
    }
  }

  #ready(): void {
    const nowUs = this.#runtime.clock.monotonicUs();
    if (this.#wasLate) this.#settings.serverLag.note(this.#acceptedAtUs ?? nowUs, nowUs);
    this.#isReady = true;
    this.#watch();
    this.#handler.onReady();
  }

  /** The answer to `AUTH` or `PING`, or an error that ends the connection. */
  #takeAnswer(): void {
    const { reply } = this.#parser;
    if (reply instanceof ReplyError) {
      if (reply.text === TLS_ONLY) {
        this.#lose('ERR_CACHECTL_AUTH', TLS_REQUIRED);
        return;
      }
      const code = this.#isReady ? 'ERR_CACHECTL_CONNECT' : 'ERR_CACHECTL_AUTH';
      this.#lose(code, `the server answered: ${reply.text}`);
    } else if (!this.#isReady) {
      this.#ready();
    }
  }

  #takeMessage(): void {
    const message = decodeServerMessage(this.#parser.reply);
    if (message === undefined) {
      this.#lose('ERR_CACHECTL_CONNECT', 'not a cachectl server: malformed message');
    } else if (message.kind === 'reply') {
      this.#handler.onReply(message.id, message.outcome);
    } else {
      this.#handler.onPush(message.topic, message.body);
    }
  }

  #watch(): void {
    this.#timer?.cancel();
    this.#hasArrived = false;
    const { clock, timers } = this.#runtime;
    const { silenceMs } = this.#settings;
    this.#timer = timers.after(silenceMs, () => {
      const nowUs = clock.monotonicUs();
      if (this.#hasArrived) {
        this.#pingedAtUs = undefined;
      } else if (this.#pingedAtUs === undefined) {
        this.#pingedAtUs = nowUs;
        encodeRequest(this.#output, ['PING']);
        this.#flushLater();
        this.#probeServer(silenceMs);
      } else if (nowUs - this.#pingedAtUs >= this.#adaptiveUs()) {
        this.#timeOut('the server stopped responding');
        return;
      }
      this.#watch();
    });
  }

  /** Ends the adaptive part of a wait early if the server is lost rather than late. */
  #probeServer(timeoutMs: number): void {
    if (this.#adaptiveUs() === 0) return;
    this.#probe?.cancel();
    this.#probe = probeMachine(this.#runtime, [this.address], timeoutMs, (result) => {
      if (result === 'unreachable')
        this.#timeOut(`its machine did not respond within ${timeoutMs} ms`);
    });
  }

  #adaptiveUs(): number {
    const { clock, timers } = this.#runtime;
    const serverUs = this.#settings.serverLag.us(clock.monotonicUs());
    return adaptiveTimeouts(this.#settings.isSole ? serverUs : localLagUs(timers), serverUs)
      .reconnectUs;
  }

  /** Batches the calls of one turn of the event loop into one write. */
  #flushLater(): void {
    if (this.#willFlush) return;
    this.#willFlush = true;
    this.#runtime.timers.defer(() => {
      this.#willFlush = false;
      this.flush();
    });
  }

  #timeOut(message: string): void {
    if (this.#isOver) return;
    this.close();
    this.#handler.onLost(
      new CachectlError('ERR_CACHECTL_CONNECT', `${this.name}: ${message}`),
      true,
    );
  }

  #lose(code: 'ERR_CACHECTL_AUTH' | 'ERR_CACHECTL_CONNECT', message: string, cause?: Error): void {
    if (this.#isOver) return;
    this.close();
    const options = cause === undefined ? {} : { cause };
    this.#handler.onLost(new CachectlError(code, `${this.name}: ${message}`, options), false);
  }
}
