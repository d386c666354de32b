/** Rows of the table in `schemas.ts`: users of tenants. */
import { z } from 'zod';
import {
  nameSchema,
  revisionSchema,
  secretHashSchema,
  userNameSchema,
  userSchema,
} from '../../model/index.ts';
import { overlapEndsAtMs } from './fields.ts';
import { guardedFields, operation, writeFields, writtenFields, GONE, STALE } from './operation.ts';

const DAY_MS = 86_400_000;

/** Shows only the number of secrets. */
const userViewSchema = userSchema.omit({ secrets: true }).extend({
  secrets: z.int().min(0),
  overlapEndsAtMs,
  revision: revisionSchema,
});
export type UserView = Readonly<z.infer<typeof userViewSchema>>;

export const rotationFields = {
  overlapMs: z
    .int()
    .min(0)
    .max(90 * DAY_MS)
    .default(0)
    .meta({ description: 'How long the old secret stays valid.' }),
  disconnect: z.boolean().optional().meta({
    description: 'Close the connections that logged in with an old secret, once it is invalid.',
  }),
};

export const secretHash = secretHashSchema.meta({
  description:
    'The word `scrypt`, its parameters 256, 8 and 1, a 16-byte salt and the 32-byte key in base64, joined by `$`.',
});

const place = { tenant: nameSchema, name: userNameSchema };
const rules = z
  .string()
  .max(20_000)
  .meta({ description: 'Redis ACL rules, such as `+@read ~sess:*`.' });
const written = { user: userViewSchema, ...writtenFields };
const secretShown = z.string().nullable().meta({
  description: 'Shown only once; only its hash is stored. Null if the rules set passwords.',
});

const listedSecret = z.strictObject({
  tenant: z.string(),
  user: z.string().nullable(),
  hash: z.string(),
});

export const USER_OPERATIONS = [
  operation(
    'user.create',
    'POST /v1/tenants/{tenant}/users',
    'Create a user of a tenant, with a secret.',
    {
      ...place,
      rules,
      isExact: z.boolean().default(false).meta({
        description: 'Do not add the commands that clients need to connect.',
      }),
      ...writeFields,
    },
    z.strictObject({ ...written, secret: secretShown }),
    ['ERR_CACHECTL_NOT_FOUND', 'ERR_CACHECTL_EXISTS'],
    { isCreation: true, needsSecret: true },
  ),
  operation(
    'user.list',
    'GET /v1/users',
    'List the users of one tenant or all.',
    { tenant: nameSchema.optional() },
    z.strictObject({ users: z.array(userViewSchema), revision: revisionSchema }),
    GONE,
  ),
  operation(
    'user.show',
    'GET /v1/tenants/{tenant}/users/{name}',
    'A user.',
    place,
    z.strictObject({ user: userViewSchema }),
    GONE,
  ),
  operation(
    'user.update',
    'PATCH /v1/tenants/{tenant}/users/{name}',
    "Replace a user's rules. Open connections are affected immediately.",
    { ...place, rules, ...guardedFields },
    z.strictObject(written),
    STALE,
  ),
  operation(
    'user.rotate-secret',
    'POST /v1/tenants/{tenant}/users/{name}/rotate-secret',
    "Rotate a user's secret.",
    { ...place, ...rotationFields, ...guardedFields },
    z.strictObject({ ...written, secret: z.string() }),
    STALE,
    { needsSecret: true },
  ),
  operation(
    'user.set-secret',
    'PUT /v1/tenants/{tenant}/users/{name}/secret',
    "Set a user's secret, given as a hash.",
    { ...place, hash: secretHash, ...rotationFields, ...guardedFields },
    z.strictObject(written),
    STALE,
  ),
  operation(
    'user.end-overlap',
    'POST /v1/tenants/{tenant}/users/{name}/end-overlap',
    "Revoke a user's previous secrets, at once or within `overlapMs`.",
    { ...place, ...rotationFields, ...guardedFields },
    z.strictObject(written),
    STALE,
  ),
  operation(
    'secret.list',
    'GET /v1/secrets',
    'List the hashes of the current secrets of tenants and users. Requires the role admin.',
    {},
    z.strictObject({
      secrets: z.array(listedSecret),
      retired: z
        .array(listedSecret.extend({ atMs: z.int().min(0) }))
        .optional()
        .meta({
          description: 'Secrets that were replaced, and when. Absent if none are known.',
        }),
      revision: revisionSchema,
    }),
  ),
  operation(
    'user.delete',
    'DELETE /v1/tenants/{tenant}/users/{name}',
    'Delete a user and close its connections.',
    { ...place, ...guardedFields },
    z.strictObject({ ...place, ...writtenFields }),
    STALE,
  ),
] as const;
