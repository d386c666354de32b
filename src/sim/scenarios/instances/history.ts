/** What the instances have asked of the cache and the origin, for the report of a failure. */
import {
  INCOMPLETE,
  PROTOCOL_ERROR,
  PUSH,
  ReplyError,
  ReplyMap,
  ReplyParser,
  ReplySet,
  replyText,
  type Reply,
  isList,
} from '../../../base/resp/index.ts';
import type { Connection, ConnectionHandler, OutputBuffer } from '../../../base/runtime/index.ts';

export interface Exchange {
  readonly atUs: number;
  readonly instance: string;
  /** A node, a proxy or `origin`. */
  readonly server: string;
  /** Empty for a message that the server has pushed. */
  readonly request: string;
  readonly keys: readonly string[];
  /** Undefined until there is a reply, or the connection has closed. */
  reply: { readonly text: string; readonly atUs: number } | undefined;
}

const EXCHANGES_KEPT = 200_000;
const VALUE_BYTES_MAX = 200;
const ELEMENTS_MAX = 32;

export class History {
  readonly nowUs: () => number;
  #exchanges: Exchange[] = [];

  constructor(nowUs: () => number) {
    this.nowUs = nowUs;
  }

  /** The most recent ones, oldest first. */
  get exchanges(): readonly Exchange[] {
    return this.#exchanges;
  }

  add(instance: string, server: string, request: string, keys: readonly string[]): Exchange {
    if (this.#exchanges.length >= 2 * EXCHANGES_KEPT) {
      this.#exchanges = this.#exchanges.slice(-EXCHANGES_KEPT);
    }
    const exchange = { atUs: this.nowUs(), instance, server, request, keys, reply: undefined };
    this.#exchanges.push(exchange);
    return exchange;
  }

  answer(exchange: Exchange | undefined, text: string): void {
    if (exchange !== undefined) exchange.reply = { text, atUs: this.nowUs() };
  }
}

/** Commands that manage the connection. They may hold secrets, so only their names are kept. */
const KEYLESS =
  /^(?:AUTH|HELLO|CLIENT|CLUSTER|COMMAND|INFO|PING|QUIT|SELECT|READONLY|ASKING|SCRIPT|MULTI|EXEC|DISCARD)$/;
const SCRIPT = /^(?:EVAL|EVALSHA|FCALL)(?:_RO)?$/;
const ONLY_KEYS = /^(?:MGET|DEL|UNLINK|EXISTS|TOUCH|WATCH|RENAME|RPOPLPUSH)$/;
const TWO_KEYS = /^(?:B?LMOVE|BRPOPLPUSH|SMOVE|COPY)$/;
const SUBSCRIPTION = /^[PS]?(?:UN)?SUBSCRIBE$/i;
const MESSAGE = /^[ps]?message$/;

/** A connection that records its commands and replies. */
export class RecordedConnection implements Connection {
  readonly #inner: Connection;
  readonly #history: History;
  readonly #instance: string;
  /** A request is an array of strings, so it parses as a reply. */
  readonly #requests = new ReplyParser();
  readonly #replies = new ReplyParser();
  readonly #unanswered: Exchange[] = [];
  /** The commands of the open transaction. */
  #queued: Exchange[] = [];
  #hasSubscribed = false;

  constructor(inner: Connection, history: History, instance: string) {
    this.#inner = inner;
    this.#history = history;
    this.#instance = instance;
  }

  get local(): Connection['local'] {
    return this.#inner.local;
  }

  get remote(): Connection['remote'] {
    return this.#inner.remote;
  }

  get bytesQueued(): number {
    return this.#inner.bytesQueued;
  }

  start(handler: ConnectionHandler): void {
    this.#inner.start({
      onData: (bytes, start, end) => {
        parse(this.#replies, bytes, start, end, (reply, isPush) => this.#received(reply, isPush));
        handler.onData(bytes, start, end);
      },
      onDrain: () => handler.onDrain(),
      onEnd: () => handler.onEnd(),
      onClose: (error) => {
        const text = `(no reply: ${error?.code ?? 'connection closed'})`;
        for (const exchange of this.#unanswered.splice(0)) this.#history.answer(exchange, text);
        handler.onClose(error);
      },
    });
  }

