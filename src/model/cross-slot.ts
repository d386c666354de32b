/** What a node or proxy reports of the requests that it refused with `CROSSSLOT`. */
import { z } from 'zod';
import { nameSchema } from './id-schemas.ts';

/** Each process keeps the most recent. */
export const CROSS_SLOT_KINDS_MAX = 64;

/** Since the start of the process, or `CONFIG RESETSTAT`. */
export const crossSlotCountSchema = z.strictObject({
  tenant: nameSchema,
  namespace: nameSchema,
  command: z.string().max(64),
  isBatch: z.boolean().meta({ description: 'Whether `--split-batches` would have allowed them.' }),
  count: z.int().min(1),
  lastMs: z.int().min(0),
});

export type CrossSlotCount = Readonly<z.infer<typeof crossSlotCountSchema>>;
