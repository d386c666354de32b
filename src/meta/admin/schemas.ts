/**
 * The whole admin API, one row per operation. Input validation, the HTTP routes, the OpenAPI
 * document and `docs/admin-api.md` are generated from it; `service.ts` executes the operations.
 */
import { z } from 'zod';
import {
  clusterSettingsSchema,
  LEASE_RANGE_MS,
  epochSchema,
  loadHistorySchema,
  nameSchema,
  objectivesSchema,
  revisionSchema,
  shardIdSchema,
} from '../../model/index.ts';
import * as fields from './fields.ts';
import { CONFIG_OPERATIONS } from './config-operations.ts';
import { CURVE_OPERATIONS } from './curve-operations.ts';
import { GUARDRAIL_OPERATIONS } from './guardrail-operations.ts';
import { guardedFields, operation, writeFields, GONE, STALE, written } from './operation.ts';
import {
  failoverSettingsSchema,
  eventViewSchema,
  historySpanSchema,
  moveViewSchema,
  nodeUsageSchema,
  nodeViewSchema,
  objectiveViewSchema,
  peerViewSchema,
  planSchema,
  receiptViewSchema,
  shardViewSchema,
  statusSchema,
  silentNodesSchema,
  tenantLoadSchema,
} from './views.ts';
import { SPLIT_OPERATIONS } from './split-operations.ts';
import { STOP_OPERATIONS } from './stop-operations.ts';
import { TENANT_OPERATIONS } from './tenant-operations.ts';
import { TOKEN_OPERATIONS } from './token-operations.ts';
import { USER_OPERATIONS } from './user-operations.ts';
import { WORK_OPERATIONS } from './work-operations.ts';

const { limit, moveId, nodeName, peerName, sinceMs, throttleBytes } = fields;

const nodeWritten = written({ node: nodeViewSchema });
const movesWritten = written({ moves: z.array(moveViewSchema) });
const peersWritten = z.strictObject({ peers: z.array(peerViewSchema) });