  send(output: OutputBuffer): void {
    parse(this.#requests, output.bytes, 0, output.length, (request) => this.#sent(request));
    this.#inner.send(output);
  }

  pause(): void {
    this.#inner.pause();
  }

  resume(): void {
    this.#inner.resume();
  }

  close(): void {
    this.#inner.close();
  }

  destroy(): void {
    this.#inner.destroy();
  }

  reset(): void {
    this.#inner.reset();
  }

  #sent(request: Reply): void {
    const [first = '', ...args] = elementsOf(request).slice(0, ELEMENTS_MAX).map(textOf);
    const name = first.toUpperCase();
    if (SUBSCRIPTION.test(name)) {
      this.#hasSubscribed = true;
      return;
    }
    const keys = keysOf(name, args);
    const shown = SCRIPT.test(name) ? scriptArguments(name, args, keys) : args;
    const text = KEYLESS.test(name) ? name : [name, ...shown].join(' ');
    this.#unanswered.push(this.#history.add(this.#instance, this.remote.host, text, keys));
  }

  #received(reply: Reply, isPush: boolean): void {
    const history = this.#history;
    const elements = elementsOf(reply);
    const kind = isPush || this.#hasSubscribed ? textOf(elements[0] ?? null) : '';
    if (SUBSCRIPTION.test(kind)) return;
    if (isPush || MESSAGE.test(kind)) {
      const subject = elements.at(MESSAGE.test(kind) ? -2 : -1) ?? null;
      const keys = [subject, ...elementsOf(subject)].map(textOf);
      history.answer(history.add(this.#instance, this.remote.host, '', keys), textOf(reply));
      return;
    }
    const exchange = this.#unanswered.shift();
    history.answer(exchange, textOf(reply));
    if (exchange !== undefined && reply === 'QUEUED') this.#queued.push(exchange);
    if (exchange?.request !== 'EXEC' && exchange?.request !== 'DISCARD') return;
    for (const [i, queued] of this.#queued.splice(0).entries()) {
      const own = i < elements.length ? elements[i] : reply;
      history.answer(queued, `${textOf(own)} (at ${exchange.request})`);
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

/** Good enough for a report: a command that is not listed has its key first. */
function keysOf(name: string, args: readonly string[]): readonly string[] {
  if (KEYLESS.test(name)) return [];
  if (SCRIPT.test(name)) return args.slice(2, 2 + Number(args[1]));
  if (ONLY_KEYS.test(name)) return args;
  if (name.startsWith('MSET')) return args.filter((_, i) => i % 2 === 0);
  if (name.startsWith('XREAD')) {
    const streams = args.slice(args.findIndex((arg) => arg.toUpperCase() === 'STREAMS') + 1);
    return streams.slice(0, streams.length / 2);
  }
  return args.slice(0, TWO_KEYS.test(name) ? 2 : 1);
}

/** Leaves out the source and long lists of keys, which would hide the arguments. */
function scriptArguments(name: string, args: readonly string[], keys: readonly string[]): string[] {
  const [script = '', count = ''] = args;
  const label = name.startsWith('FCALL')
    ? script
    : name.includes('SHA')
      ? script.slice(0, 8)
      : '<script>';
  const some = keys.length > 2 ? [keys[0], '…'] : keys;
  return [label, count, ...some, ...args.slice(2 + keys.length)];
}

function elementsOf(reply: Reply): readonly Reply[] {
  if (reply instanceof ReplyMap) return reply.pairs.flat();
  if (reply instanceof ReplySet) return reply.members;
  return isList(reply) ? reply : [];
}

function textOf(reply: Reply): string {
  if (reply === null) return '(nil)';
  if (typeof reply !== 'object') return String(reply);
  if (reply instanceof ReplyError) return `(error) ${reply.text}`;
  const text = replyText(reply instanceof Uint8Array ? reply.subarray(0, VALUE_BYTES_MAX) : reply);
  if (text !== undefined) return text === '' ? '""' : text.replaceAll(/[\p{Cc}\uFFFD]+/gu, '·');
  const elements = elementsOf(reply);
  const shown = elements.slice(0, ELEMENTS_MAX).map(textOf);
  return `[${shown.join(', ')}${elements.length > shown.length ? ', …' : ''}]`;
}
