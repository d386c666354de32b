/** Rows of the table in `schemas.ts`: tenants and their namespaces. */
import { z } from 'zod';
import {
  nameSchema,
  namespaceSchema,
  prioritySchema,
  revisionSchema,
  tenantSettingsSchema,
} from '../../model/index.ts';
import {
  guardedFields,
  operation,
  pageFields,
  writeFields,
  GONE,
  STALE,
  written,
} from './operation.ts';
import { namespaceViewSchema, tenantViewSchema, usageSchema, tenantLossesSchema } from './views.ts';
import { rotationFields, secretHash } from './user-operations.ts';
import * as fields from './fields.ts';

const settings = tenantSettingsSchema.shape;
const priority = prioritySchema.optional().meta({
  description: 'Priority when a node is overloaded: `high`, `normal` or `low`.',
});
const tenantWritten = written({ tenant: tenantViewSchema });
const secretShown = z.string().meta({ description: 'Shown only once; only its hash is stored.' });
const namespaceWritten = written({ namespace: namespaceViewSchema });

export const TENANT_OPERATIONS = [
  operation(
    'tenant.create',
    'POST /v1/tenants',
    'Create a tenant, with its default namespace and a secret.',
    {
      name: nameSchema,
      ...settings,
      replicas: settings.replicas.unwrap().optional().meta({
        description: 'Default: that of the tenant `default`.',
      }),
      priority,
      oneShard: z.boolean().optional().meta({
        description: 'Keep all keys of its default namespace in one shard. Immutable.',
      }),
      ...writeFields,
    },
    written({ tenant: tenantViewSchema, secret: secretShown }),
    ['ERR_CACHECTL_EXISTS'],
    { isCreation: true, needsSecret: true },
  ),
  operation(
    'tenant.list',
    'GET /v1/tenants',
    'List tenants by name.',
    pageFields,
    z.strictObject({
      tenants: z.array(tenantViewSchema),
      isMore: z.boolean(),
      revision: revisionSchema,
    }),
  ),
  operation(
    'tenant.show',
    'GET /v1/tenants/{name}',
    "Get a tenant's limits, usage and namespaces.",
    { name: nameSchema },
    z.strictObject({
      tenant: tenantViewSchema,
      namespaces: z.array(namespaceViewSchema),
      usage: usageSchema,
      replicas: z.int().min(0).meta({ description: 'Replicas per shard, shared by all tenants.' }),
      losses: tenantLossesSchema,
    }),
    GONE,
  ),
  operation(
    'tenant.update',
    'PATCH /v1/tenants/{name}',
    'Change settings of a tenant. null removes a limit.',
    {
      name: nameSchema,
      policy: settings.policy.unwrap().optional(),
      maxMemoryBytes: settings.maxMemoryBytes.nullable(),
      maxQps: settings.maxQps.nullable(),
      maxConnections: settings.maxConnections.nullable(),
      maxBandwidthBytes: settings.maxBandwidthBytes.nullable(),
      maxCpu: settings.maxCpu.nullable(),
      scriptTimeoutMs: settings.scriptTimeoutMs.nullable(),
      scriptHardTimeoutMs: settings.scriptHardTimeoutMs.nullable(),
      replicas: settings.replicas.unwrap().optional(),
      ack: settings.ack.unwrap().optional(),
      maxUnreplicated: settings.maxUnreplicated.unwrap().optional(),
      priority,
      inWaves: z
        .boolean()
        .optional()
        .meta({ description: 'Roll it out as a config document, with its gates.' }),
      ...fields.rolloutFields,
      ...guardedFields,
    },
    tenantWritten,
    STALE,
  ),
  operation(
    'tenant.delete',
    'DELETE /v1/tenants/{name}',
    'Delete a tenant with its namespaces and all their keys.',
    { name: nameSchema, ...guardedFields },
    written({ name: nameSchema }),
    STALE,
  ),
  operation(
    'tenant.rotate-secret',
    'POST /v1/tenants/{name}/rotate-secret',
    "Rotate a tenant's secret.",
    { name: nameSchema, ...rotationFields, ...guardedFields },
    written({ tenant: tenantViewSchema, secret: secretShown }),
    STALE,
    { needsSecret: true },
  ),
  operation(
    'tenant.set-secret',
    'PUT /v1/tenants/{name}/secret',
    "Set a tenant's secret, given as a hash.",
    { name: nameSchema, hash: secretHash, ...rotationFields, ...guardedFields },
    tenantWritten,
    STALE,
  ),
  operation(
    'tenant.end-overlap',
    'POST /v1/tenants/{name}/end-overlap',
    "Revoke a tenant's previous secret, at once or within `overlapMs`.",
    { name: nameSchema, ...rotationFields, ...guardedFields },
    tenantWritten,
    STALE,
  ),

  operation(
    'namespace.create',
    'POST /v1/tenants/{tenant}/namespaces',
    'Create a namespace: a separate keyspace of a tenant.',
    {
      tenant: nameSchema,
      name: nameSchema,
      maxMemoryBytes: namespaceSchema.shape.maxMemoryBytes,
      /** Whether all its keys are kept in one shard. It cannot be changed later. */
      oneShard: z.boolean().optional(),
      ...writeFields,
    },
    namespaceWritten,
    ['ERR_CACHECTL_NOT_FOUND', 'ERR_CACHECTL_EXISTS', 'ERR_CACHECTL_CONFLICT'],
    { isCreation: true },
  ),
  operation(
    'namespace.list',
    'GET /v1/tenants/{tenant}/namespaces',
    "List a tenant's namespaces.",
    { tenant: nameSchema },
    z.strictObject({ namespaces: z.array(namespaceViewSchema), revision: revisionSchema }),
    GONE,
  ),
  operation(
    'namespace.show',
    'GET /v1/tenants/{tenant}/namespaces/{name}',
    'A namespace.',
    { tenant: nameSchema, name: nameSchema },
    z.strictObject({ namespace: namespaceViewSchema }),
    GONE,
  ),
  operation(
    'namespace.update',
    'PATCH /v1/tenants/{tenant}/namespaces/{name}',
    'Change the memory quota of a namespace. null removes it.',
    {
      tenant: nameSchema,
      name: nameSchema,
      maxMemoryBytes: namespaceSchema.shape.maxMemoryBytes.unwrap().nullable(),
      ...guardedFields,
    },
    namespaceWritten,
    STALE,
  ),
  operation(
    'namespace.delete',
    'DELETE /v1/tenants/{tenant}/namespaces/{name}',
    'Delete a namespace and all its keys.',
    { tenant: nameSchema, name: nameSchema, ...guardedFields },
    written({ tenant: nameSchema, name: nameSchema }),
    STALE,
  ),
] as const;