export const OPERATIONS = [
  operation('cluster.status', 'GET /v1/status', 'Get the health of the cluster.', {}, statusSchema),
  operation(
    'cluster.settings',
    'GET /v1/cluster',
    'Get the settings of the cluster.',
    {},
    z.strictObject({ settings: clusterSettingsSchema, revision: revisionSchema }),
    GONE,
  ),
  operation(
    'cluster.usage',
    'GET /v1/usage',
    'Get the resource usage of nodes and tenants.',
    {},
    z.strictObject({
      nodes: z.array(nodeUsageSchema),
      tenants: z.array(tenantLoadSchema),
      silentNodes: silentNodesSchema,
      revision: revisionSchema,
    }),
  ),
  operation(
    'cluster.history',
    'GET /v1/history',
    'Get the load history, oldest first.',
    { span: historySpanSchema },
    loadHistorySchema.extend({ nowMs: fields.nowMs.optional() }),
  ),

  operation(
    'upgrade.finalize',
    'POST /v1/upgrade/finalize',
    'Raise the feature version once every member is upgraded. This rules out a downgrade.',
    writeFields,
    written({ featureVersion: z.int().min(1), previousFeatureVersion: z.int().min(1) }),
    STALE,
  ),

  ...TENANT_OPERATIONS,
  operation(
    'node.list',
    'GET /v1/nodes',
    'List nodes by name.',
    {},
    z.strictObject({ nodes: z.array(nodeViewSchema), revision: revisionSchema }),
  ),
  operation(
    'node.show',
    'GET /v1/nodes/{node}',
    'Get a node and its shards.',
    { node: nodeName },
    z.strictObject({ node: nodeViewSchema, shards: z.array(shardViewSchema) }),
    GONE,
  ),
  operation(
    'node.plan-drain',
    'GET /v1/nodes/{node}/drain',
    'Plan a node drain. Changes nothing.',
    { node: nodeName },
    planSchema.extend({
      warnings: z.array(z.string()),
      revision: revisionSchema.meta({ description: "The node's revision, for `ifRevision`." }),
    }),
    GONE,
  ),
  operation(
    'node.drain',
    'POST /v1/nodes/{node}/drain',
    "Move a node's shards to other nodes without data loss.",
    { node: nodeName, isLeaving: fields.isLeaving, ...guardedFields },
    nodeWritten,
    STALE,
  ),
  operation(
    'node.undrain',
    'POST /v1/nodes/{node}/undrain',
    'Allow a drained node to hold shards again.',
    { node: nodeName, ...guardedFields },
    nodeWritten,
    STALE,
  ),
  operation(
    'node.remove',
    'DELETE /v1/nodes/{node}',
    'Remove a stopped node that holds no shards. With `force`, it may hold shards.',
    {
      node: nodeName,
      /** Discards the node's copies. Shards without another copy restart empty. */
      force: z.boolean().default(false),
      ...guardedFields,
    },
    written({ name: nameSchema }),
    STALE,
  ),

  operation(
    'shard.list',
    'GET /v1/shards',
    'List shards in slot order.',
    {},
    z.strictObject({
      epoch: epochSchema,
      shards: z.array(shardViewSchema),
      revision: revisionSchema,
    }),
  ),
  operation(
    'shard.show',
    'GET /v1/shards/{shard}',
    'Get a shard with its primary and replicas.',
    { shard: shardIdSchema },
    z.strictObject({ shard: shardViewSchema, moves: z.array(moveViewSchema) }),
    GONE,
  ),
  operation(
    'shard.failover',
    'POST /v1/shards/{shard}/failover',
    'Fail over a shard to one of its replicas without data loss.',
    { shard: shardIdSchema, to: nodeName.optional(), ...writeFields },
    movesWritten,
    STALE,
  ),

  operation(
    'move.list',
    'GET /v1/moves',
    'List moves in progress. With `all`, include finished moves.',
    { all: z.boolean().default(false) },
    z.strictObject({ moves: z.array(moveViewSchema), revision: revisionSchema }),
  ),
  operation(
    'move.pause',
    'POST /v1/moves/{move}/pause',
    'Pause a move.',
    { move: moveId, ...writeFields },
    movesWritten,
    STALE,
  ),
  operation(
    'move.resume',
    'POST /v1/moves/{move}/resume',
    'Resume a paused move.',
    { move: moveId, ...writeFields },
    movesWritten,
    STALE,
  ),
  operation(
    'move.abort',
    'POST /v1/moves/{move}/abort',
    'Abort a move. The shard stays where it was.',
    { move: moveId, ...writeFields },
    movesWritten,
    STALE,
  ),
  operation(
    'rebalance.plan',
    'GET /v1/rebalance',
    'Plan a rebalance. Changes nothing.',
    {},
    planSchema,
  ),
  operation(
    'rebalance.apply',
    'POST /v1/rebalance',
    'Start the moves of a plan. Fails if the shard map has changed.',
    { plan: epochSchema, throttleBytes, ...writeFields },
    movesWritten,
    ['ERR_CACHECTL_CONFLICT'],
  ),
  operation(
    'receipt.list',
    'GET /v1/receipts',
    'List failover receipts (possible data loss), newest first.',
    {
      limit,
      shard: shardIdSchema.optional(),
      sinceMs,
    },
    z.strictObject({ receipts: z.array(receiptViewSchema), revision: revisionSchema }),
  ),

  ...CONFIG_OPERATIONS,

  operation(
    'event.list',
    'GET /v1/events',
    'List audit log events, newest first.',
    {
      limit,
      before: z.int().min(1).optional().meta({ description: 'Only events with lower numbers.' }),
      after: z.int().min(0).optional().meta({ description: 'Only events with higher numbers.' }),
      operation: z
        .string()
        .regex(
          /^[a-z][a-z-]*(\.[a-z][a-z-]*)?$/,
          'expected an operation such as tenant.create, or a category such as tenant',
        )
        .max(63)
        .optional()
        .meta({
          description:
            'Filter by operation, such as `tenant.create`, or category, such as `tenant`.',
        }),
      subject: z
        .string()
        .min(1)
        .max(255)
        .optional()
        .meta({ description: 'Filter by subject, such as `tenant shop`.' }),
      sinceMs,
    },
    z.strictObject({
      events: z.array(eventViewSchema),
      newest: z.int().min(0).meta({ description: 'Number of the latest event in the log, or 0.' }),
      missed: z.int().min(1).optional().meta({
        description: 'Events in the range that the log no longer has, whether or not they matched.',
      }),
      revision: revisionSchema,
    }),
  ),

  ...CURVE_OPERATIONS,
  ...GUARDRAIL_OPERATIONS,
  ...USER_OPERATIONS,
  ...TOKEN_OPERATIONS,
  ...WORK_OPERATIONS,
  ...SPLIT_OPERATIONS,
  ...STOP_OPERATIONS,

  operation(
    'meta.peers',
    'GET /v1/meta/peers',
    'List meta peers.',
    {},
    z.strictObject({ peers: z.array(peerViewSchema) }),
  ),
  operation(
    'meta.add',
    'POST /v1/meta/peers',
    'Add a meta peer. It must be running and must not belong to a cluster.',
    { name: peerName, address: z.string().min(3).max(300), ...writeFields },
    peersWritten,
    ['ERR_CACHECTL_EXISTS', 'ERR_CACHECTL_CONFLICT'],
    { isCreation: true },
  ),
  operation(
    'meta.remove',
    'DELETE /v1/meta/peers/{name}',
    'Remove a meta peer from the group.',
    { name: peerName, ...writeFields },
    peersWritten,
    STALE,
  ),
  operation(
    'meta.transfer-leader',
    'POST /v1/meta/transfer-leader',
    'Transfer leadership to the named meta peer, or to the one with the most complete log.',
    { to: peerName.optional(), ...writeFields },
    peersWritten,
    STALE,
  ),
  operation(
    'meta.set-lease',
    'PUT /v1/meta/lease',
    "Set the length of the nodes' leases. A longer one tolerates overload, and delays failovers.",
    { leaseMs: z.int().min(LEASE_RANGE_MS.min).max(LEASE_RANGE_MS.max), ...writeFields },
    written({ leaseMs: z.int().min(1) }),
    STALE,
  ),
  operation(
    'meta.set-failover',
    'PUT /v1/meta/failover',
    'Set how long a failover waits for copies that may have acknowledged writes, and whether nodes that return get their shards back.',
    { ...failoverSettingsSchema.partial().shape, ...writeFields },
    written(failoverSettingsSchema.shape),
    STALE,
  ),
  operation(
    'meta.migrate',
    'POST /v1/meta/migrate',
    "Migrate the metadata of the running cluster to an external store such as etcd, or to `embedded` (the peers' data directories).",
    { to: z.string().min(3).max(1000), ...writeFields },
    peersWritten,
    ['ERR_CACHECTL_VALUE', 'ERR_CACHECTL_CONFLICT'],
  ),
  operation(
    'meta.snapshot',
    'GET /v1/meta/snapshot',
    'Export all records at one revision, for `cachectl meta snapshot restore`.',
    {},
    z.strictObject({
      clusterId: z.string(),
      revision: revisionSchema,
      entries: z.array(
        z.strictObject({
          key: z.string(),
          value: z.string(),
          createRevision: revisionSchema,
          modRevision: revisionSchema,
        }),
      ),
    }),
  ),

  operation(
    'objective.list',
    'GET /v1/objectives',
    'List the objectives of all tenants and their remaining error budgets.',
    {},
    z.strictObject({ objectives: z.array(objectiveViewSchema), revision: revisionSchema }),
  ),
  operation(
    'objective.set',
    'PUT /v1/objectives/{tenant}',
    "Replace a tenant's objectives.",
    {
      tenant: nameSchema,
      objectives: objectivesSchema.meta({
        description:
          'Each with `kind` (`availability`, `latency` or `hit-rate`), `target` (such as 0.999), `thresholdMs` for latency, and `periodMs`, by default 30 days.',
      }),
      ...guardedFields,
    },
    written({ objectives: z.array(objectiveViewSchema) }),
    STALE,
  ),
  operation(
    'objective.delete',
    'DELETE /v1/objectives/{tenant}',
    "Delete a tenant's objectives and their history.",
    { tenant: nameSchema, ...guardedFields },
    written({ tenant: nameSchema }),
    STALE,
  ),
] as const;

export type OperationName = (typeof OPERATIONS)[number]['name'];

type Row<Name extends OperationName> = Extract<(typeof OPERATIONS)[number], { name: Name }>;

/** Input as it is sent: fields with defaults are optional. */
export type OperationInput<Name extends OperationName> = z.input<Row<Name>['input']>;
/** Validated input, without the actor. */
export type CheckedInput<Name extends OperationName> = Omit<z.output<Row<Name>['input']>, 'actor'>;
export type OperationOutput<Name extends OperationName> = z.output<Row<Name>['output']>;

const byName = new Map<string, (typeof OPERATIONS)[number]>(
  OPERATIONS.map((row) => [row.name, row]),
);

export function findOperation(name: string): (typeof OPERATIONS)[number] | undefined {
  return byName.get(name);
}
