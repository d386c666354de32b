/** What the recording of a connection knows about commands and replies. */
import {
  ReplyError,
  ReplyMap,
  ReplySet,
  replyText,
  type Reply,
  isList,
} from '../../../base/resp/index.ts';
import { COMMANDS } from '../../../node/commands/index.ts';

const VALUE_BYTES_MAX = 200;
const ELEMENTS_MAX = 32;

/** Commands that manage the connection. They may hold secrets, so only their names are kept. */
const KEYLESS =
  /^(?:AUTH|HELLO|CLIENT|CLUSTER|COMMAND|INFO|PING|QUIT|SELECT|READONLY|ASKING|SCRIPT|MULTI|EXEC|DISCARD)$/;
const SCRIPT = /^(?:EVAL|EVALSHA|FCALL)(?:_RO)?$/;
const ONLY_KEYS = /^(?:MGET|DEL|UNLINK|EXISTS|TOUCH|WATCH|RENAME|RPOPLPUSH)$/;
const TWO_KEYS = /^(?:B?LMOVE|BRPOPLPUSH|SMOVE|COPY)$/;
const BLOCKS_FOR_SECONDS = /^(?:B[LR]POP|BRPOPLPUSH|BLMOVE|BZPOP(?:MIN|MAX))$/;
const WRITES: ReadonlySet<string> = new Set(
  COMMANDS.filter(({ flags }) => flags.includes('write')).map(({ name }) => name.toUpperCase()),
);

export interface Command {
  /** In upper case. */
  readonly name: string;
  /** As a report shows it. */
  readonly text: string;
  readonly keys: readonly string[];
  /** False if it only manages the connection. */
  readonly isWork: boolean;
  /** Whether it may change keys, or begins a transaction. */
  readonly isWrite: boolean;
  /** How long the server may rightly keep it waiting. */
  readonly blocksMs: number;
  /** The user that it logs in as. */
  readonly user: string | undefined;
}

export function commandOf(request: Reply): Command {
  const elements = elementsOf(request);
  const [first = '', ...args] = elements.slice(0, ELEMENTS_MAX).map(textOf);
  const name = first.toUpperCase();
  const keys = keysOf(name, args);
  const shown = SCRIPT.test(name) ? scriptArguments(name, args, keys) : args;
  return {
    ...{ name, keys, user: userOf(name, args) },
    text: KEYLESS.test(name) ? name : [name, ...shown].join(' '),
    isWork: !KEYLESS.test(name) || name === 'EXEC',
    isWrite: WRITES.has(name) || SCRIPT.test(name) || name === 'MULTI' || name === 'EXEC',
    blocksMs: blocksMsOf(name, args, elements.at(-1) ?? null),
  };
}

function userOf(name: string, args: readonly string[]): string | undefined {
  if (name === 'AUTH') return args.length === 2 ? args[0] : undefined;
  return name === 'HELLO' && args[1]?.toUpperCase() === 'AUTH' ? args[2] : undefined;
}

function blocksMsOf(name: string, args: readonly string[], last: Reply): number {
  const block = name.startsWith('XREAD') ? args.findIndex((arg) => /^BLOCK$/i.test(arg)) : -1;
  let ms: number | undefined;
  if (BLOCKS_FOR_SECONDS.test(name)) ms = 1000 * Number(textOf(last));
  else if (name === 'BLMPOP' || name === 'BZMPOP') ms = 1000 * Number(args[0]);
  else if (name === 'WAIT') ms = Number(args[1]);
  else if (block >= 0) ms = Number(args[block + 1]);
  return ms === undefined ? 0 : ms || Infinity;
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

export function elementsOf(reply: Reply): readonly Reply[] {
  if (reply instanceof ReplyMap) return reply.pairs.flat();
  if (reply instanceof ReplySet) return reply.members;
  return isList(reply) ? reply : [];
}

export function textOf(reply: Reply): string {
  if (reply === null) return '(nil)';
  if (typeof reply !== 'object') return String(reply);
  if (reply instanceof ReplyError) return `(error) ${reply.text}`;
  const text = replyText(reply instanceof Uint8Array ? reply.subarray(0, VALUE_BYTES_MAX) : reply);
  if (text !== undefined) return text === '' ? '""' : text.replaceAll(/[\p{Cc}\uFFFD]+/gu, '·');
  const elements = elementsOf(reply);
  const shown = elements.slice(0, ELEMENTS_MAX).map(textOf);
  return `[${shown.join(', ')}${elements.length > shown.length ? ', …' : ''}]`;
}
