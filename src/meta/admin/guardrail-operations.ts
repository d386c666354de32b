/** Rows of the table in `schemas.ts`: guardrails of tenants and namespaces. */
import { z } from 'zod';
import {
  GUARDRAIL_MODES,
  guardrailExampleSchema,
  nameSchema,
  revisionSchema,
} from '../../model/index.ts';
import { guardedFields, operation, writtenFields, GONE, STALE } from './operation.ts';

const count = z.int().min(0);
const mode = z.enum(GUARDRAIL_MODES);

const guardrailViewSchema = z.strictObject({
  tenant: z.string(),
  namespace: z
    .string()
    .nullable()
    .meta({ description: 'Null if the rule applies to all namespaces that do not override it.' }),
  rule: z.string(),
  mode,
  value: z.string(),
  met: z
    .strictObject({
      count,
      sinceMs: count,
      lastMs: count,
      nodes: z.array(z.string()),
      example: guardrailExampleSchema,
    })
    .nullable()
    .meta({
      description:
        'Number of violations, and the last client to violate it. Null if there were none.',
    }),
  revision: revisionSchema,
});
export type GuardrailView = Readonly<z.infer<typeof guardrailViewSchema>>;

const guardrails = z.array(guardrailViewSchema);

export const GUARDRAIL_OPERATIONS = [
  operation(
    'guardrail.list',
    'GET /v1/guardrails',
    'List guardrails and their violations, for one tenant or all.',
    { tenant: nameSchema.optional() },
    z.strictObject({ guardrails, revision: revisionSchema }),
    GONE,
  ),
  operation(
    'guardrail.set',
    'PATCH /v1/tenants/{tenant}/guardrails',
    'Change guardrails of a tenant or of one of its namespaces. null removes a rule.',
    {
      tenant: nameSchema,
      namespace: nameSchema.optional(),
      rules: z
        .record(
          z.string().max(63),
          z
            .strictObject({ value: z.string().max(1000).optional(), mode: mode.optional() })
            .nullable(),
        )
        .meta({
          description:
            'Rules by name, such as `{"max-value-size": {"value": "1mb", "mode": "observe"}}`. Omitted rules are unchanged.',
        }),
      ...guardedFields,
    },
    z.strictObject({ guardrails, ...writtenFields }),
    STALE,
  ),
] as const;
