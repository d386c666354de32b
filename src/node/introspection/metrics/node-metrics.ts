/** A node's Prometheus metrics, computed at scrape time from counters that it keeps anyway. */
import {
  DEFAULT_TENANT,
  LAG_UNKNOWN_MS,
  OTHER,
  readMetrics,
  sample,
  type ServingHealth,
  type MetricRow,
  type MetricSample,
  type MetricSteps,
  metricRow,
  tlsMetrics,
} from '../../../model/index.ts';
import type { MemoryReport } from '../../../engine/index.ts';
import type { FamilyCounts } from '../../tenants/tenant-state.ts';
import type { Command } from '../../exec/command.ts';
import { COMMAND_GROUPS } from '../../request/groups.ts';
import { healthOf } from '../../health.ts';
import type { LatencyHistogram } from '../../stats/latency-histogram.ts';
import type { NodeParts } from '../../node-parts.ts';
import { standaloneCounts, TenantMetrics, type TenantCounts } from './tenant-counts.ts';

export const SHARDS_SHOWN = 1000;
const GUARDRAILS_SHOWN = 1000;
const ERRORS_SHOWN = 50;
/** Validated because scripts can return arbitrary error codes. */
const ERROR_CODE = /^[A-Z][A-Z0-9_]{0,31}$/;
/** Power-of-two buckets of the command histograms: from a microsecond to a second. */
const OCTAVES = 20;
/** Request histograms extend to 17 seconds, since a request may wait for a failover. */
const REQUEST_OCTAVES = 24;

const ROLES = ['primary', 'replica', 'learner'];

interface NodeView {
  readonly node: NodeParts;
  readonly memory: MemoryReport;
  readonly tenants: ReadonlyMap<string, TenantCounts>;
  readonly commands: readonly Command[];
  /** Shard counts by role, and details of the first `SHARDS_SHOWN` shards. */
  readonly roles: ReadonlyMap<string, number>;
  readonly shards: readonly ShardView[];
}

interface ShardView {
  readonly shard: string;
  readonly role: string;
  readonly lagMs: number;
  readonly lagBytes: number;
}

type Row = MetricRow<NodeView>;
type Read = Row['read'];

const counter = metricRow<NodeView>('counter');
const gauge = metricRow<NodeView>('gauge');
const histogram = metricRow<NodeView>('histogram');

const ofFamilies =
  (name: keyof FamilyCounts): Read =>
  ({ tenants }) =>
    [...tenants].flatMap(([tenant, { byFamily }]) =>
      COMMAND_GROUPS.flatMap((family, index) => {
        const count = byFamily[name].at(index) ?? 0;
        return count === 0 ? [] : [sample(count, { tenant, family })];
      }),
    );

const ofTenants =
  (name: Exclude<keyof TenantCounts, 'byFamily'>): Read =>
  ({ tenants }) =>
    [...tenants].map(([tenant, counts]) => sample(counts[name], { tenant }));

const ofCommands =
  (name: 'calls' | 'failed' | 'rejected'): Read =>
  ({ commands }) =>
    commands.map((command) =>
      sample(command[name], { command: command.fullName, family: command.spec.group }),
    );

const ofShards =
  (valueOf: (view: ShardView) => number): Read =>
  ({ shards }) =>
    shards.map((view) => sample(valueOf(view), { shard: view.shard, role: view.role }));

const BY_TENANT = ['tenant'];
const BY_FAMILY = ['tenant', 'family'];
const BY_COMMAND = ['command', 'family'];
const BY_SHARD = ['shard', 'role'];

