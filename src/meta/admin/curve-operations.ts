/** Rows of the table in `schemas.ts`: tenants' hit rates with other memory limits or policies. */
import { z } from 'zod';
import { evictionPolicySchema, nameSchema, revisionSchema } from '../../model/index.ts';
import { operation, GONE } from './operation.ts';

const count = z.int().min(0);
const share = z.number().min(0).max(1);

const curveViewSchema = z
  .strictObject({
    capacityBytes: count.meta({ description: 'Current memory limit, excluding replicas.' }),
    readsPerSecond: z.number().min(0),
    points: z.array(z.strictObject({ memoryBytes: count, hitRate: share })),
    policies: z
      .array(z.strictObject({ policy: evictionPolicySchema, hitRate: share }))
      .meta({ description: 'Other eviction policies at the current memory limit.' }),
    isPartial: z.literal(true).optional().meta({
      description: 'Estimates are missing: there are too few samples, or the data still grow.',
    }),
  })
  .nullable()
  .meta({ description: 'Null if no reads were reported in the last 30 seconds.' });
export type CurveView = z.infer<typeof curveViewSchema>;

const adviceViewSchema = z.strictObject({
  tenant: z.string(),
  kind: z.enum(['give-back', 'grow', 'policy']),
  bytes: count.meta({ description: 'Change in memory; 0 for a change of policy.' }),
  policy: evictionPolicySchema.optional(),
  points: z.number().meta({ description: 'Change in hit rate, in percentage points.' }),
});
export type AdviceView = z.infer<typeof adviceViewSchema>;

export const CURVE_OPERATIONS = [
  operation(
    'tenant.curve',
    'GET /v1/tenants/{name}/curve',
    "Estimate a tenant's hit rate with other memory limits and eviction policies.",
    { name: nameSchema },
    z.strictObject({ curve: curveViewSchema, revision: revisionSchema }),
    GONE,
  ),
  operation(
    'tenant.advice',
    'GET /v1/advice',
    'List tenants that could release memory, or would benefit from more memory or another policy.',
    {},
    z.strictObject({
      advice: z.array(adviceViewSchema),
      unknown: z.array(z.string()).optional().meta({
        description: 'Tenants with data or reads, but without enough evidence for advice.',
      }),
      revision: revisionSchema,
    }),
  ),
] as const;
