import { createHash, timingSafeEqual } from 'node:crypto';

const hashOf = (token: string): Uint8Array => createHash('sha256').update(token).digest();

/** Compares hashes, so that the time taken reveals neither the token nor its length. */
export const isSameToken = (given: string, token: string): boolean =>
  timingSafeEqual(hashOf(given), hashOf(token));
