/** Rows of the table in `schemas.ts`: the nodes' reports on their workload. */
import { z } from 'zod';
import {
  nameSchema,
  revisionSchema,
  tenantSampleSchema,
  workloadSchema,
} from '../../model/index.ts';
import { limit, nodeName, nowMs, sinceMs } from './fields.ts';
import { operation, GONE } from './operation.ts';
import {
  historySpanSchema,
  hotKeyViewSchema,
  hotKeyWindowSchema,
  slowCommandViewSchema,
  silentNodesSchema,
  tenantDayViewSchema,
} from './views.ts';

export const WORK_OPERATIONS = [
  operation(
    'tenant.usage',
    'GET /v1/tenant-usage',
    'Get tenant usage by UTC day.',
    { tenant: nameSchema.optional(), sinceMs },
    z.strictObject({
      days: z.array(tenantDayViewSchema),
      /** Days on which usage may be missing, also of tenants that have no entry. */
      warnings: z.array(z.string()),
      revision: revisionSchema,
    }),
    GONE,
  ),
  operation(
    'tenant.history',
    'GET /v1/tenants/{name}/history',
    "Get a tenant's load history, oldest first. Times without reports have no sample.",
    { name: nameSchema, span: historySpanSchema },
    z.strictObject({ samples: z.array(tenantSampleSchema), nowMs, warnings: z.array(z.string()) }),
    GONE,
  ),
  operation(
    'hotkey.list',
    'GET /v1/hotkeys',
    'List the hot keys of each node, hottest first.',
    { tenant: nameSchema.optional(), window: hotKeyWindowSchema, limit },
    z.strictObject({
      hotKeys: z.array(hotKeyViewSchema),
      silentNodes: silentNodesSchema,
      revision: revisionSchema,
    }),
    GONE,
  ),
  operation(
    'slowlog.list',
    'GET /v1/slowlog',
    'List the last 20 slow commands of each node, newest first.',
    { node: nodeName.optional(), tenant: nameSchema.optional(), limit },
    z.strictObject({
      slowCommands: z.array(slowCommandViewSchema),
      silentNodes: z.array(z.string()).meta({
        description: 'Nodes without data: they are down, or their release does not report it.',
      }),
      revision: revisionSchema,
    }),
    GONE,
  ),
  operation(
    'workload.list',
    'GET /v1/workloads',
    'List the read share, value sizes, TTLs and key skew of active tenants, sampled over 5 seconds.',
    {},
    z.strictObject({
      workloads: z.array(
        workloadSchema.extend({
          proxiedPerSecond: z.int().min(0).meta({ description: 'Operations through proxies.' }),
        }),
      ),
      silentNodes: z.array(z.string()).meta({
        description: 'Nodes without data: down, just started, or their release does not report it.',
      }),
      revision: revisionSchema,
    }),
  ),
] as const;
