/** The connections of instances: to each other, and to the cluster, where commands are recorded. */
import {
  INCOMPLETE,
  PROTOCOL_ERROR,
  PUSH,
  ReplyError,
  ReplyParser,
  type Reply,
} from '../../../base/resp/index.ts';
import {
  SystemError,
  type Connection,
  type ConnectionHandler,
  type OutputBuffer,
} from '../../../base/runtime/index.ts';
import { DEFAULT_TENANT } from '../../../model/tenant.ts';
import type { Endpoint } from '../../kernel/connection.ts';
import { commandOf, elementsOf, textOf, type Command } from './commands.ts';
import type { Exchange, History } from './history.ts';
import type { HostConnection, Sandbox } from './sandbox/sandbox.ts';

const SUBSCRIPTION = /^[PS]?(?:UN)?SUBSCRIBE$/i;
const MESSAGE = /^[ps]?message$/;
/** A client sets the timeout of a command at most this long before it writes it. */
const TIMEOUT_LEAD_US = 1000;
/** A healthy server has answered by then, so a timer that fires earlier is no timeout. */
const SLOW_MS = 20;

export class InstanceConnection implements HostConnection {
  hasKeepAlive = false;
  hasTimeouts = false;
  onClosed: (() => void) | undefined;
  protected readonly inner: Endpoint;

  constructor(inner: Endpoint) {
    this.inner = inner;
  }

  get local(): Connection['local'] {
    return this.inner.local;
  }

  get remote(): Connection['remote'] {
    return this.inner.remote;
  }

  get bytesQueued(): number {
    return this.inner.bytesQueued;
  }

  get isRetransmitting(): boolean {
    return this.inner.out.isHeld;
  }

  start(handler: ConnectionHandler): void {
    this.inner.start(handler);
  }

  send(output: OutputBuffer): void {
    this.inner.send(output);
  }

  pause(): void {
    this.inner.pause();
  }

  resume(): void {
    this.inner.resume();
  }

  close(): void {
    this.inner.close();
  }

  /** A socket has read all that has arrived, so the kernel sends no reset. */
  destroy(): void {
    this.inner.close();
  }

  reset(): void {
    this.inner.reset();
  }

  probe(): ReturnType<Endpoint['probe']> {
    return this.inner.probe();
  }

  fail(code: string): void {
    this.inner.fail(code);
  }
}

/** A command that has no reply yet. */
export interface Sent extends Command {
  readonly exchange: Exchange;
  /** On the clock of its instance. */
  readonly sentUs: number;
  /** For how long its instance had been paused by then. */
  readonly pausedUs: number;
  hasTimedOut: boolean;
  /** Whether a command on its connection has timed out while it waited. */
  isExcused: boolean;
}

export interface ConnectionObserver {
  readonly history: History;
  sent(connection: RecordedConnection, command: Sent): void;
  /** @param error the error reply, or why there is no reply */
  ended(connection: RecordedConnection, command: Command | undefined, error?: string): void;
  /** @param cause undefined if the client has closed it */
  closed(connection: RecordedConnection, cause: string | undefined): void;
  /** Whether to reset the connection in place of the reply to this write. */
  losesReply(connection: RecordedConnection, command: Command): boolean;
}

/** A connection that records its commands and replies. */
export class RecordedConnection extends InstanceConnection {
  readonly sandbox: Sandbox;
  readonly unanswered: Sent[] = [];
  user: string = DEFAULT_TENANT;
  /** When the last command that has a reply was sent, on the clock of its instance. */
  answeredUs = -Infinity;
  readonly #observer: ConnectionObserver;
  /** A request is an array of strings, so it parses as a reply. */
  readonly #requests = new ReplyParser();
  readonly #replies = new ReplyParser();
  /** The commands of the open transaction. */
  #queued: Exchange[] = [];
  #hasSubscribed = false;
  #isQuitting = false;
  #isOver = false;

  constructor(inner: Endpoint, sandbox: Sandbox, observer: ConnectionObserver) {
    super(inner);
    this.sandbox = sandbox;
    this.#observer = observer;
  }

