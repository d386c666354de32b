/** The schema of a scenario file. Parsing, error messages and the JSON Schema derive from it. */
import { z } from 'zod';
import { cores } from './cpu-limits.ts';
import { FEATURE_VERSION, FIRST_FEATURE_VERSION } from '../../../model/features.ts';
import { nameSchema } from '../../../model/id-schemas.ts';
import { ackSchema, evictionPolicySchema } from '../../../model/tenant.ts';
import { CLUSTER_MUTANTS } from '../../worlds/cluster/mutants.ts';
import { captured, drill, manifest } from './drill-fields.ts';
import { about, name, originState } from './fields.ts';
import { duration, rate, share, size, sizes } from './kinds.ts';
import { LIMITS, pastLimit, upTo } from './limits.ts';
import { step } from './steps/index.ts';

export const SERVICE_FILE_VERSION = 2;

const zones = z.array(nameSchema).min(1).max(LIMITS.zones, pastLimit(LIMITS.zones, 'zones'));

const place = z.strictObject({
  zone: nameSchema.optional(),
  machine: nameSchema.optional(),
  namespace: z
    .string()
    .regex(/^[\w-]+\/[\w-]+$/, "must be a tenant and a namespace, such as 'shop/default'")
    .optional(),
});

const cluster = z.strictObject({
  peers: about(
    z.union([z.literal(1), z.literal(3), z.literal(5)], { error: 'is 1, 3 or 5' }),
    'Metadata peers.',
  ).default(3),
  nodes: about(upTo(1, LIMITS.nodes, 'nodes'), 'Cache nodes: n1, n2, and so on.').default(3),
  proxies: about(upTo(0, LIMITS.proxies, 'proxies'), 'Proxies: x1, x2, and so on.').default(0),
  zones: about(zones, 'Zones, assigned to nodes, peers and proxies round-robin.').default([
    'a',
    'b',
    'c',
  ]),
  placement: about(
    z.record(z.string().regex(/^[mnx][1-9]\d?$/, "must be a name such as 'n1'"), place),
    'The `zone` and `machine` of meta peers, nodes and proxies, such as { x1: { zone: b, machine: h1 } }. Default: round-robin zones, and a machine each. If proxies have a `namespace`, such as shop/default, the `traffic` and `queues` of that tenant use only them, as do clients of `proxy start --namespace`.',
  ).default({}),
  zoneLatency: about(
    duration,
    'One-way latency added between processes in different zones.',
  ).prefault('0ms'),
  tellsZones: about(z.boolean(), 'Whether nodes report their zone to the cluster.').default(true),
  memory: about(size, 'Memory of each node.').prefault('8mb'),
  replicas: about(upTo(0, LIMITS.replicas, 'replicas'), 'Replicas per shard.').default(1),
  shards: about(
    upTo(1, LIMITS.shards, 'shards'),
    'Number of shards, the unit of replication and movement.',
  ).default(8),
  backlog: about(
    size,
    'Size of the replication backlog that a primary keeps for disconnected replicas.',
  ).prefault('1mb'),
  lease: about(
    duration,
    "Length of the nodes' leases from the start of the traffic, as set by `meta set-lease`. Default: 1s.",
  ).optional(),
  featureVersion: about(
    z.int().min(FIRST_FEATURE_VERSION).max(FEATURE_VERSION),
    'Cluster feature version. At 1, nodes stop serving when there is no meta leader.',
  ).default(FEATURE_VERSION),
  mistakes: about(
    z.array(z.enum(CLUSTER_MUTANTS.map((each) => each.name))),
    'Safety rules to break on purpose, to show their effect.',
  ).default([]),
});

const namespace = z.strictObject({
  oneShard: about(z.boolean(), 'Whether all its keys are kept in one shard.').default(false),
  maxMemory: about(size, "Memory of the namespace, within its tenant's.").optional(),
});