export const NODE_METRICS: readonly Row[] = [
  ...tlsMetrics<NodeView>(({ node }) => node.runtime.network.tls),
  gauge(
    'warm_restart_keys',
    'Saved keys that were loaded or dropped at the start. Only with --warm-restart.',
    ({ node }) =>
      Object.entries(node.warmRestart?.keys ?? {}).map(([outcome, keys]) =>
        sample(keys, { outcome }),
      ),
    ['outcome'],
  ),
  counter('hits_total', 'Reads that found their key (hits).', ofTenants('hits'), BY_TENANT),
  counter(
    'misses_total',
    'Reads that did not find their key (misses).',
    ofTenants('misses'),
    BY_TENANT,
  ),
  counter('evictions_total', 'Keys evicted to free memory.', ofTenants('evicted'), BY_TENANT),
  counter(
    'crowded_out_total',
    'Keys evicted because the node was out of memory.',
    ofTenants('crowdedOut'),
    BY_TENANT,
  ),
  counter(
    'interrupted_transactions_total',
    'Transactions and scripts that a hard limit or a guardrail stopped after they had written.',
    ({ node }) =>
      node.atomic.interruptions.all.map(({ count, ...labels }) => sample(count, labels)),
    ['tenant', 'cause'],
  ),
  counter('expirations_total', 'Keys that expired.', ofTenants('expired'), BY_TENANT),
  counter(
    'field_expirations_total',
    'Hash fields that expired.',
    ofTenants('expiredFields'),
    BY_TENANT,
  ),
  counter('operations_total', 'Operations executed.', ofFamilies('operations'), BY_FAMILY),
  counter('errors_total', 'Operations that returned an error.', ofFamilies('errors'), BY_FAMILY),
  counter(
    'quota_refusals_total',
    'Operations rejected because a quota was exceeded.',
    ofFamilies('refused'),
    BY_FAMILY,
  ),
  counter('guardrail_hits_total', 'Requests that violated a guardrail.', guardrailHits, [
    'tenant',
    'rule',
    'mode',
  ]),
  counter(
    'transferred_bytes_total',
    'Bytes of requests and replies.',
    ofTenants('bytesMoved'),
    BY_TENANT,
  ),
  counter(
    'processor_seconds_total',
    'CPU time of the node, by tenant.',
    ({ tenants }) => [...tenants].map(([tenant, { cpuUs }]) => sample(cpuUs / 1e6, { tenant })),
    BY_TENANT,
  ),
  gauge('keys', 'Keys stored, including replicas.', ofTenants('items'), BY_TENANT),
  gauge('records_bytes', 'Memory used by records.', ofTenants('bytes'), BY_TENANT),
  gauge('tenant_connections', 'Client connections.', ofTenants('connections'), BY_TENANT),

  counter('commands_total', 'Calls of a command.', ofCommands('calls'), BY_COMMAND),
  counter(
    'command_failures_total',
    'Calls that returned an error.',
    ofCommands('failed'),
    BY_COMMAND,
  ),
  counter(
    'command_rejections_total',
    'Calls rejected before execution.',
    ofCommands('rejected'),
    BY_COMMAND,
  ),
  histogram(
    'command_duration_seconds',
    'Execution time of GET and SET, excluding the network. One call in 64 is sampled.',
    ({ node }) =>
      ['get', 'set'].flatMap((command) => {
        const { timings, totalUs = 0 } = node.table.byName(command)?.times.uniformSample() ?? {};
        return durationsOf(command, timings, totalUs, OCTAVES);
      }),
    ['command'],
  ),
  histogram(
    'request_duration_seconds',
    'Latency of GET and SET in the node, from reading the request to sending the reply, including ' +
      'queueing. One read in 8 is sampled.',
    ({ node: { requestTimes } }) =>
      (['get', 'set'] as const).flatMap((command) => {
        const { timings, totalUs } = requestTimes[command];
        return durationsOf(command, timings, totalUs, REQUEST_OCTAVES);
      }),
    ['command'],
  ),
  counter('error_replies_total', 'Error replies, by code.', errorsByCode, ['code']),

  gauge('memory_limit_bytes', 'The setting `memory`.', ({ memory }) => memory.limitBytes),
  gauge('memory_used_bytes', 'Memory in use for the cache.', ({ memory }) => memory.usedBytes),
  gauge('memory_live_bytes', 'Memory of live records.', ({ memory }) => memory.liveBytes),
  gauge(
    'memory_payload_bytes',
    'Memory used by keys and values, without overhead.',
    ({ memory }) => memory.payloadBytes,
  ),
  gauge(
    'memory_overhead_bytes',
    'Memory in use beyond keys and values.',
    ({ memory }) => memory.usedBytes - memory.payloadBytes,
  ),
  gauge(
    'memory_tracking_bytes',
    'Memory used by client-side caching to track keys.',
    ({ node }) => node.tracking.bytes,
  ),
  gauge(
    'memory_fragmentation_ratio',
    'Memory reserved for records, relative to live records.',
    ({ memory }) => memory.fragmentation,
  ),

  gauge('connections', 'Client connections.', ({ node }) => node.sessions.size),
  gauge('connections_limit', 'The setting `max-clients`.', ({ node }) => node.settings.clientsMax),
  counter(
    'connections_accepted_total',
    'Client connections accepted.',
    ({ node }) => node.stats.connections,
  ),
  counter(
    'connections_rejected_total',
    'Client connections refused at a limit.',
    ({ node }) => node.stats.rejectedConnections,
  ),
  counter(
    'connections_dropped_total',
    'Clients disconnected because they were slow to read, or idle.',
    ({ node: { stats } }) => [
      sample(stats.disconnectedSlow, { reason: 'slow' }),
      sample(stats.disconnectedIdle, { reason: 'idle' }),
    ],
    ['reason'],
  ),
  counter(
    'spans_total',
    'Spans for the OpenTelemetry collector, by outcome.',
    ({ node: { traces } }) =>
      traces.sink === undefined
        ? []
        : [
            sample(traces.sink.spansSent, { outcome: 'sent' }),
            sample(traces.sink.spansLost, { outcome: 'lost' }),
          ],
    ['outcome'],
  ),

  counter(
    'published_messages_lost_total',
    'Published messages that did not reach another node.',
    ({ node: { cluster } }) => cluster?.publications.lostSum,
  ),
  gauge(
    'proxy_held_requests',
    'Requests queued in a proxy for an unavailable shard.',
    ({ node: { proxyHook } }) => proxyHook?.counts.held,
  ),
  counter(
    'proxy_near_reads_total',
    'Hot-key reads that a proxy served from memory or coalesced with another read.',
    ({ node: { proxyHook } }) => proxyHook?.counts.nearReads,
  ),
  counter(
    'proxy_split_batches_total',
    'Transactions that a proxy split by shard, as --split-batches allows.',
    ({ node: { proxyHook } }) => proxyHook?.counts.splitBatches,
  ),
  counter(
    'proxy_node_errors_total',
    'Requests that a proxy failed because their node was lost or their shard was unavailable.',
    ({ node: { proxyHook } }) => proxyHook?.counts.nodeErrors,
  ),
  gauge(
    'lease_held',
    'Whether the node may serve as a primary: 1 or 0.',
    ({ node: { cluster } }) => cluster && Number(cluster.isOpenNow()),
  ),
  gauge(
    'lease_remaining_seconds',
    'Time until the lease expires, unless it is renewed.',
    ({ node: { cluster } }) => cluster && cluster.leaseLeftMs() / 1000,
  ),
  gauge(
    'leader_reachable',
    'Whether a meta leader answers the node: 1 or 0.',
    ({ node: { cluster } }) => cluster && Number(cluster.hasLeader()),
  ),
  gauge(
    'shards_unserved',
    "Shards whose requests fail: of a node's primary shards, or of all shards at a proxy.",
    ({ node }) => node.cluster && healthOf(node).shardsUnserved,
  ),
  gauge(
    'map_shards',
    'Shards in the shard map that the node routes by.',
    ({ node: { cluster } }) => cluster?.routing.map.shards.length,
  ),
  gauge(
    'map_epoch',
    'Epoch of the shard map that the node routes by.',
    ({ node: { cluster } }) => cluster?.routing.map.epoch,
  ),
  gauge(
    'shards',
    'Shards on the node, by role.',
    ({ roles }) => [...roles].map(([role, count]) => sample(count, { role })),
    ['role'],
  ),
  gauge(
    'shard_lag_seconds',
    "Replication lag: a replica's own, or on a primary that of its slowest replica.",
    ofShards(({ lagMs }) => (lagMs >= LAG_UNKNOWN_MS ? Infinity : lagMs / 1000)),
    BY_SHARD,
  ),
  gauge(
    'shard_lag_bytes',
    'Replication lag in bytes.',
    ofShards(({ lagBytes }) => lagBytes),
    BY_SHARD,
  ),
];

