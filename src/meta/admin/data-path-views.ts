/** The fields of `status` that come from the data path. A leader of an older release omits them. */
import { z } from 'zod';

const count = z.int().min(0);

const linkSchema = z.strictObject({
  kind: z.string().meta({ description: '`replication`, `proxy`, `forwarding` or `pubsub`.' }),
  from: z.string().meta({ description: 'The member that connects: for replication, the replica.' }),
  to: z.string(),
  forMs: count.nullable().meta({ description: 'Null if the link has never worked.' }),
  tenants: z.array(z.string()).meta({ description: 'The tenants whose requests fail.' }),
});

const refusalSchema = z.strictObject({
  reason: z.string().meta({
    description:
      '`NOREPLICAS`, `CLUSTERDOWN`, `OOM`, `OVERLOADED`, `unreachable`, `max-clients` or `memory-quota`.',
  }),
  member: z.string(),
  tenant: z.string().nullable(),
  count,
});

export const dataPathFields = {
  links: z.array(linkSchema).optional().meta({
    description: 'Links that members need and cannot use.',
  }),
  cuts: z
    .array(z.strictObject({ from: z.string(), to: z.string() }))
    .optional()
    .meta({ description: 'Broken replication links that no shard needs now.' }),
  refusals: z.array(refusalSchema).optional().meta({
    description: 'Requests that members have been refusing for a second or more.',
  }),
  unwritable: z
    .array(z.strictObject({ tenant: z.string(), shards: count }))
    .optional()
    .meta({ description: "Shards with too few replicas in sync for a tenant's writes." }),
};
