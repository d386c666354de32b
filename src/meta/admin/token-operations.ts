/** Rows of the table in `schemas.ts`: the credentials of people, programs and machines. */
import { z } from 'zod';
import {
  adminTokenSchema,
  nameSchema,
  revisionSchema,
  revocationSchema,
  ROLES,
} from '../../model/index.ts';
import { operation, writeFields, writtenFields } from './operation.ts';

const DAY_MS = 86_400_000;

const tokenViewSchema = adminTokenSchema.omit({ digest: true });
export type AdminTokenView = Readonly<z.infer<typeof tokenViewSchema>>;

export const TOKEN_OPERATIONS = [
  operation(
    'token.create',
    'POST /v1/tokens',
    'Create a token for a person or a program.',
    {
      name: nameSchema,
      role: z.enum(ROLES),
      tenant: nameSchema.optional().meta({ description: 'Restrict the token to this tenant.' }),
      lifetimeMs: z
        .int()
        .min(60_000)
        .max(3650 * DAY_MS)
        .optional()
        .meta({ description: 'Lifetime of the token. Default: no expiry.' }),
      ...writeFields,
    },
    z.strictObject({ token: tokenViewSchema, secret: z.string(), ...writtenFields }),
    ['ERR_CACHECTL_NOT_FOUND', 'ERR_CACHECTL_EXISTS'],
    { isCreation: true, needsSecret: true },
  ),
  operation(
    'token.list',
    'GET /v1/tokens',
    'List tokens, without their secrets.',
    {},
    z.strictObject({ tokens: z.array(tokenViewSchema), revision: revisionSchema }),
  ),
  operation(
    'token.delete',
    'DELETE /v1/tokens/{name}',
    'Delete a token, which revokes it immediately.',
    { name: nameSchema, ...writeFields },
    z.strictObject({ name: nameSchema, ...writtenFields }),
    ['ERR_CACHECTL_NOT_FOUND'],
  ),
  operation(
    'certificate.revoke',
    'POST /v1/revocations',
    'Revoke the member certificates of a common name that became valid at a time or earlier, and close their connections.',
    { ...revocationSchema.omit({ atMs: true }).shape, ...writeFields },
    z.strictObject({ name: z.string(), ...writtenFields }),
    ['ERR_CACHECTL_CONFLICT'],
  ),
] as const;
