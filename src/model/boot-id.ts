/**
 * A boot id is 64 random bits that a node draws at each start. It is the node's credential for
 * internal traffic: other nodes and proxies present it in `CARRY`, and replicas in `HELLO`.
 *
 * Only meta peers, nodes and proxies know it. Every API shows its fingerprint instead, which also
 * changes with each start but is not a credential.
 */
import { createHash, timingSafeEqual } from 'node:crypto';

const FINGERPRINT_DIGITS = 16;

const hashOf = (bootId: string): Buffer =>
  createHash('sha256').update(`cachectl boot ${bootId}`).digest();

/** Has the format of a boot id, so that the schemas of released clients accept it. */
export function bootFingerprint(bootId: string): string {
  return hashOf(bootId).toString('hex').slice(0, FINGERPRINT_DIGITS);
}

/** Compares in constant time. `own` is undefined before the node serves. */
export function isOwnBootId(given: string, own: string | undefined): boolean {
  return own !== undefined && timingSafeEqual(hashOf(given), hashOf(own));
}
