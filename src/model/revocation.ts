/** A machine's member certificates, revoked in the cluster's metadata so that no file must be copied. */
import { z } from 'zod';

export const revocationSchema = z.strictObject({
  /** The certificates' common name. */
  name: z.string().min(1).max(255),
  /** It covers those whose validity begins at this time or earlier, so the name can be used again. */
  notBeforeMs: z.int().min(0),
  /** When it was made. */
  atMs: z.int().min(0),
  /** The machine's address. A proxy that ran there is not reported as lost. */
  host: z.string().max(255).optional(),
});

export type Revocation = Readonly<z.infer<typeof revocationSchema>>;
