/** The input and output of `steady-client.ts`. */
import { z } from 'zod';

export const clientPlanSchema = z.object({
  port: z.number(),
  keys: z.number(),
  valueBytes: z.number(),
  opsPerSecond: z.number(),
  /** The share of reads. */
  reads: z.number(),
});

export const phaseSchema = z.object({
  operations: z.number(),
  seconds: z.number(),
  /** Milliseconds. */
  p50: z.number(),
  p99: z.number(),
  max: z.number(),
  /** Calls whose first attempt failed. Each is retried until it succeeds. */
  errors: z.number(),
  /** The error messages, with their counts. */
  errorCounts: z.record(z.string(), z.number()),
});

export type ClientPlan = z.infer<typeof clientPlanSchema>;
export type Phase = z.infer<typeof phaseSchema>;

/** Lists the error messages, with their counts. */
export const describeErrors = ({ errorCounts }: Pick<Phase, 'errorCounts'>): string =>
  Object.entries(errorCounts)
    .map(([text, count]) => `${count} × ${text}`)
    .join('; ');
