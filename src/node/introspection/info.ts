/** The reply to `INFO`: sections of `name:value` lines, with the names that Redis tools expect. */
import { averageTtlMs } from '../../engine/index.ts';
import { hasRightTo } from '../admission/review.ts';
import { mayRequireClusterEnabled } from '../client-compat/cluster-enabled.ts';
import { Arguments, requestOf } from '../request/request.ts';
import {
  followersOf,
  masterOf,
  shownZone,
  type Topology,
  type TopologyNode,
} from '../routing/topology.ts';
import type { NodeParts } from '../node-parts.ts';
import { clientsOf } from './client-list.ts';
import { datasetIdOf } from './dataset-id.ts';
import { LATENCY_PERCENTILES, type LatencyHistogram } from '../stats/latency-histogram.ts';
import { nearestRedisPolicy } from '../parameters.ts';
import type { BlockReason } from '../connection/blocked-clients.ts';
import type { Session } from '../connection/session.ts';
import { tenantOf } from '../scripts/index.ts';
import { REDIS_VERSION } from '../version.ts';

type Field = readonly [name: string, value: string | number];

interface Section {
  readonly name: string;
  readonly title: string;
  /** Whether plain `INFO` shows it. */
  readonly isDefault: boolean;
  /** @param asked the sections that the client named */
  fields(node: NodeParts, session: Session, asked: readonly string[]): readonly Field[];
}

/**
 * The mode reported to clients. A standalone node still answers `CLUSTER`, as the owner of all
 * slots, but a client that took it for a cluster would itself refuse cross-slot requests.
 */
export function modeOf({ cluster, proxyHook }: NodeParts): 'standalone' | 'cluster' {
  return cluster === undefined || proxyHook !== undefined ? 'standalone' : 'cluster';
}

const SECTIONS: readonly Section[] = [
  { name: 'server', title: 'Server', isDefault: true, fields: server },
  { name: 'clients', title: 'Clients', isDefault: true, fields: clients },
  { name: 'memory', title: 'Memory', isDefault: true, fields: memory },
  { name: 'engine', title: 'Engine', isDefault: true, fields: engine },
  { name: 'persistence', title: 'Persistence', isDefault: true, fields: persistence },
  { name: 'stats', title: 'Stats', isDefault: true, fields: stats },
  { name: 'replication', title: 'Replication', isDefault: true, fields: replication },
  { name: 'cpu', title: 'CPU', isDefault: true, fields: cpu },
  { name: 'modules', title: 'Modules', isDefault: true, fields: () => [] },
  { name: 'commandstats', title: 'Commandstats', isDefault: false, fields: commandStats },
  { name: 'latencystats', title: 'Latencystats', isDefault: false, fields: latencyStats },
  { name: 'errorstats', title: 'Errorstats', isDefault: true, fields: errorStats },
  {
    name: 'cluster',
    title: 'Cluster',
    isDefault: true,
    fields: clusterEnabled,
  },
  { name: 'keyspace', title: 'Keyspace', isDefault: true, fields: keyspace },
  { name: 'namespaces', title: 'Namespaces', isDefault: false, fields: namespaces },
  {
    name: 'dataset',
    title: 'Dataset',
    isDefault: false,
    fields: (node, session) => [['dataset_id', datasetIdOf(node, session)]],
  },
];

/** The requested sections, or the default ones if none is named. */
export function describeNode(node: NodeParts, session: Session, asked: readonly string[]): string {
  const all = asked.some(meansAll);
  const defaults = asked.length === 0 || asked.includes('default');
  return SECTIONS.filter(
    (section) => all || (defaults && section.isDefault) || asked.includes(section.name),
  )
    .map((section) => {
      const lines = section
        .fields(node, session, asked)
        .map(([name, value]) => `${name}:${value}\r\n`);
      return `# ${section.title}\r\n${lines.join('')}`;
    })
    .join('\r\n');
}

const meansAll = (word: string): boolean => word === 'all' || word === 'everything';

/** Whether the word selects any section. */
export const isSectionName = (word: string): boolean =>
  meansAll(word) || word === 'default' || SECTIONS.some(({ name }) => name === word);

