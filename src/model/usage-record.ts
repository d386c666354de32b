/**
 * Daily usage per tenant, for billing.
 *
 * Each node and proxy sends its usage in numbered batches, and keeps a batch until it is stored.
 * The leader stores the totals together with the number of each process's last batch. So every
 * batch counts once, across leader changes. If a process ends without a final batch, its last days
 * are marked as incomplete.
 */
import { z } from 'zod';
import { nameSchema, nodeIdSchema } from './id-schemas.ts';

const amount = z.number().min(0);
const count = z.int().min(0);
const daySchema = z.string().regex(/^\d{4}-\d{2}-\d{2}$/);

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
  day: daySchema,
  part: z.string().max(63),
  tenants: z.array(tenantDaySchema),
  /** Members of which some usage may be missing. Absent: sampled from heartbeats, so any may be. */
  missing: z.array(nameSchema).optional(),
});

/** How much of the usage of one process is stored. */
export const usageSourceSchema = z.strictObject({
  /** The fingerprint of its boot id. */
  boot: z.string(),
  name: nameSchema,
  /** The number of its last batch that is stored. */
  batch: count,
  /** When this was written. */
  atMs: count,
  /** It has sent its final batch, or its days are marked as incomplete. */
  isEnded: z.boolean(),
});

export const USAGE_BATCH_MAX = 1000;

export const usageCallSchema = z.strictObject({
  id: nodeIdSchema,
  bootId: z.string(),
  /** The process no longer has the batches up to this one: it was told that they are stored. */
  stored: count,
  /** From 1. A call without usage repeats the number of the last batch. */
  batch: count,
  usage: z.array(tenantDaySchema.extend({ day: daySchema })).max(USAGE_BATCH_MAX),
  /** The process is stopping, and has no later batch. */
  isFinal: z.boolean(),
});

/** The numbers of the last batch that this leader has, and of the last that is stored. */
export const usageAnswerSchema = z.strictObject({ received: count, stored: count });

/** Identifies a part. Its contents are read from the store on demand. */
export const usagePlaceSchema = usagePartSchema.transform(({ day, part }) => ({ day, part }));

/** Two full months and the current one. */
export const USAGE_DAYS_KEPT = 93;

export type TenantDay = Readonly<z.infer<typeof tenantDaySchema>>;
export type UsagePart = Readonly<z.infer<typeof usagePartSchema>>;
export type UsagePlace = Readonly<z.infer<typeof usagePlaceSchema>>;
export type UsageSource = Readonly<z.infer<typeof usageSourceSchema>>;
export type UsageCall = Readonly<z.infer<typeof usageCallSchema>>;
export type UsageAnswer = Readonly<z.infer<typeof usageAnswerSchema>>;

export function addUsage<Sum extends TenantDay>(sum: Sum, more: TenantDay): Sum {
  return {
    ...sum,
    operations: sum.operations + more.operations,
    processorMs: sum.processorMs + more.processorMs,
    byteHours: sum.byteHours + more.byteHours,
    movedBytes: sum.movedBytes + more.movedBytes,
  };
}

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
