/**
 * How clients use a key: as one type or another, so that whatever befalls nodes also befalls collections.
 *
 * A collection keeps all that was written since it was deleted, and its newest value is the key's.
 */
import type { Reply } from '../../../base/resp/index.ts';

export type KeyType = 'string' | 'hash' | 'list' | 'set' | 'sorted-set' | 'stream';

/** The one of a hash that holds the value. */
export const FIELD = 'field';
const TYPES: readonly KeyType[] = [
  ...(['string', 'list', 'hash', 'sorted-set', 'string', 'set', 'stream'] as const),
];

/** By the number that a client gives to a key. */
export function typeOf(key: number): KeyType {
  return TYPES[key % TYPES.length];
}

/** What tells the value: see `valueIn`. */
export function readingOf(key: string, type: KeyType): string[] {
  switch (type) {
    case 'string':
      return ['GET', key];
    case 'hash':
      return ['HGET', key, FIELD];
    case 'list':
      return ['LINDEX', key, '0'];
    case 'set':
      return ['SMEMBERS', key];
    case 'stream':
      return ['XREVRANGE', key, '+', '-', 'COUNT', '1'];
    default:
      return ['ZRANGE', key, '-1', '-1'];
  }
}

export const isList = (reply: Reply): reply is Reply[] => Array.isArray(reply);

/** The value that a reply to `readingOf` tells; undefined: there is none. */
export function valueIn(reply: Reply): string | undefined {
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  if (!isList(reply)) return undefined;
  // An entry of a stream has an id and a field, too.
  const values = reply
    .map(valueIn)
    .flatMap((value) => (value?.includes('.') === true ? value : []));
  return values.reduce<string | undefined>(
    (newest, value) =>
      newest === undefined || numberIn(value) > numberIn(newest) ? value : newest,
    undefined,
  );
}

/** @param value undefined: it is to be deleted */
export function writingOf(key: string, type: KeyType, value: string | undefined): string[] {
  if (value === undefined) return type === 'hash' ? ['HDEL', key, FIELD] : ['DEL', key];
  switch (type) {
    case 'string':
      return ['SET', key, value];
    case 'hash':
      return ['HSET', key, FIELD, value];
    case 'list':
      return ['LPUSH', key, value];
    case 'set':
      return ['SADD', key, value];
    case 'stream':
      return ['XADD', key, '*', FIELD, value];
    default:
      return ['ZADD', key, String(numberIn(value)), value];
  }
}

/** Clients number what they write: `client.number.padding`. */
function numberIn(value: string): number {
  return Number(value.split('.', 2)[1]);
}
