/** A client connection that matches each reply to its request and validates it. */
import {
  encodeRequest,
  PUSH,
  REPLY,
  ReplyError,
  ReplyParser,
  type Reply,
} from '../../../../base/resp/index.ts';
import {
  OutputBuffer,
  type Address,
  type ConnectAttempt,
  type Connection,
  type Runtime,
} from '../../../../base/runtime/index.ts';
import { OracleViolation } from '../../../kernel/simulation.ts';
import { isList, isRefusal, plain, type Plain, type Question } from './questions.ts';

export interface LineOptions {
  readonly name: string;
  readonly address: Address;
  /** The requests sent first on each connection. */
  readonly greeting: readonly Question[];
  /** Whether the server may close the connection with an unsolicited error. */
  readonly mayBeEnded?: boolean;
  /** Receives each push message, and returns whether it is meant for this client. */
  isForMe(message: readonly Plain[]): boolean;
  /** Called when a request is redirected to another host. */
  onMoved(question: Question, host: string): void;
  onClose(): void;
}

/** A connection that is silent for this long with requests in flight is closed. */
const SILENCE_MS = 6000;
const WAITING_MAX = 50;
/** The first element of each kind of push message. */
const MESSAGES: ReadonlySet<Plain> = new Set([
  ...['smessage', 'message', 'sunsubscribe', 'invalidate', 'lease'],
]);

const REMEMBERED_MAX = 9;

interface Received {
  /** Undefined for a push message. */
  readonly question: Question | undefined;
  readonly value: Plain;
}

const formatReceived = ({ question, value }: Received): string =>
  `${question === undefined ? '' : `${question.args.join(' ')} -> `}${JSON.stringify(value)}`;

export class Line {
  readonly #options: LineOptions;
  readonly #parser = new ReplyParser();
  readonly #waiting: Question[] = [];
  readonly #out = new OutputBuffer(1024);
  readonly #attempt: ConnectAttempt;
  #connection: Connection | undefined;
  #greetingLeft: number;
  #hasReceived = false;
  #isClosed = false;
  /** The most recent replies, included in the report of a wrong one. */
  readonly #recent: Received[] = [];

  constructor(runtime: Runtime, options: LineOptions) {
    this.#options = options;
    this.#attempt = runtime.network.connect(options.address, {
      onConnect: (connection) => this.#open(connection),
      onError: () => this.close(),
    });
    this.send(options.greeting);
    this.#greetingLeft = options.greeting.length;
    this.#watch(runtime);
  }

  /** Whether the handshake is done and few requests are in flight. */
  get isReady(): boolean {
    return this.#greetingLeft === 0 && this.#waiting.length < WAITING_MAX;
  }

  /** Sends the requests as one pipeline. */
  send(questions: readonly Question[]): void {
    for (const question of questions) {
      encodeRequest(this.#out, question.args);
      if (question.isAnswer !== undefined) this.#waiting.push(question);
    }
    this.#connection?.send(this.#out);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#attempt.cancel();
    this.#connection?.destroy();
    this.#options.onClose();
  }

  #watch(runtime: Runtime): void {
    runtime.timers.after(SILENCE_MS, () => {
      if (this.#isClosed) return;
      if (!this.#hasReceived && this.#waiting.length > 0) this.close();
      else this.#watch(runtime);
      this.#hasReceived = false;
    });
  }

  #open(connection: Connection): void {
    this.#connection = connection;
    connection.start({
      onData: (bytes, start, end) => this.#take(bytes, start, end),
      onDrain: () => {},
      onEnd: () => this.close(),
      onClose: () => this.close(),
    });
    connection.send(this.#out);
  }

  #take(bytes: Uint8Array, start: number, end: number): void {
    this.#hasReceived = true;
    this.#parser.push(bytes, start, end);
    while (!this.#isClosed) {
      const code = this.#parser.next();
      if (code !== PUSH && code !== REPLY) return;
      const { reply } = this.#parser;
      const value = plain(reply);
      // In RESP2 push messages look like replies. In RESP3 a subscription is confirmed by a push.
      if (isList(value) && MESSAGES.has(value[0])) this.#pushed(value);
      else this.#replied(reply, value);
    }
  }

  #replied(reply: Reply, value: Plain): void {
    const question = this.#waiting.shift();
    if (question === undefined) {
      if (reply instanceof ReplyError && this.#options.mayBeEnded === true) this.close();
      else this.#pushed(value);
      return;
    }
    if (this.#greetingLeft > 0) {
      this.#greetingLeft -= 1;
      if (reply instanceof ReplyError) this.close();
      return;
    }
    const isRight =
      reply instanceof ReplyError && question.takesErrors !== true
        ? isRefusal(reply)
        : question.isAnswer?.(value) === true;
    if (!isRight) this.#fail(`was answered ${formatReceived({ question, value })}`);
    this.#remember({ question, value });
    if (reply instanceof ReplyError && reply.code === 'MOVED') {
      this.#options.onMoved(question, reply.text.split(' ')[2].split(':')[0]);
    }
  }

  #pushed(message: Plain): void {
    if (!isList(message) || !this.#options.isForMe(message)) {
      this.#fail(`was told ${JSON.stringify(message)}`);
    }
    this.#remember({ question: undefined, value: message });
  }

  #remember(received: Received): void {
    if (this.#recent.push(received) > REMEMBERED_MAX) this.#recent.shift();
  }

  #fail(problem: string): never {
    const { name, address } = this.#options;
    const before = this.#recent.map(formatReceived).join('; ');
    throw new OracleViolation(
      'own-replies',
      `${name} ${problem} by ${address.host}; before: ${before}`,
    );
  }
}