const tenant = z.strictObject({
  policy: about(evictionPolicySchema, 'Eviction policy.').default('tinylfu'),
  maxMemory: about(size, 'Memory of the tenant in the whole cluster.').optional(),
  maxQps: about(z.int().min(1), 'Operations per second, across the cluster.').optional(),
  maxConnections: about(
    z.int().min(1).max(10_000_000),
    'Connections, across the cluster.',
  ).optional(),
  maxBandwidth: about(size, 'Bytes per second in both directions, across the cluster.').optional(),
  maxCpu: about(cores, 'CPU time in cores, across the cluster.').optional(),
  scriptTimeout: about(duration, 'Time limit of a script that has not written.').optional(),
  scriptHardTimeout: about(duration, 'Time limit of a script that has written.').optional(),
  ack: about(ackSchema, 'When a write is acknowledged.').default('primary'),
  maxUnreplicated: about(
    duration,
    'Writes are not acknowledged while replica lag exceeds this.',
  ).optional(),
  guardrails: about(
    z.record(z.string(), z.union([z.string(), z.number().transform(String)])),
    'Enforced guardrails, by name, such as { max-value-size: 100kb }.',
  ).default({}),
  oneShard: about(
    z.boolean(),
    'Whether all keys of its default namespace are kept in one shard.',
  ).optional(),
  namespaces: z.record(nameSchema, namespace).default({}),
});

const origin = z.strictObject({
  latency: originState.latency.prefault('20ms'),
  capacity: originState.capacity.default(100),
  failures: originState.failures.prefault('0%'),
  slowdown: about(
    z.number().min(1).max(1000),
    'How many times longer a load takes under overload. The factor grows with the queue, and is reached when `capacity` loads are queued.',
  ).default(1),
  timeout: about(
    duration,
    'How long a load may be queued before it fails. Default: no limit.',
  ).optional(),
});

const rateOverTime = z.union([rate, z.record(z.string(), rate)], {
  error: "must be a rate such as '200/s', or rates by time such as { 0s: 100/s, 5s: 2000/s }",
});

/** Fields shared by traffic groups and queues. */
const workload = {
  tenant: about(nameSchema, 'The tenant that owns the keys.').default('default'),
  namespace: about(nameSchema, "One of the tenant's namespaces.").default('default'),
  via: about(
    z.enum(['nodes', 'proxies']),
    'Whether it connects to the nodes as a cluster client, or to one proxy at a time.',
  ).default('nodes'),
  zones: about(
    zones,
    'Zones, assigned to its processes round-robin. A process fails with its zone. Default: none.',
  ).optional(),
};

const processes = upTo(1, LIMITS.groupProcesses, 'processes in one group');

const group = z.strictObject({
  client: about(
    z.enum(['sdk', 'plain']),
    'The cachectl SDK in front of the origin, or a plain Redis client.',
  ).default('sdk'),
  ...workload,
  processes: about(processes, 'Processes of the service.').default(2),
  rate: about(rateOverTime, 'Total call rate of the group.').prefault('100/s'),
  data: about(
    z.enum(['strings', 'sessions']),
    'What the keys hold. Sessions are hashes, and need a plain client.',
  ).default('strings'),
  keys: about(upTo(1, LIMITS.keys, 'keys in one group'), 'Number of keys.').default(500),
  pick: about(
    z.enum(['uniform', 'zipf']),
    'Distribution of key popularity. Default: uniform, or zipf if there is a skew.',
  ).optional(),
  skew: about(z.number().min(0).max(2), 'The Zipf exponent, from 0 to 2. Default: 1.').optional(),
  reads: about(share, 'Fraction of calls that are reads. The rest are writes.').prefault('100%'),
  size: about(sizes, 'Size of a value.').prefault('100b'),
  ttl: about(
    duration,
    'How long a value stays fresh. 0: a plain client writes without a TTL.',
  ).prefault('10m'),
  warm: about(z.boolean(), 'Whether the cache starts with all keys loaded.').default(true),
  timeout: about(duration, 'Time limit for a cache command. It does not apply to loads.').prefault(
    '250ms',
  ),
  loadTimeout: about(
    duration,
    'Time limit for a load. The call then fails and stores nothing, but the origin still does the work. Default: 10s with `getOrSet`, otherwise none.',
  ).optional(),
  loadsMax: about(
    z.int().min(1).max(100_000),
    'Limit for the concurrent loads of each process, as in the SDK. Default: none.',
  ).optional(),
  loadQueueMax: about(
    z.int().min(0).max(100_000),
    'Limit for the loads of a process that wait because of `loadsMax`. Default: 1000.',
  ).optional(),
  fanOut: about(
    z.int().min(1).max(1000),
    'Concurrent origin requests for each load. All must succeed.',
  ).default(1),
  retries: about(z.int().min(0).max(20), 'How often a failed call is retried.').default(0),
  backoff: about(
    duration,
    'Longest delay before the first retry. It doubles with each retry, and is cut by up to half at random. Default: none.',
  ).optional(),
  retryBudget: about(
    share,
    "Limit for a process's retries, as a fraction of its calls. Default: none.",
  ).optional(),
  deleteOnError: about(
    z.boolean(),
    'Whether a client deletes the key from the cache when its load fails.',
  ).default(false),
  loads: about(
    z.boolean(),
    'Cache-aside: after a miss or a failed read, load the value from the origin and store it. Plain client only.',
  ).optional(),
  keySize: about(size, 'Minimum key length. Plain client only.').optional(),
  scans: about(share, 'Fraction of calls that list all keys. Plain client only.').optional(),
  reconnects: about(
    z.boolean(),
    'Whether each call has a connection of its own. Plain client only.',
  ).optional(),
  writing: about(
    z.enum(['aside', 'through', 'behind']),
    'What a write does in the cache: delete the key, store the value, or store it and save it later.',
  ).default('through'),
  reading: about(
    z.enum(['leases', 'single-flight', 'none']),
    'Who loads a missing key: one process for all, one reader in each process, or every reader. SDK only.',
  ).optional(),
  jitter: about(share, 'Maximum fraction of the TTL to subtract at random. SDK only.').optional(),
  grace: about(
    duration,
    'How long after its TTL a stale value is served while it is reloaded. SDK only.',
  ).optional(),
  softTimeout: about(
    duration,
    'How long a reader waits for a fresh value if a stale one exists. SDK only.',
  ).optional(),
  refreshAhead: about(
    z.number().min(0),
    'How early a value is reloaded before it expires, as a multiple of its load time. SDK only.',
  ).optional(),
  near: about(duration, 'TTL of the in-process near cache. SDK only.').optional(),
  hedge: about(
    z.boolean(),
    'Whether slow reads are also sent to a replica (hedging). SDK only.',
  ).optional(),
});