  override start(handler: ConnectionHandler): void {
    let injected: SystemError | undefined;
    this.inner.start({
      onData: (bytes, start, end) => {
        const oldest = this.unanswered.at(0);
        if (oldest?.isWrite === true && this.#observer.losesReply(this, oldest)) {
          injected = new SystemError('ECONNRESET', `connection to ${this.remote.host}: ECONNRESET`);
          this.inner.reset();
          return;
        }
        parse(this.#replies, bytes, start, end, (reply, isPush) => this.#received(reply, isPush));
        handler.onData(bytes, start, end);
      },
      onDrain: () => handler.onDrain(),
      onEnd: () => {
        this.#closed(this.#isQuitting ? undefined : 'closed by the server');
        handler.onEnd();
      },
      onClose: (error = injected) => {
        this.#closed(error?.code);
        this.onClosed?.();
        handler.onClose(error);
      },
    });
  }

  override send(output: OutputBuffer): void {
    parse(this.#requests, output.bytes, 0, output.length, (request) => this.#sent(request));
    super.send(output);
  }

  override close(): void {
    this.#isQuitting = true;
    super.close();
  }

  override destroy(): void {
    this.inner.destroy();
  }

  /**
   * A timeout is invisible on the wire. But a timer that was set as a command was written, and
   * that fires before the reply, is taken for one. It also excuses the commands that wait with that
   * one, whose timers may be older than their writes, as after a reconnect. Later ones need their own.
   */
  timerFired(setAtUs: number): void {
    let isTimeout = false;
    for (const command of this.unanswered) {
      const leadUs = command.sentUs - setAtUs;
      if (leadUs < 0 || leadUs > TIMEOUT_LEAD_US || command.hasTimedOut || !command.isWork)
        continue;
      const waitedMs = (this.sandbox.runtime.clock.monotonicUs() - command.sentUs) / 1000;
      const isLate = this.isRetransmitting || this.probe() !== 'answered';
      if (!isLate && waitedMs < command.blocksMs + SLOW_MS) continue;
      isTimeout = true;
      command.hasTimedOut = true;
      this.#observer.ended(this, command, 'timed out');
    }
    if (isTimeout) for (const command of this.unanswered) command.isExcused = true;
  }

  #closed(cause: string | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const text = `(no reply: ${cause ?? 'connection closed'})`;
    for (const command of this.unanswered.splice(0)) {
      this.#observer.history.answer(command.exchange, text);
      const isAbandoned = cause === undefined && command.blocksMs > 0;
      if (!command.hasTimedOut && !isAbandoned)
        this.#observer.ended(this, command, cause ?? 'connection closed');
    }
    this.#observer.closed(this, cause);
  }

  #sent(request: Reply): void {
    const command = commandOf(request);
    const { name, runtime, process } = this.sandbox;
    this.user = command.user ?? this.user;
    this.#isQuitting ||= command.name === 'QUIT';
    if (SUBSCRIPTION.test(command.name)) {
      this.#hasSubscribed = true;
      return;
    }
    const exchange = this.#observer.history.add(name, this.remote.host, command.text, command.keys);
    const times = { sentUs: runtime.clock.monotonicUs(), pausedUs: process.heldUpUs };
    const sent = { ...command, ...times, exchange, hasTimedOut: false, isExcused: false };
    this.unanswered.push(sent);
    this.#observer.sent(this, sent);
  }

  #received(reply: Reply, isPush: boolean): void {
    const { history } = this.#observer;
    const elements = elementsOf(reply);
    const kind = isPush || this.#hasSubscribed ? textOf(elements[0] ?? null) : '';
    if (SUBSCRIPTION.test(kind)) {
      this.#observer.ended(this, undefined);
      return;
    }
    if (isPush || MESSAGE.test(kind)) {
      const subject = elements.at(MESSAGE.test(kind) ? -2 : -1) ?? null;
      const keys = [subject, ...elementsOf(subject)].map(textOf);
      history.answer(history.add(this.sandbox.name, this.remote.host, '', keys), textOf(reply));
      return;
    }
    const command = this.unanswered.shift();
    if (command === undefined) return;
    const { exchange, name, hasTimedOut } = command;
    if (command.isWork) this.answeredUs = command.sentUs;
    history.answer(exchange, textOf(reply));
    if (reply === 'QUEUED') this.#queued.push(exchange);
    else if (!hasTimedOut)
      this.#observer.ended(this, command, reply instanceof ReplyError ? reply.text : undefined);
    if (name !== 'EXEC' && name !== 'DISCARD') return;
    for (const [i, queued] of this.#queued.splice(0).entries()) {
      const own = i < elements.length ? elements[i] : reply;
      history.answer(queued, `${textOf(own)} (at ${name})`);
    }
  }
}

function parse(
  parser: ReplyParser,
  bytes: Uint8Array,
  start: number,
  end: number,
  found: (value: Reply, isPush: boolean) => void,
): void {
  // A service may send something other than RESP, which ends the recording.
  if (parser.errorText !== '') return;
  parser.push(bytes, start, end);
  for (
    let code = parser.next();
    code !== INCOMPLETE && code !== PROTOCOL_ERROR;
    code = parser.next()
  ) {
    found(parser.reply, code === PUSH);
  }
}
