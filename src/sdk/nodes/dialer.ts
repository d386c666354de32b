/**
 * Connects to a node, performs the handshake, and hands over the ready connection. Attempts use
 * exponential backoff with jitter, so that clients do not all reconnect at once.
 */
import { CachectlError } from '../../model/errors.ts';
import {
  INCOMPLETE,
  REPLY,
  ReplyError,
  ReplyParser,
  encodeRequest,
  type Reply,
} from '../../base/resp/index.ts';
import {
  type Address,
  type ConnectAttempt,
  type Connection,
  OutputBuffer,
  type ClientRuntime,
  type Timer,
} from '../../base/runtime/index.ts';

export interface Purpose {
  /** `bounded`: a replica that serves hot keys, once it has accepted a lag limit. */
  readonly role: 'primary' | 'replica' | 'bounded';
  /** Whether to enable client tracking, for invalidations of keys that were read. */
  readonly tracks: boolean;
  /** Whether the connection will receive other push messages. */
  readonly hearsPushes?: boolean;
  /** Handshake commands that replace those derived from the other fields. */
  readonly greeting?: ReadonlyArray<readonly string[]>;
}

export interface Credentials {
  readonly tenant: string;
  readonly secret: string;
}

export interface DialHandler {
  /**
   * The connection is started; call `start` again to take it over. `replies` are from the
   * handshake.
   */
  onReady(connection: Connection, replies: readonly Reply[]): void;
  onFailed(error: CachectlError): void;
  /** Called on timeout. If the node is known to be slow, the timeout restarts. */
  isLate?(): boolean;
}

const SPAN_MS_MIN = 50;
const SPAN_MS_MAX = 2_000;

export class Dialer {
  readonly #runtime: ClientRuntime;
  readonly #address: Address;
  readonly #credentials: Credentials | undefined;
  readonly #greeting: ReadonlyArray<readonly string[]>;
  readonly #timeoutMs: number;
  #handler: DialHandler | undefined;
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  #timer: Timer | undefined;
  #failures = 0;
  #retryUs = 0;
  /** Why the last attempt failed; undefined after a success. */
  lastError: CachectlError | undefined;

  constructor(
    runtime: ClientRuntime,
    address: Address,
    credentials: Credentials | undefined,
    purpose: Purpose,
    timeoutMs: number,
  ) {
    this.#runtime = runtime;
    this.#address = address;
    this.#credentials = credentials;
    this.#greeting = greetingOf(credentials, purpose);
    this.#timeoutMs = timeoutMs;
  }

  get isDialing(): boolean {
    return this.#handler !== undefined;
  }

  /** Returns false during the backoff after a failure, whose cause is in `lastError`. */
  dial(handler: DialHandler): boolean {
    if (this.#runtime.clock.monotonicUs() < this.#retryUs) return false;
    this.#handler = handler;
    this.#startTimeout(handler);
    this.#attempt = this.#runtime.network.connect(this.#address, {
      onConnect: (connection) => {
        this.#attempt = undefined;
        this.#connection = connection;
        this.#greet(connection);
      },
      onError: (error) => {
        this.#attempt = undefined;
        this.#fail('ERR_CACHECTL_CONNECT', `cannot connect: ${error.reason}`, error);
      },
    });
    return true;
  }

  cancel(): void {
    this.#handler = undefined;
    this.#timer?.cancel();
    this.#attempt?.cancel();
    this.#attempt = undefined;
    this.#connection?.destroy();
    this.#connection = undefined;
  }

  #startTimeout(handler: DialHandler): void {
    this.#timer = this.#runtime.timers.after(this.#timeoutMs, () => {
      if (handler.isLate?.() === true) this.#startTimeout(handler);
      else this.#fail('ERR_CACHECTL_CONNECT', `no connection within ${this.#timeoutMs} ms`);
    });
  }

  #greet(connection: Connection): void {
    const parser = new ReplyParser();
    const replies: Reply[] = [];
    connection.start({
      onData: (bytes, start, end) => {
        parser.push(bytes, start, end);
        for (let code = parser.next(); code !== INCOMPLETE; code = parser.next()) {
          if (code !== REPLY || parser.reply instanceof ReplyError) {
            this.#refused(
              parser.reply instanceof ReplyError ? parser.reply.text : parser.errorText,
            );
            return;
          }
          replies.push(parser.reply);
        }
        if (replies.length === this.#greeting.length) this.#succeed(connection, replies);
      },
      onInputError: (error) => {
        this.#fail('ERR_CACHECTL_CONNECT', `failed to process a reply: ${error.message}`, error);
      },
      onDrain() {},
      onEnd: () => this.#fail('ERR_CACHECTL_CONNECT', 'the connection was closed immediately'),
      onClose: (error) => {
        const text = `the connection failed immediately (${error?.code ?? 'closed'})`;
        if (this.#connection === connection) this.#fail('ERR_CACHECTL_CONNECT', text, error);
      },
    });
    if (this.#greeting.length === 0) {
      this.#succeed(connection, replies);
      return;
    }
    const output = new OutputBuffer(1024);
    for (const command of this.#greeting) encodeRequest(output, command);
    connection.send(output);
  }

  #refused(answer: string): void {
    if (this.#credentials === undefined) this.#fail('ERR_CACHECTL_CONNECT', answer);
    else this.#fail('ERR_CACHECTL_AUTH', `tenant '${this.#credentials.tenant}': ${answer}`);
  }

  #succeed(connection: Connection, replies: readonly Reply[]): void {
    const handler = this.#handler;
    this.#connection = undefined;
    this.#failures = 0;
    this.lastError = undefined;
    this.cancel();
    handler?.onReady(connection, replies);
  }

  #fail(code: 'ERR_CACHECTL_CONNECT' | 'ERR_CACHECTL_AUTH', text: string, cause?: Error): void {
    const handler = this.#handler;
    this.cancel();
    const spanMs = Math.min(SPAN_MS_MAX, SPAN_MS_MIN * 2 ** this.#failures);
    const delayUs = (this.#runtime.random.uint32() % spanMs) * 1000;
    this.#failures++;
    this.#retryUs = this.#runtime.clock.monotonicUs() + delayUs;
    const message = `${this.#address.host}:${this.#address.port}: ${text}`;
    this.lastError = new CachectlError(code, message, cause === undefined ? {} : { cause });
    handler?.onFailed(this.lastError);
  }
}

function greetingOf(
  credentials: Credentials | undefined,
  { role, tracks, hearsPushes, greeting: given }: Purpose,
): ReadonlyArray<readonly string[]> {
  if (given !== undefined) return given;
  const auth = credentials === undefined ? [] : ['AUTH', credentials.tenant, credentials.secret];
  const greeting: Array<readonly string[]> = [];
  if (tracks || hearsPushes === true) greeting.push(['HELLO', '3', ...auth]);
  else if (auth.length > 0) greeting.push(auth);
  if (tracks) greeting.push(['CLIENT', 'TRACKING', 'ON']);
  if (role === 'replica') greeting.push(['READONLY']);
  return greeting;
}