function clusterEnabled(node: NodeParts, session: Session, asked: readonly string[]): Field[] {
  const isRequired = node.cluster === undefined && mayRequireClusterEnabled(session, asked);
  return [['cluster_enabled', isRequired || modeOf(node) === 'cluster' ? 1 : 0]];
}

function server(node: NodeParts, session: Session): readonly Field[] {
  const facts = node.processFacts();
  const uptime = Math.floor((node.runtime.clock.monotonicUs() - node.startedAtUs) / 1_000_000);
  return [
    ['redis_version', REDIS_VERSION],
    ['redis_mode', modeOf(node)],
    ['server_name', 'cachectl'],
    ...(node.options.version === undefined
      ? []
      : [['cachectl_version', node.options.version] as const]),
    // Valkey clients use this for zone affinity.
    ['availability_zone', shownZone(node.cluster?.options.zone) ?? ''],
    ...(facts.os === undefined ? [] : [['os', facts.os] as const]),
    ['arch_bits', 64],
    ['node_version', facts.version],
    ['tls_stack', node.runtime.network.tls?.stack ?? 'none'],
    ['process_id', facts.pid],
    ['run_id', node.nodeId],
    ['tcp_port', portOf(node, session)],
    ['server_time_usec', node.runtime.clock.wallUs()],
    ['uptime_in_seconds', uptime],
    ['uptime_in_days', Math.floor(uptime / 86_400)],
    ['hz', 10],
    ['configured_hz', 10],
    ...(facts.executable === undefined ? [] : [['executable', facts.executable] as const]),
    ['config_file', node.options.configFile ?? ''],
    ['io_threads_active', 0],
  ];
}

/** The port that the client connected to: a node may have several. */
function portOf({ cluster, address, nodeId }: NodeParts, session: Session): number {
  const { isToReplica, isSecure, connection } = session;
  if (isSecure) return connection.local.port;
  const { replicas } = cluster?.routing.endpoints.for(false) ?? {};
  const replica = isToReplica ? replicas?.get(nodeId) : undefined;
  return replica?.port ?? (isToReplica ? connection.local : address).port;
}

/** Waits for long work. Redis would not read such a client meanwhile, and so not count it as blocked. */
const BUSY: ReadonlySet<BlockReason> = new Set(['steps', 'namespace', 'memory']);

function clients(node: NodeParts): readonly Field[] {
  const connected = clientsOf(node);
  const blockedHere = connected.filter(
    ({ blocked }) => blocked && !BUSY.has(blocked.reason),
  ).length;
  const { all, wokenByRemoval } = node.waiting.keyCounts;
  return [
    ['connected_clients', connected.length],
    ['cluster_connections', 0],
    ['maxclients', node.settings.clientsMax],
    ['blocked_clients', node.proxyHook?.counts.blockedClients ?? blockedHere],
    ['total_blocking_keys', all],
    ['total_blocking_keys_on_nokey', wokenByRemoval],
    ['tracking_clients', node.tracking.clients],
    ['unread_reply_bytes', node.clientMemory.unreadBytes],
    ['unread_reply_bytes_max', node.settings.unreadBytesMax],
    ['unfinished_command_bytes', node.clientMemory.inputBytes],
    ['unfinished_command_bytes_max', node.settings.inputBytesMax],
    ['clients_peak', Math.max(node.stats.clientsPeak, node.sessions.size)],
  ];
}

/** The memory of all connections' input and output buffers. */
function clientBytes({ sessions }: NodeParts): number {
  let bytes = 0;
  for (const { reader, connection } of sessions.values()) {
    bytes += reader.bytesAllocated + connection.bytesQueued;
  }
  return bytes;
}

function percent(part: number, whole: number): string {
  return `${(whole === 0 ? 0 : (part / whole) * 100).toFixed(2)}%`;
}

