/** A hot key as stored by the leader. Clients may cache it and spread its reads over replicas. */
import { z } from 'zod';
import { nameSchema } from './id-schemas.ts';

export const hotKeyRecordSchema = z.strictObject({
  tenant: nameSchema,
  /** As text: see `hotKeySchema`. */
  key: z.string(),
  sinceMs: z.int().min(0),
});

export type HotKeyRecord = Readonly<z.infer<typeof hotKeyRecordSchema>>;
