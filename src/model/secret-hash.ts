/**
 * The stored form of a secret: `scrypt$N$r$p$salt$key`, the last two in base64.
 *
 * A generated secret is 192 random bits, which need no work factor against guessing: the hash is
 * there so that a copy of the store opens nothing. The cost is low (half a millisecond), because
 * every node pays it for each tenant.
 */
import { scryptSync } from 'node:crypto';
import { z } from 'zod';
import { digestOf } from './access-rules.ts';

export const SECRET_HASH = Object.freeze({
  cost: { N: 256, r: 8, p: 1 },
  saltBytes: 16,
  keyBytes: 32,
});

/**
 * Accepts only the standard cost: a higher one would let a tenant make logins expensive for nodes.
 */
export const secretHashSchema = z
  .string()
  .regex(
    /^scrypt\$256\$8\$1\$[A-Za-z0-9+/]{22}==\$[A-Za-z0-9+/]{43}=$/,
    'expected scrypt$256$8$1$SALT$KEY, with a 16-byte salt and a 32-byte key in base64',
  );

const inBase64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

export function formatSecretHash(salt: Uint8Array, key: Uint8Array): string {
  const { N, r, p } = SECRET_HASH.cost;
  return `scrypt$${N}$${r}$${p}$${inBase64(salt)}$${inBase64(key)}`;
}

/** Blocks while it computes: not for servers. */
export function hashSecret(secret: string, salt: Uint8Array): string {
  return formatSecretHash(salt, scryptSync(secret, salt, SECRET_HASH.keyBytes, SECRET_HASH.cost));
}

/** Also accepts the SHA-256 hashes of passwords from ACL rules. Not for logins: it blocks. */
export function isHashOf(hash: string, secret: string): boolean {
  if (!secretHashSchema.safeParse(hash).success) return hash === `sha256$${digestOf(secret)}`;
  return hash === hashSecret(secret, Buffer.from(hash.split('$')[4], 'base64'));
}