function memory(node: NodeParts, session: Session): readonly Field[] {
  const { domain } = session;
  const report = node.engine.report();
  const { residentBytes: resident, systemMemoryBytes } = node.processFacts();
  const peak = Math.max(node.stats.memoryPeakBytes, report.usedBytes);
  const guarded = session.namespace?.rules?.requests?.sizesMax;
  return [
    ['used_memory', report.usedBytes],
    ['used_memory_human', human(report.usedBytes)],
    ['used_memory_rss', resident],
    ['used_memory_rss_human', human(resident)],
    ['used_memory_peak', peak],
    ['used_memory_peak_human', human(peak)],
    ['used_memory_peak_perc', percent(report.usedBytes, peak)],
    ['used_memory_startup', node.startupBytes],
    ['used_memory_dataset', report.payloadBytes],
    ['used_memory_dataset_perc', percent(report.payloadBytes, report.usedBytes)],
    ['used_memory_overhead', report.usedBytes - report.payloadBytes],
    ['maxmemory', report.limitBytes],
    ['maxmemory_human', human(report.limitBytes)],
    ['maxmemory_policy', nearestRedisPolicy(domain.policyName)],
    ['eviction_policy', domain.policyName],
    // A live export keeps larger keys on its target, because an import would have skipped them.
    ['max_key_size', Math.min(node.settings.keyBytesMax, guarded?.keyBytes ?? Infinity)],
    ['max_value_size', Math.min(node.settings.valueBytesMax, guarded?.valueBytes ?? Infinity)],
    ['mem_fragmentation_ratio', (resident / report.usedBytes).toFixed(2)],
    ['mem_clients_normal', clientBytes(node)],
    ['mem_clients_slaves', 0],
    ...(systemMemoryBytes === undefined
      ? []
      : [
          ['total_system_memory', systemMemoryBytes] as const,
          ['total_system_memory_human', human(systemMemoryBytes)] as const,
        ]),
    ['mem_allocator', 'segments'],
    ['lazyfree_pending_objects', report.recordsToFree],
    ['number_of_cached_scripts', node.scripts.countOf(session)],
    ['number_of_functions', node.functions.functionCountOf(tenantOf(session))],
    ['number_of_libraries', node.functions.librariesOf(tenantOf(session)).length],
  ];
}

function engine(node: NodeParts, { domain }: Session): readonly Field[] {
  const report = node.engine.report();
  return [
    ['live_bytes', report.liveBytes],
    ['payload_bytes', report.payloadBytes],
    ['touched_bytes', report.touchedBytes],
    ['index_bytes', report.indexBytes],
    ['policy_bytes', report.policyBytes],
    ['overhead_bytes_per_item', report.overheadBytesPerItem.toFixed(1)],
    ['fragmentation', report.fragmentation.toFixed(3)],
    ['relocations', node.engine.relocations],
    ...domain.ghost
      .estimates()
      .map(({ capacityFactor, hitRate }): Field => [
        `hit_rate_at_${capacityFactor}x_memory`,
        hitRate === undefined ? 'unknown' : hitRate.toFixed(4),
      ]),
  ];
}

function persistence(node: NodeParts): readonly Field[] {
  return [
    ['loading', Number(node.warmRestart?.isBlocking === true)],
    ['async_loading', 0],
    ['rdb_changes_since_last_save', node.changes],
    ['rdb_bgsave_in_progress', 0],
    // Like a Redis server that has never saved.
    ['rdb_last_save_time', Math.floor(node.startedAtWallMs / 1000)],
    ['rdb_last_bgsave_status', 'ok'],
    ['rdb_last_bgsave_time_sec', -1],
    ['rdb_current_bgsave_time_sec', -1],
    ['rdb_saves', 0],
    ['aof_enabled', 0],
    ['aof_rewrite_in_progress', 0],
    ['aof_rewrite_scheduled', 0],
    ['aof_last_bgrewrite_status', 'ok'],
    ['aof_last_write_status', 'ok'],
  ];
}

