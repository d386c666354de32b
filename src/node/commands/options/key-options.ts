/** Options that decide which keys a request has, or what it does to them. */
import type { Arguments } from '../../request/request.ts';
import { keyAccess, type KeyAccess } from '../../request/request-keys.ts';

const READ = keyAccess('RO access');
const READ_AND_WRITE = keyAccess('RW access update');
const OVERWRITE = keyAccess('OW update');

export function accessOfSet(request: Arguments): KeyAccess {
  for (let at = 3; at < request.count; at++) {
    if (request.is(at, 'get')) return READ_AND_WRITE;
  }
  return OVERWRITE;
}

export function accessOfBitfield(request: Arguments): KeyAccess {
  let at = 2;
  while (at < request.count) {
    if (request.is(at, 'get') && at + 2 < request.count) at += 3;
    else if (request.is(at, 'overflow') && at + 1 < request.count) at += 2;
    else return READ_AND_WRITE;
  }
  return READ;
}

/** The key of `SORT`'s last `STORE` option; 0: there is none. */
export function destinationOfSort(request: Arguments): number {
  let found = 0;
  for (let at = 2; at + 1 < request.count; at++) {
    if (request.is(at, 'limit')) at += 2;
    else if (request.is(at, 'by') || request.is(at, 'get')) at++;
    else if (request.is(at, 'store')) found = ++at;
  }
  return found;
}