/** One per node, because the tenant metrics keep state between scrapes. */
export class NodeMetrics {
  readonly #node: NodeParts;
  readonly #tenants = new TenantMetrics();

  constructor(node: NodeParts) {
    this.#node = node;
  }

  *read(): MetricSteps {
    const node = this.#node;
    const tenants =
      node.cluster === undefined
        ? new Map([[DEFAULT_TENANT, standaloneCounts(node)]])
        : yield* this.#tenants.read([...node.cluster.tenants.all()]);
    const memory = node.engine.report();
    yield undefined;
    const commands = node.table.all().filter(({ calls, rejected }) => calls + rejected > 0);
    yield undefined;
    yield* readMetrics(NODE_METRICS, { node, tenants, memory, commands, ...shardsOf(node) });
  }

  get health(): ServingHealth {
    return healthOf(this.#node);
  }

  /** Whether the shards have been fully replicated at some point since the node started. */
  get hasHadCopies(): boolean {
    const { cluster, proxyHook } = this.#node;
    return proxyHook !== undefined || cluster?.copies.haveBeen !== false;
  }
}

function durationsOf(
  command: string,
  timings: LatencyHistogram | undefined,
  totalUs: number,
  octaves: number,
): MetricSample[] {
  if (timings === undefined || timings.count === 0) return [];
  const count = Math.round(timings.count);
  const buckets = timings.cumulative(octaves).map(({ upToUs, count: within }) => ({
    value: Math.round(within),
    labels: { command, le: String(upToUs / 1e6) },
    part: 'bucket' as const,
  }));
  return [
    ...buckets,
    { value: count, labels: { command, le: '+Inf' }, part: 'bucket' },
    { value: totalUs / 1e6, labels: { command }, part: 'sum' },
    { value: count, labels: { command }, part: 'count' },
  ];
}

function guardrailHits({ node: { cluster } }: NodeView): MetricSample[] {
  return [...(cluster?.guardrails.counts() ?? [])]
    .filter(({ count }) => count > 0)
    .slice(0, GUARDRAILS_SHOWN)
    .map(({ tenant, name, mode, count }) => sample(count, { tenant, rule: name, mode }));
}

function errorsByCode({ node: { stats } }: NodeView): MetricSample[] {
  const byCode = new Map<string, number>();
  let others = 0;
  for (const [code, count] of stats.errorsByCode) {
    if (byCode.size < ERRORS_SHOWN && ERROR_CODE.test(code)) byCode.set(code, count);
    else others += count;
  }
  const named = [...byCode].map(([code, count]) => sample(count, { code }));
  return others === 0 ? named : [...named, sample(others, { code: OTHER })];
}

function shardsOf({ cluster }: NodeParts): Pick<NodeView, 'roles' | 'shards'> {
  if (cluster === undefined) return { roles: new Map(), shards: [] };
  const roles = new Map<string, number>(ROLES.map((role) => [role, 0]));
  const held = [...cluster.replication.shards];
  for (const { role } of held) roles.set(role, (roles.get(role) ?? 0) + 1);
  const shards = held.slice(0, SHARDS_SHOWN).map(({ id, role }) => {
    const { lagMs, lagBytes } = cluster.states.progressOf(id);
    return { shard: String(id), role, lagMs, lagBytes };
  });
  return { roles, shards };
}