function stats(node: NodeParts, session: Session): readonly Field[] {
  const databases = node.databases.of(session);
  const counted = node.stats;
  const sum = (name: 'expired' | 'expiredFields' | 'evicted' | 'hits' | 'misses'): number =>
    [...databases.values()].reduce((total, domain) => total + domain[name], 0);
  return [
    ['total_connections_received', counted.connections],
    ['total_commands_processed', counted.commands],
    ['instantaneous_ops_per_sec', counted.opsPerSecond],
    ['total_net_input_bytes', counted.inputBytes],
    ['total_net_output_bytes', counted.outputBytes],
    ['instantaneous_input_kbps', counted.inputKibPerSecond.toFixed(2)],
    ['instantaneous_output_kbps', counted.outputKibPerSecond.toFixed(2)],
    ['rejected_connections', counted.rejectedConnections],
    ['expired_keys', sum('expired')],
    ['expired_subkeys', sum('expiredFields')],
    ['evicted_keys', sum('evicted')],
    ['evicted_clients', counted.disconnectedSlow],
    ['idle_clients_disconnected', counted.disconnectedIdle],
    ['keyspace_hits', sum('hits')],
    ['keyspace_misses', sum('misses')],
    ['pubsub_channels', node.pubSub.count('channel')],
    ['pubsub_patterns', node.pubSub.count('pattern')],
    ['pubsubshard_channels', node.pubSub.count('shardChannel')],
    ['latest_fork_usec', 0],
    ['total_forks', 0],
    ['tracking_total_keys', node.tracking.keys],
    ['tracking_total_items', node.tracking.items],
    ['tracking_total_prefixes', node.tracking.prefixes],
    ['total_error_replies', counted.errors],
    ['unexpected_error_replies', counted.protocolErrors],
  ];
}

function replication(node: NodeParts, session: Session): readonly Field[] {
  const topology = node.cluster?.topologyFor(session);
  if (topology !== undefined && session.isToReplica)
    return followed(node, masterFor(node, session, topology));
  const followers = topology === undefined ? [] : followersOf(topology);
  return [
    ['role', 'master'],
    ['connected_slaves', followers.length],
    ...followers.map(({ host, port }, index): Field => {
      return [`slave${index}`, `ip=${host},port=${port},state=online,offset=0,lag=0`];
    }),
    ['master_failover_state', 'no-failover'],
    ['master_replid', node.nodeId],
    ['master_repl_offset', 0],
  ];
}

type Master = Pick<TopologyNode, 'host' | 'port'> & Partial<TopologyNode>;

/** The primary that a replica port, or a proxy's reader port, follows. */
export function masterFor(
  node: NodeParts,
  session: Session,
  topology: Topology,
): Master | undefined {
  return node.proxyHook?.sentinel.masterOf(session) ?? masterOf(topology);
}

/** The sum over the shards that it replicates, from 1: Lettuce does not read from a replica at 0. */
function replicatedOffset({ cluster }: NodeParts): number {
  const shards = [...(cluster?.replication.shards ?? [])].filter(({ role }) => role === 'replica');
  return shards.reduce((sum, { id }) => sum + (cluster?.states.progressOf(id).offset ?? 0), 1);
}

/** The replication section of the replica-only endpoint. */
function followed(node: NodeParts, master: Master | undefined): readonly Field[] {
  return [
    ['role', 'slave'],
    ['master_host', master?.host ?? ''],
    ['master_port', master?.port ?? 0],
    ['master_link_status', master === undefined || master.state === 'down' ? 'down' : 'up'],
    ['master_sync_in_progress', 0],
    ['slave_read_only', 1],
    ['connected_slaves', 0],
    ['master_failover_state', 'no-failover'],
    ['master_replid', master?.id ?? node.nodeId],
    ['master_repl_offset', replicatedOffset(node)],
  ];
}

function cpu(node: NodeParts): readonly Field[] {
  const { userCpuUs, systemCpuUs } = node.processFacts();
  return [
    ['used_cpu_sys', (systemCpuUs / 1e6).toFixed(6)],
    ['used_cpu_user', (userCpuUs / 1e6).toFixed(6)],
    ['used_cpu_sys_children', (0).toFixed(6)],
    ['used_cpu_user_children', (0).toFixed(6)],
  ];
}

