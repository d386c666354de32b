/** What nodes and proxies are sent to authenticate clients, besides the tenants. */
import { z } from 'zod';
import { revocationSchema } from './revocation.ts';
import { disconnectSchema } from './secret-history.ts';
import { formerSecretSchema, userSchema } from './user.ts';

export const accessPushSchema = z.strictObject({
  users: z.array(userSchema),
  formerSecrets: z.array(formerSecretSchema),
  /** Not below feature version 3. */
  disconnects: z.array(disconnectSchema).optional(),
  /** Not below feature version 4. */
  revocations: z.array(revocationSchema).optional(),
  /** While the tenant `default` has no secret, nodes accept only local clients. */
  isGuarded: z.literal(true).optional(),
});
