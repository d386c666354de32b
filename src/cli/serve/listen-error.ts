import { CachectlError } from '../../model/errors.ts';
import type { Address, SystemError } from '../../base/runtime/index.ts';
import { address } from '../input/kinds.ts';

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use',
  EADDRNOTAVAIL: 'this machine has no such address',
  EACCES: 'permission denied',
  ENOTFOUND: 'no such host',
};

/** @param hint replaces the generic remedy */
export function listenError(listen: Address, cause: SystemError, hint?: string): CachectlError {
  const reason = REASONS[cause.code] ?? cause.message;
  const message = `cannot listen on ${address.format(listen)}: ${reason}`;
  return new CachectlError('ERR_CACHECTL_LISTEN', message, {
    cause,
    ...(hint === undefined ? {} : { hint }),
  });
}
