/** Error replies that several commands share, with Redis' text where it has one. */
export const ERRORS = Object.freeze({
  syntax: 'ERR syntax error',
  /** For a number that is negated: the smallest int64 has no negation. */
  leastInteger:
    'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807',
  notInteger: 'ERR value is not an integer or out of range',
  notFloat: 'ERR value is not a valid float',
  notFiniteSum: 'ERR increment would produce NaN or Infinity',
  overflow: 'ERR increment or decrement would overflow',
  offset: 'ERR offset is out of range',
  wrongPass: 'WRONGPASS invalid username-password pair or user is disabled.',
  noDatabase: 'ERR DB index is out of range',
  notInTransaction: 'ERR Command not allowed inside a transaction',
  notDigest: 'ERR must be exactly 16 hexadecimal characters',
  wrongType: 'WRONGTYPE Operation against a key holding the wrong kind of value',
  noSuchKey: 'ERR no such key',
  outOfMemory: "OOM command not allowed when used memory > 'maxmemory'.",
  /** `CONFIG GET proto-max-bulk-len` shows the limit; the setting is `valueBytesMax`. */
  valueTooLong: 'ERR string exceeds maximum allowed size (proto-max-bulk-len)',
});

/** The reply to an `EXEC` that was refused with this error. */
export function abortedBy(error: string): string {
  return `EXECABORT Transaction discarded because of: ${error.replace(/^ERR /, '')}`;
}

/** @param isWhole whether `bytes` is the full length, rather than the length so far */
export function replyTooLong(bytes: number, bytesMax: number, isWhole = true): string {
  const length = isWhole ? `${bytes} bytes` : `${bytes} bytes or more`;
  return (
    `ERR the reply has ${length}, and the output limit is ${bytesMax} ` +
    '(max-unread, max-output): request less data at a time'
  );
}

export const NO_ROOM_FOR_REPLY =
  'ERR the reply and those of other clients exceed the output limit (max-unread): ' +
  'try again, or request less data at a time';

const REFUSAL = Buffer.from('-GUARD ');

/** The beginning of the error for a lack of working memory. */
export const NEEDS_MEMORY = 'OOM the command needs ';
const MEMORY_REFUSAL = Buffer.from(`-${NEEDS_MEMORY}`);

/** Whether the reply at `start` is a guardrail's error. */
export const isRefusal = (bytes: Uint8Array, start: number): boolean =>
  REFUSAL.every((byte, at) => bytes[start + at] === byte);

export const lacksWorkingMemory = (bytes: Uint8Array, start: number): boolean =>
  MEMORY_REFUSAL.every((byte, at) => bytes[start + at] === byte);
