/** Converts replies into results, or into errors if they have the wrong type. */
import { CachectlError } from '../model/errors.ts';
import type { Reply } from '../base/resp/index.ts';

export function bytesOf(reply: Reply): Uint8Array | undefined | CachectlError {
  if (reply === null) return undefined;
  return reply instanceof Uint8Array ? reply : unexpected(reply, 'bytes');
}

export function storedOf(reply: Reply): boolean | CachectlError {
  return reply === 'OK' || reply === null ? reply === 'OK' : unexpected(reply, 'OK');
}

export function integerOf(reply: Reply): number | CachectlError {
  return typeof reply === 'number' ? reply : unexpected(reply, 'an integer below 2^53');
}

/** A sum that is too large was stored anyway, so a retry would add twice. */
export function sumOf(reply: Reply): number | CachectlError {
  if (typeof reply !== 'bigint') return integerOf(reply);
  return new CachectlError(
    'ERR_CACHECTL_VALUE',
    `the sum is stored, but ${reply} is not a safe integer`,
    { hint: 'Do not retry the increment; read the value as a string with get.' },
  );
}

function unexpected(reply: Reply, wanted: string): CachectlError {
  const shown = typeof reply === 'object' ? reply?.constructor.name : String(reply);
  return new CachectlError('ERR_CACHECTL_SERVER', `the node answered ${shown}, not ${wanted}`);
}
