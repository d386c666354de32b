/** Transactions and scripts that a hard limit or a guardrail stopped after they had written. */
import { z } from 'zod';
import { nameSchema, nodeIdSchema } from './id-schemas.ts';

export const INTERRUPTION_CAUSES = Object.freeze({
  time: 'it exceeded script-hard-timeout',
  memory: 'it used up the headroom above the memory limit',
  'script-memory': 'it exceeded script-memory and its headroom',
  guardrail: 'a guardrail refused one of its commands',
});

export type InterruptionCause = keyof typeof INTERRUPTION_CAUSES;

/** The limit per call. The rest are sent in later calls. */
export const INTERRUPTIONS_REPORTED_MAX = 8;

const interruptionSchema = z.strictObject({
  tenant: nameSchema,
  cause: z.enum(['time', 'memory', 'script-memory', 'guardrail']),
  count: z.int().positive(),
});

/**
 * Interruptions at a node since its last report. A leader of an earlier release rejects the call.
 */
export const interruptionsCallSchema = z.strictObject({
  id: nodeIdSchema,
  interruptions: z.array(interruptionSchema).max(INTERRUPTIONS_REPORTED_MAX),
});

export type Interruption = Readonly<z.infer<typeof interruptionSchema>>;
export type InterruptionsCall = Readonly<z.infer<typeof interruptionsCallSchema>>;
