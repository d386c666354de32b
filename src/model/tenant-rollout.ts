/**
 * A change of a tenant's settings that is rolled out in waves, like a config document. Nodes in the
 * wave get the change early. The tenant's record is updated only after all waves have passed.
 */
import { z } from 'zod';
import { rolloutSchema } from './config-document.ts';
import { rolloutPlanSchema } from './rollout-gates.ts';
import { tenantSchema, type Tenant } from './tenant.ts';

export const tenantRolloutSchema = rolloutSchema
  .omit({ document: true, versionBefore: true })
  .extend({
    tenant: tenantSchema.shape.name,
    /** The new values, by field name of `Tenant`. Null removes the field. */
    changes: z.record(z.string().max(63), z.unknown()),
    ...rolloutPlanSchema.omit({ document: true, version: true }).shape,
  });

export type TenantRollout = Readonly<z.infer<typeof tenantRolloutSchema>>;

/** The tenant with a change. */
export function changedTenant(tenant: Tenant, changes: TenantRollout['changes']): Tenant {
  const merged = Object.entries({ ...tenant, ...changes }).filter(([, value]) => value !== null);
  return tenantSchema.parse(Object.fromEntries(merged));
}