const queue = z.strictObject({
  ...workload,
  rate: about(rateOverTime, 'Jobs pushed by all producers together.').prefault('50/s'),
  size: about(sizes, 'Size of a job.').prefault('100b'),
  producers: about(processes, 'Processes that push jobs.').default(1),
  workers: about(processes, 'Processes that run jobs, each one at a time.').default(2),
  work: about(duration, 'How long a job runs.').prefault('10ms'),
  take: about(
    z.enum(['pop', 'move']),
    'Whether a worker removes a job with BRPOP, or keeps it in an active list with BLMOVE until it is finished.',
  ).default('move'),
  redeliver: about(
    duration,
    'How long a job may stay in the active list before it is queued again. Default: 2s.',
  ).optional(),
  retries: about(
    z.int().min(0).max(20),
    'How often a producer repeats a failed push, after 500 ms each.',
  ).default(0),
  timeout: about(duration, 'Time limit for a command, apart from blocking.').prefault('1s'),
});

export const serviceFileSchema = z.strictObject({
  version: z.literal(SERVICE_FILE_VERSION),
  title: about(z.string().min(1).max(200), 'One line for the reports. Required in a file.'),
  teaches: about(z.string().max(2000), 'What the scenario demonstrates.').optional(),
  seed: about(z.int().min(0), 'The only seed to run, unless you give another.').optional(),
  lasts: about(duration, 'Duration of the traffic.').prefault('10s'),
  instances: about(
    upTo(1, LIMITS.groupProcesses, 'instances'),
    'Instances of your own code, named i1, i2 and so on. Only with an `entry` or a `service`, where the default is 3.',
  ).optional(),
  manifest: manifest.optional(),
  cluster: cluster.prefault({}),
  tenants: z.record(nameSchema, tenant).default({}),
  origin: origin.prefault({}),
  traffic: z.record(name, group).default({}),
  queues: z.record(name, queue).default({}),
  timeline: z.array(step).max(LIMITS.steps, pastLimit(LIMITS.steps, 'steps')).default([]),
  phases: about(
    z.record(name, duration),
    'When each phase begins. It ends where the next one begins.',
  ).default({}),
  expect: about(
    z.record(name, z.array(z.string()).min(1)),
    "Expectations by phase, or for 'all' phases, such as 'hitRate >= 0.9' or 'hitRate of shop >= 0.9'.",
  ).default({}),
  without: about(
    z.record(name, z.record(z.string(), z.unknown())),
    'For each protection, by name: the overrides that disable it.',
  ).default({}),
  drill: drill.prefault({}),
  captured: captured.prefault({}),
});

/** A parsed scenario, with defaults applied, in milliseconds and bytes. */
export type ServiceFile = z.output<typeof serviceFileSchema>;
export type Group = ServiceFile['traffic'][string];
export type Queue = ServiceFile['queues'][string];
export type Workload = Group | Queue;
export type Step = ServiceFile['timeline'][number];
