/** What nodes, proxies and meta peers report about their certificates. */
import { z } from 'zod';

/** Both are absent for a member without TLS. */
export const certificateDatesSchema = z.object({
  /** When the first of its certificate and its CAs expires. */
  certificateEndsMs: z.int().min(0).optional(),
  /** When the first of its CAs expires. Earlier releases do not report it. */
  caEndsMs: z.int().min(0).optional(),
});

export type CertificateDates = Readonly<z.infer<typeof certificateDatesSchema>>;

/** Only these fields, and only those that are known. */
export function certificateDatesOf({
  certificateEndsMs,
  caEndsMs,
}: CertificateDates = {}): CertificateDates {
  return {
    ...(certificateEndsMs === undefined ? {} : { certificateEndsMs }),
    ...(caEndsMs === undefined ? {} : { caEndsMs }),
  };
}
