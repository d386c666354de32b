/**
 * The commands with which clients read and write keys of each type, so that faults exercise
 * collections as well as strings.
 *
 * A collection keeps everything written since it was last deleted. Its newest element counts as the
 * key's value.
 */
import type { Reply } from '../../../base/resp/index.ts';

export type KeyType = 'string' | 'hash' | 'list' | 'set' | 'sorted-set' | 'stream';

/** The hash or stream field that holds the value. */
export const FIELD = 'field';
const TYPES: readonly KeyType[] = [
  ...(['string', 'list', 'hash', 'sorted-set', 'string', 'set', 'stream'] as const),
];

/** The type of a key, given its number. */
export function typeOf(key: number): KeyType {
  return TYPES[key % TYPES.length];
}

/** The command that reads a key. `valueIn` parses its reply. */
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

/** The value in a reply to `readingOf`, or undefined if the key is missing. */
export function valueIn(reply: Reply): string | undefined {
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  if (!isList(reply)) return undefined;
  // Skip the id and field name of a stream entry.
  const values = reply
    .map(valueIn)
    .flatMap((value) => (value?.includes('.') === true ? value : []));
  return values.reduce<string | undefined>(
    (newest, value) =>
      newest === undefined || numberIn(value) > numberIn(newest) ? value : newest,
    undefined,
  );
}

/** @param value undefined to delete the key */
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

/** Values have the form `client.number.padding`. */
function numberIn(value: string): number {
  return Number(value.split('.', 2)[1]);
}
