/** Daily usage per tenant, for billing. */
import { z } from 'zod';
import { nameSchema } from './id-schemas.ts';

const amount = z.number().min(0);

const tenantDaySchema = z.strictObject({
  tenant: nameSchema,
  operations: amount,
  /** CPU time, summed over all nodes. */
  processorMs: amount,
  /** Memory usage integrated over time, excluding replicas. */
  byteHours: amount,
  /** Bytes of requests and replies. */
  movedBytes: amount,
});

/**
 * One leader's totals for some tenants on one UTC day. A day is the sum of its parts, because it
 * may have several leaders, and one record for thousands of tenants would be too large.
 */
export const usagePartSchema = z.strictObject({
  day: z.string().regex(/^\d{4}-\d{2}-\d{2}$/),
  part: z.string().max(63),
  tenants: z.array(tenantDaySchema),
});

/** Identifies a part. Its contents are read from the store on demand. */
export const usagePlaceSchema = usagePartSchema.transform(({ day, part }) => ({ day, part }));

/** Two full months and the current one. */
export const USAGE_DAYS_KEPT = 93;

export type TenantDay = Readonly<z.infer<typeof tenantDaySchema>>;
export type UsagePart = Readonly<z.infer<typeof usagePartSchema>>;
export type UsagePlace = Readonly<z.infer<typeof usagePlaceSchema>>;

const DAY_MS = 86_400_000;

/**
 * The UTC date, computed without `Date` (Howard Hinnant, "chrono-compatible low-level date
 * algorithms").
 */
export function dayOf(atMs: number): string {
  // Days since 1 March of the year 0: leap days are the last of their years.
  const days = Math.floor(atMs / DAY_MS) + 719_468;
  const era = Math.floor(days / 146_097);
  const ofEra = days - era * 146_097;
  const leapDays =
    Math.floor(ofEra / 1460) - Math.floor(ofEra / 36_524) + Math.floor(ofEra / 146_096);
  const yearOfEra = Math.floor((ofEra - leapDays) / 365);
  const ofYear =
    ofEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100));
  const fromMarch = Math.floor((5 * ofYear + 2) / 153);
  const day = ofYear - Math.floor((153 * fromMarch + 2) / 5) + 1;
  const month = fromMarch < 10 ? fromMarch + 3 : fromMarch - 9;
  const year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0);
  return [
    `${year}`.padStart(4, '0'),
    ...[month, day].map((part) => `${part}`.padStart(2, '0')),
  ].join('-');
}

/** The first day that is still kept. */
export const oldestDayAt = (nowMs: number): string => dayOf(nowMs - USAGE_DAYS_KEPT * DAY_MS);
