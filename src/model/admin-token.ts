/** Named tokens for the people and programs that administer a cluster, each with a role. */
import { z } from 'zod';
import { digestOf } from './access-rules.ts';
import { nameSchema } from './id-schemas.ts';

/** `operator` runs the cluster, `admin` also manages access, `join` is for nodes and proxies. */
export const ROLES = ['viewer', 'operator', 'admin', 'join'] as const;

export const adminTokenSchema = z.strictObject({
  /** Identifies the token in logs and lists, which never show the token itself. */
  id: z.string().regex(/^tok_[0-9a-f]{8}$/, 'a token id must be tok_ followed by eight hex digits'),
  name: nameSchema,
  role: z.enum(ROLES),
  /** Absent: the whole cluster. */
  tenant: nameSchema.optional(),
  /** SHA-256 of the token, which is 192 bits of randomness. */
  digest: z.string().regex(/^[0-9a-f]{64}$/),
  createdAtMs: z.int().min(0),
  /** Absent: it never expires. */
  endsAtMs: z.int().min(0).optional(),
});

export type AdminToken = Readonly<z.infer<typeof adminTokenSchema>>;

/** The ID of a token with this digest. It reveals nothing about the token. */
export const tokenIdOf = (digest: string): string => `tok_${digestOf(digest).slice(0, 8)}`;