/** Times are estimated from the calls that were timed: see `stats/command-times.ts`. */
function commandStats(node: NodeParts): readonly Field[] {
  return node.table
    .all()
    .filter((command) => command.calls + command.rejected > 0)
    .map((command) => {
      const { totalUs } = command.times.ofAll(command.calls);
      const perCall = command.calls === 0 ? 0 : totalUs / command.calls;
      const total = Math.round(totalUs);
      return [
        `cmdstat_${command.fullName}`,
        `calls=${command.calls},usec=${total},usec_per_call=${perCall.toFixed(2)},` +
          `rejected_calls=${command.rejected},failed_calls=${command.failed}`,
      ];
    });
}

/** Estimated execution times, then request latencies, which include waiting. */
function latencyStats({ table, requestTimes }: NodeParts): readonly Field[] {
  const percentilesOf = (timings: LatencyHistogram) =>
    LATENCY_PERCENTILES.map(
      (percentile) => `p${percentile}=${timings.quantileUs(percentile / 100).toFixed(3)}`,
    ).join(',');
  const fields = (prefix: string, timed: ReadonlyArray<readonly [string, LatencyHistogram]>) =>
    timed.flatMap(([name, timings]): Field[] =>
      timings.count === 0 ? [] : [[`${prefix}_${name}`, percentilesOf(timings)]],
    );
  const { get, set } = requestTimes;
  return [
    ...fields(
      'latency_percentiles_usec',
      table.all().map(({ fullName, calls, times }) => [fullName, times.ofAll(calls).timings]),
    ),
    ...fields('request_percentiles_usec', [
      ['get', get.timings],
      ['set', set.timings],
    ]),
  ];
}

function errorStats(node: NodeParts): readonly Field[] {
  return [...node.stats.errorsByCode].map(([code, count]) => [
    `errorstat_${code}`,
    `count=${count}`,
  ]);
}

/**
 * The keyspace section counts the keys that `DBSIZE` does. If the node also holds others, the
 * number of keys with a TTL is estimated in proportion.
 */
const DBSIZE = new Arguments().load(requestOf(['dbsize']));

function keyspace(node: NodeParts, session: Session): readonly Field[] {
  // It reveals the same numbers as `DBSIZE`, and so needs the same permission.
  if (!hasRightTo(node.table, session, DBSIZE)) return [];
  return [...node.databases.of(session)]
    .map(([number, domain]) => {
      const { items, reportedItems, reportedVolatileItems } = domain;
      const shown = node.cluster?.itemsShownTo(session, domain) ?? items;
      const keys = session.isToReplica ? shown : shown - (items - reportedItems);
      const expires = Math.round((reportedVolatileItems * keys) / reportedItems);
      return { number, domain, keys, expires };
    })
    .filter(({ keys }) => keys > 0)
    .toSorted((one, other) => one.number - other.number)
    .map(({ number, domain, keys, expires }) => {
      const ttlMs = averageTtlMs(node.engine, domain);
      return [`db${number}`, `keys=${keys},expires=${expires},avg_ttl=${ttlMs}`];
    });
}

/** The client's login and its tenant's namespaces, so that a backup needs only its secret. */
function namespaces({ cluster }: NodeParts, { namespace, user }: Session): readonly Field[] {
  if (namespace === undefined) return [];
  const { tenant } = namespace;
  const isOperator = cluster !== undefined && tenant === cluster.tenants.default.tenant;
  return [
    ['tenant', tenant.record.name],
    ['namespace', namespace.record.name],
    ...(user === undefined ? [] : [['user', user.record.name] as const]),
    ...(isOperator ? [['other_tenants', [...cluster.tenants.all()].length - 1] as const] : []),
    ...[...tenant.namespaces.values()].map(({ record }, index): Field => {
      const { name, slot, maxMemoryBytes = 0, createdAtMs } = record;
      const settings = `one_shard=${Number(slot !== undefined)},maxmemory=${maxMemoryBytes}`;
      return [`ns${index}`, `name=${name},${settings},created=${createdAtMs}`];
    }),
  ];
}

const UNITS = ['B', 'K', 'M', 'G'];

/** Redis' human-readable sizes, such as `1.50M`. */
function human(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  const scaled = bytes / 1024 ** power;
  return power === 0 ? `${bytes}B` : `${scaled.toFixed(2)}${UNITS[power]}`;
}
