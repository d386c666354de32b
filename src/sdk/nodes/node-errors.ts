/** Converts a node's error reply into an error that includes its address. */
import { CachectlError } from '../../model/errors.ts';
import type { ReplyError } from '../../base/resp/index.ts';
import type { Address } from '../../base/runtime/index.ts';

const AUTH_CODES = new Set(['NOAUTH', 'WRONGPASS', 'NOPERM', 'DENIED']);

export function errorOf(reply: ReplyError, node: Address): CachectlError {
  const code = AUTH_CODES.has(reply.code) ? 'ERR_CACHECTL_AUTH' : 'ERR_CACHECTL_SERVER';
  return new CachectlError(code, `${nameOf(node)}: ${reply.text}`);
}

export function nameOf({ host, port }: Address): string {
  return `${host}:${port}`;
}
