/** The input and output of `steady-client.ts`. */
import { z } from 'zod';

export const clientName = z.enum([
  ...(['ioredis', 'node-redis', 'node-redis-5', 'glide'] as const),
  ...(['redis-py', 'phpredis', 'go-redis', 'jedis', 'lettuce'] as const),
]);

export type ClientName = z.infer<typeof clientName>;

export const clientPlanSchema = z.object({
  port: z.number(),
  keys: z.number(),
  valueBytes: z.number(),
  opsPerSecond: z.number(),
  /** The share of reads. */
  reads: z.number(),
  enableAutoPipelining: z.boolean().default(false),
  client: clientName.default('ioredis'),
  /** The share of writes that are transactions. */
  transactions: z.number().default(0),
  /** Whether it also publishes and subscribes to shard channels. */
  hasChannels: z.boolean().default(false),
});

const messagesSchema = z.object({ published: z.number(), lost: z.number(), twice: z.number() });

export type MessagesSeen = z.infer<typeof messagesSchema>;

export const phaseSchema = z.object({
  operations: z.number(),
  seconds: z.number(),
  /** Milliseconds. */
  p50: z.number(),
  p99: z.number(),
  max: z.number(),
  /** Calls whose first attempt failed. Each is retried until it succeeds. */
  errors: z.number(),
  /** The longest time from a call's scheduled start to its success, including retries. */
  gap: z.number(),
  /** The error messages, with their counts. */
  errorCounts: z.record(z.string(), z.number()),
  messages: messagesSchema,
});

export type ClientPlan = z.input<typeof clientPlanSchema>;
export type Phase = z.infer<typeof phaseSchema>;

/** Lists the error messages, with their counts. */
export const describeErrors = ({ errorCounts }: Pick<Phase, 'errorCounts'>): string =>
  Object.entries(errorCounts)
    .map(([text, count]) => `${count} × ${text}`)
    .join('; ');
