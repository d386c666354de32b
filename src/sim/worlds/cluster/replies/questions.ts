/**
 * Requests with self-identifying replies: they use unique keys and values, or scripts that echo
 * their arguments. A client can therefore detect a reply that belongs to another request.
 */
import { replyText, ReplyError, type Reply } from '../../../../base/resp/index.ts';

/** A reply reduced to strings, numbers, null and arrays. */
export type Plain = string | number | null | readonly Plain[];

export interface Question {
  readonly args: readonly string[];
  /** Validates a non-error reply. Undefined if no reply is expected. */
  readonly isAnswer?: (reply: Plain) => boolean;
  /** Whether errors are passed to `isAnswer` too. */
  readonly takesErrors?: boolean;
}

/** The errors with which a node may refuse a request. Any other error means a client bug. */
const REFUSALS: ReadonlySet<string> = new Set([
  ...['MOVED', 'CLUSTERDOWN', 'LOADING', 'NOREPLICAS', 'EXECABORT', 'OOM', 'QUOTA'],
]);

const ECHO_SCRIPT = 'return {KEYS[1], ARGV[1]}';

export function plain(reply: Reply): Plain {
  if (typeof reply === 'number' || reply === null) return reply;
  if (reply instanceof ReplyError) return `-${reply.text}`;
  if (Array.isArray(reply)) return reply.map(plain);
  return replyText(reply) ?? JSON.stringify(reply);
}

export const isList = (reply: Plain | undefined): reply is readonly Plain[] => Array.isArray(reply);

const isSame = (reply: Plain, wanted: Plain): boolean =>
  JSON.stringify(reply) === JSON.stringify(wanted);

/** A proxy's errors for a lost node connection, and for `WATCH` on a shard that has just moved. */
const PROXY_REFUSAL = /outcome unknown|has just gone to another node/;

export function isRefusal({ code, text }: ReplyError): boolean {
  return REFUSALS.has(code) || PROXY_REFUSAL.test(text);
}

/** A request with a known reply. */
export const ask = (args: readonly string[], wanted: Plain): Question => ({
  args,
  isAnswer: (reply) => isSame(reply, wanted),
});

/** Values begin with their key. */
export const set = (key: string, word: string): Question =>
  ask(['SET', key, `${key}=${word}`], 'OK');

const isValueOf = (key: string, reply: Plain | undefined): boolean =>
  reply === null || (typeof reply === 'string' && reply.startsWith(`${key}=`));

export const get = (key: string): Question => ({
  args: ['GET', key],
  isAnswer: (reply) => isValueOf(key, reply),
});

export const script = (key: string, word: string): Question =>
  ask(['EVAL', ECHO_SCRIPT, '1', key, word], [key, word]);

export const publish = (kind: 'PUBLISH' | 'SPUBLISH', channel: string, word: string): Question => ({
  args: [kind, channel, word],
  isAnswer: (reply) => typeof reply === 'number',
});

export const lease = (key: string): Question => ({
  args: ['LEASE.GET', key, 'FOR', '50'],
  isAnswer: (reply) => isList(reply) && reply.length === 4 && isValueOf(key, reply[1]),
});

/** Confirmed by a push message, in request order. */
export const subscribe = (channel: string): Question => ({
  args: ['SSUBSCRIBE', channel],
  isAnswer: (reply) => isList(reply) && reply[0] === 'ssubscribe' && reply[1] === channel,
});

/** Requests with suppressed replies, interleaved with ordinary ones. */
export const muted = (key: string, word: string): Question[] => [
  { args: ['CLIENT', 'REPLY', 'SKIP'] },
  { args: set(key, word).args },
  get(key),
  { args: ['CLIENT', 'REPLY', 'OFF'] },
  { args: script(key, word).args },
  { args: get(key).args },
  ask(['CLIENT', 'REPLY', 'ON'], 'OK'),
];

/** A transaction: either every command is answered, or none is executed. */
export function transaction(key: string, word: string, isWatched: boolean): Question[] {
  let queued = 0;
  const inside = ({ args }: Question): Question => ({
    args,
    isAnswer: (reply) => {
      queued += 1;
      return reply === 'QUEUED';
    },
  });
  const parts = [set(key, word), script(key, word), get(key)];
  const exec: Question = {
    args: ['EXEC'],
    isAnswer: (reply) => {
      if (reply === null) return isWatched;
      if (!isList(reply) || queued !== parts.length) return false;
      const [written, named, value] = reply;
      const isFull = typeof written === 'string' && written.startsWith('-OOM ');
      const isRight = isFull
        ? isValueOf(key, value)
        : isSame([written, value], ['OK', `${key}=${word}`]);
      return reply.length === parts.length && isSame(named, [key, word]) && isRight;
    },
  };
  const watch = isWatched ? [ask(['WATCH', key], 'OK'), get(key)] : [];
  return [...watch, ask(['MULTI'], 'OK'), ...parts.map(inside), exec];
}
