/** The schema of cluster scenarios, and their generation from a seed. */
import { z } from 'zod';
import { FEATURE_VERSION, FIRST_FEATURE_VERSION, LEASE_TIMES } from '../../../model/index.ts';
import {
  drawDisk,
  drawFaults,
  drawNetwork,
  drawPeers,
  type FaultProfile,
  withMaxDrift,
  DRIFT_PPM_MAX,
} from '../../runner/draw.ts';
import { NEVER, Stream, type Draws } from '../../kernel/keyed-random.ts';
import type { Fault } from '../../faults/index.ts';
import { SCENARIO_VERSION, type Scenario } from '../../runner/scenario.ts';
import { drawFinalizeMs, drawOutages } from './outages.ts';

const count = z.int().min(0);
const base = { id: count, client: count, thinkMs: count };
const node = z.string();
/** The number of one of a client's keys. */
const key = count;

export const clusterOperation = z.discriminatedUnion('kind', [
  z.strictObject({ ...base, kind: z.literal('set'), key, bytes: count }),
  z.strictObject({ ...base, kind: z.literal('delete'), key }),
  /** Writes several keys concurrently, each with a script that runs for `eachMs`. */
  z.strictObject({
    ...base,
    kind: z.literal('scripts'),
    key,
    count: z.int().min(1),
    eachMs: count,
  }),
  /** Reads a key of another client of the same tenant. */
  z.strictObject({ ...base, kind: z.literal('get'), owner: count, key }),
  // The remaining operations are the administrator's.
  z.strictObject({ ...base, kind: z.literal('drain'), node }),
  z.strictObject({ ...base, kind: z.literal('undrain'), node }),
  z.strictObject({ ...base, kind: z.literal('remove'), node }),
  z.strictObject({ ...base, kind: z.literal('rebalance') }),
  /** A planned switchover. */
  z.strictObject({ ...base, kind: z.literal('failover'), shard: count }),
  /** Without a shard, splits all. */
  z.strictObject({ ...base, kind: z.literal('split'), shard: count.optional() }),
  /** Pauses the oldest active move. */
  z.strictObject({ ...base, kind: z.literal('pause') }),
  z.strictObject({ ...base, kind: z.literal('resume') }),
  z.strictObject({ ...base, kind: z.literal('abort') }),
  z.strictObject({ ...base, kind: z.literal('transfer') }),
  /** Raises the feature version. */
  z.strictObject({ ...base, kind: z.literal('finalize') }),
  /** Sets the replicas that every tenant requests. */
  z.strictObject({ ...base, kind: z.literal('replicas'), count }),
  /** Starts a node for the first time. */
  z.strictObject({ ...base, kind: z.literal('join'), node }),
  /** Shuts a node down gracefully, and restarts it later. */
  z.strictObject({ ...base, kind: z.literal('stop'), node, restartMs: count }),
]);

/** A tenant's durability guarantee. See `ACCOUNTS` in `tenants.ts`. */
const promise = z.enum(['default', 'quorum', 'bounded', 'replica']);

/** The quotas of each tenant. */
const quotas = z.strictObject({
  maxMemoryBytes: z.int().min(1),
  maxQps: z.int().min(1),
  maxConnections: z.int().min(1),
});

/** See `workloads/`. */
export const WORKLOAD_NAMES = [
  ...(['proxied-load', 'full-memory', 'large-collection', 'acl-changes'] as const),
];
export type WorkloadName = (typeof WORKLOAD_NAMES)[number];

/** Each split doubles the work of the checkers. */
export const SPLITS_MAX = 4;

export const clusterOptions = z.strictObject({
  electionTimeoutMs: z.int().min(2),
  heartbeatIntervalMs: z.int().min(1),
  snapshotEveryEntries: z.int().min(1),
  callTimeoutMs: z.int().min(1),
  shards: z.int().min(1).max(64),
  /** The most times that a slot's shard is split. */
  splits: z.int().min(0).max(SPLITS_MAX).optional(),
  replicas: z.int().min(0).max(4),
  memoryBytes: z.int().min(1024 * 1024),
  backlogBytes: z.int().min(1),
  /** The number of index buckets that one step of a full sync scans. */
  walkBuckets: z.int().min(1),
  /** The number of keys that each client writes before the fault phase. */
  keys: z.int().min(1),
  /** The tenant of each client. */
  tenants: z.array(promise).readonly(),
  /** If absent, tenants are unlimited. */
  quotas: quotas.optional(),
  /** All tenants but the default one keep their keys in one shard each. */
  oneShard: z.literal(true).optional(),
  /** The cluster's initial feature version. Defaults to the newest. */
  featureVersion: z.int().min(FIRST_FEATURE_VERSION).max(FEATURE_VERSION).optional(),
  /** Nodes that are started by `join` only. */
  lateNodes: z.array(z.string()).readonly(),
  /** Clients also cache what they read, using `CLIENT TRACKING` in default or `BCAST` mode. */
  tracking: z.enum(['default', 'broadcast']).optional(),
  /** Each node's port for replica reads, if any. */
  replicaPort: z.int().min(1).max(65_535).optional(),
  /** Extra workloads, each in its own tenant. */
  workloads: z.array(z.enum(WORKLOAD_NAMES)).readonly().optional(),
});

export type Promised = z.infer<typeof promise>;
export type ClusterOptions = z.infer<typeof clusterOptions>;
export type ClusterOperation = z.infer<typeof clusterOperation>;
export type ClusterScenario = Scenario<ClusterOptions, ClusterOperation>;
export type DataOperation = Extract<
  ClusterOperation,
  { kind: 'set' | 'delete' | 'scripts' | 'get' }
>;
export type AdminOperation = Exclude<ClusterOperation, DataOperation>;

export const isData = (operation: ClusterOperation): operation is DataOperation =>
  ['set', 'delete', 'scripts', 'get'].includes(operation.kind);

/** The `bounded` tenant's `maxUnreplicated`: writes are refused once replication lags this much. */
export const BOUND_MS = 300;

export const CLUSTER_FAULTS = {
  kinds: [
    ...(['cut', 'isolate', 'slowLinks', 'reset', 'halfOpen', 'crash', 'pause', 'slow'] as const),
    ...(['clock', 'diskError', 'diskFull', 'diskStall', 'sleep'] as const),
    ...(['starve', 'throttle'] as const),
  ],
  signals: [
    ...['leader', 'candidate', 'leading', 'nodeDown', 'failover', 'switch', 'frozen', 'restart'],
    ...['copyingSource', 'copyingTarget', 'copyingLeader'],
    ...['switchingSource', 'switchingTarget', 'switchingLeader'],
    ...['droppingSource', 'droppingTarget', 'droppingLeader'],
    ...['doneTarget', 'doneLeader'],
  ],
  faultsMax: 8,
  lengthMsMax: 3000,
} as const satisfies Partial<FaultProfile>;

const TIMING = { warmUpMs: 10_000, faultsMs: 6000, convergeMs: 90_000 } as const;

/** The first letter of a process's name gives its role. */
const META_PEERS = ['m1', 'm2', 'm3'] as const;
const ADMINISTRATOR = 'a1';
export const isMetaPeer = (name: string): boolean => name.startsWith('m');
export const isNode = (name: string): boolean => name.startsWith('n');
export const isProxy = (name: string): boolean => name.startsWith('x');
export const isClient = (name: string): boolean => name.startsWith('c');
export const clientNumber = (name: string): number => Number(name.slice(1)) - 1;

const CLIENTS = 4;
const OPERATIONS_A_CLIENT = 60;
const ADMINISTRATION_MAX = 8;
const NODES_MIN = 3;
const NODES_MAX = 9;
/** Id ranges that the swarm's faults do not use. */
const AIMED_ID = 100_000;
const REPLACED_ID = 200_000;
const LATE_ID = 300_000;
const UNAWARE_ID = 500_000;
/** Id ranges that no other operation uses. */
const SCRIPTS_ID = 600_000;
const FINALIZE_ID = 610_000;
/** Models an oversubscribed machine: stalled most of the time, but never for long. */
export const STALLS = 9;
export const STALL_MS = 200;
export const STALL_EVERY_MS = 300;
/** The longest true time for which a node may act as primary without a lease renewal. */
export const LEASE_US_MAX =
  ((LEASE_TIMES.leaseMs - LEASE_TIMES.marginMs) * 1000) / (1 - DRIFT_PPM_MAX / 1_000_000);

/**
 * Some runs have long scripts, and others have key tracking. Tracking runs have no faults, because
 * an unreachable node cannot send invalidations.
 *
 * @param peerCount the total number of meta peers and nodes
 */
export function drawClusterScenario(seed: number, peerCount?: number): ClusterScenario {
  const scenario = drawCommonScenario(seed, peerCount);
  const { network, operations } = scenario;
  const isOneShard = new Stream(seed, 'cluster: one shard').chance([1, 3], 0);
  const options = { ...scenario.options, ...(isOneShard ? { oneShard: true as const } : {}) };
  const draws = new Stream(seed, 'cluster: tracking').sequence(0);
  if (draws.chance([15, 16])) {
    return withOutages({
      ...scenario,
      options,
      operations: withScripts(seed, options, operations),
    });
  }
  return {
    ...scenario,
    faults: [],
    network: { ...network, loss: NEVER, reset: NEVER },
    options: { ...options, tracking: draws.pick(['default', 'broadcast'] as const) },
  };
}

/** Adds control-plane outages to some runs, and a feature version upgrade to some. */
function withOutages(scenario: ClusterScenario): ClusterScenario {
  const { seed, peers, options, operations } = scenario;
  if (isUnawareAlone(seed)) return scenario;
  const nodes = peers.map(({ name }) => name).filter(isNode);
  const outages = drawOutages(seed, { peers: META_PEERS, nodes, faultsMs: TIMING.faultsMs });
  const faults = [...scenario.faults, ...outages];
  const thinkMs = drawFinalizeMs(seed);
  if (thinkMs === undefined) return { ...scenario, faults };
  return {
    ...scenario,
    faults,
    options: { ...options, featureVersion: FIRST_FEATURE_VERSION },
    operations: [{ id: FINALIZE_ID, client: CLIENTS, thinkMs, kind: 'finalize' }, ...operations],
  };
}

/** The base scenario, which other worlds build on too. */
export function drawCommonScenario(seed: number, peerCount?: number): ClusterScenario {
  const nodes = drawNodeCount(seed, peerCount);
  const numbered = (letter: string, many: number): string[] =>
    Array.from({ length: many }, (_, i) => `${letter}${i + 1}`);
  const nodeNames = numbered('n', nodes);
  const proxies = new Stream(seed, 'cluster: proxies').chance([1, 3], 0) ? ['x1'] : [];
  const names = [...META_PEERS, ...nodeNames, ...numbered('c', CLIENTS), ADMINISTRATOR, ...proxies];
  const peers = withMaxDrift(drawPeers(seed, names, 3), new Stream(seed, 'cluster: drift'), [2, 3]);
  const faultable = peers.filter(({ name }) => !isClient(name) && name !== ADMINISTRATOR);
  const options = drawOptions(seed, nodeNames);
  const unaware = drawUnaware(seed, nodeNames);
  return {
    version: SCENARIO_VERSION,
    world: 'cluster',
    seed,
    timing: TIMING,
    peers,
    // Clients and calls rely on TCP's checksum.
    network: { ...drawNetwork(seed), bitFlip: NEVER, replay: NEVER },
    disk: drawDisk(seed),
    options,
    faults: isUnawareAlone(seed)
      ? unaware
      : [
          ...drawFaults(seed, { peers: faultable, faultsMs: TIMING.faultsMs, ...CLUSTER_FAULTS }),
          ...drawAimed(seed, nodeNames),
          ...drawReplaced(seed, nodeNames),
          ...drawLate(seed, nodeNames),
          ...unaware,
        ],
    operations: [
      ...drawDataOperations(seed, options),
      ...drawAdministration(seed, nodeNames, options),
    ],
  };
}

function drawNodeCount(seed: number, peerCount: number | undefined): number {
  if (peerCount !== undefined) return Math.max(1, peerCount - META_PEERS.length);
  const stream = new Stream(seed, 'cluster: nodes');
  return stream.chance([1, 8], 0)
    ? stream.between(NODES_MIN, NODES_MAX, 1)
    : stream.between(NODES_MIN, 5, 2);
}

/**
 * Faults that target failover: primaries that die alone or in pairs, that reach clients and
 * replicas but not the leader, or whose replicas lag by different amounts.
 */
function drawAimed(seed: number, nodes: readonly string[]): Fault[] {
  const stream = new Stream(seed, 'cluster: aimed');
  const amount = stream.between(0, 3, 0);
  return Array.from({ length: amount }, (_, i) =>
    drawAimedShape(stream.sequence(1, i), nodes).map((fault, j) => ({
      ...fault,
      id: AIMED_ID + i * 10 + j,
    })),
  ).flat();
}

/**
 * Faults that let a replaced primary do harm: its frames are still in flight when its successor
 * writes, or it returns with writes that its successor never had.
 */
function drawReplaced(seed: number, nodes: readonly string[]): Fault[] {
  const draws = new Stream(seed, 'cluster: replaced').sequence(0);
  if (draws.chance([1, 2])) return [];
  const when = { id: REPLACED_ID, atMs: draws.between(0, TIMING.faultsMs - 2000) };
  const peer = draws.pick(nodes);
  const others = nodes.filter((name) => name !== peer);
  const forMs = draws.between(1500, 4000);
  const unheard = META_PEERS.map((name) => `${peer}~${name}`);
  if (draws.chance([1, 2])) {
    const apart = others.map((name) => `${peer}~${name}`);
    return [{ ...when, kind: 'cut', links: [...unheard, ...apart], forMs }];
  }
  const extraUs = draws.between(300_000, 800_000);
  const late = others.map((name) => `${peer}>${name}`);
  return [
    { ...when, kind: 'cut', links: unheard, forMs },
    { ...when, id: REPLACED_ID + 1, kind: 'slowLinks', links: late, extraUs, bytesPerMs: 0, forMs },
  ];
}

/** A primary's last heartbeats arrive promptly, but the responses are delayed. */
function drawLate(seed: number, nodes: readonly string[]): Fault[] {
  const draws = new Stream(seed, 'cluster: late').sequence(0);
  if (draws.chance([3, 4])) return [];
  const peer = draws.pick(nodes);
  const atMs = draws.between(0, TIMING.faultsMs - 3500);
  const forMs = draws.between(2000, 3500);
  const extraUs = draws.between(150_000, 450_000);
  const answers = META_PEERS.map((name) => `${name}>${peer}`);
  const heartbeats = META_PEERS.map((name) => `${peer}>${name}`);
  const cutMs = draws.between(500, 1000);
  return [
    { id: LATE_ID, atMs, kind: 'slowLinks', links: answers, extraUs, bytesPerMs: 0, forMs },
    { id: LATE_ID + 1, atMs: atMs + cutMs, kind: 'cut', links: heartbeats, forMs: forMs - cutMs },
  ];
}

/**
 * A primary is replaced, and neither it nor one of its replicas finds out. The primary is cut off
 * from the leader, and its machine stalls repeatedly with its clocks stopped, which stretches its
 * lease. The replicas' responses to the leader are delayed, and one replica is cut off after it was
 * queried, so it hears only from the old primary.
 */
function drawUnaware(seed: number, nodes: readonly string[]): Fault[] {
  const draws = new Stream(seed, 'cluster: unaware').sequence(0);
  const isAlone = isUnawareAlone(seed);
  if (!isAlone && draws.chance([3, 4])) return [];
  const peer = draws.pick(nodes);
  const others = nodes.filter((name) => name !== peer);
  const replica = draws.pick(others);
  const atMs = draws.between(0, isAlone ? 600 : TIMING.faultsMs - 3500);
  const lateMs = isAlone ? draws.between(50, 200) : draws.between(100, 450);
  const unheard = META_PEERS.map((name) => `${peer}~${name}`);
  const unreported = META_PEERS.map((name) => `${name}>${replica}`);
  const answers = others.flatMap((name) => META_PEERS.map((to) => `${name}>${to}`));
  const cut = { id: 0, kind: 'cut', forMs: 3500 } as const;
  const late = { id: 0, kind: 'slowLinks', extraUs: lateMs * 1000, bytesPerMs: 0 } as const;
  const stall = { id: 0, kind: 'sleep', peer, wallClock: 'stands', forMs: STALL_MS } as const;
  const faults: Fault[] = [
    { ...cut, atMs, links: unheard },
    { ...late, atMs, links: answers, forMs: 3500 },
    { ...cut, on: 'nodeDown', atMs: draws.between(5, lateMs), links: unreported },
    ...Array.from({ length: STALLS }, (_, i) => ({ ...stall, atMs: atMs + i * STALL_EVERY_MS })),
  ];
  return faults.map((fault, i) => ({ ...fault, id: UNAWARE_ID + i }));
}

/** In an eighth of the runs these are the only faults, since other faults usually mask them. */
const isUnawareAlone = (seed: number): boolean =>
  new Stream(seed, 'cluster: unaware alone').chance([1, 8], 0);

function drawAimedShape(draws: Draws, nodes: readonly string[]): Fault[] {
  const when = { id: 0, atMs: draws.between(0, TIMING.faultsMs - 2000) };
  const peer = draws.pick(nodes);
  const others = nodes.filter((name) => name !== peer);
  const other = draws.pick(others);
  const restartMs = draws.between(0, 3000);
  const crash = { kind: 'crash', how: 'kill', unsynced: 'keep', effects: 0, restartMs } as const;
  const forMs = draws.between(1000, 4000);
  switch (
    draws.pick(['two', 'one', 'isolate', 'pause', 'unheard', 'unheard', 'apart', 'apart'] as const)
  ) {
    case 'two':
      return [{ ...when, ...crash, peers: [peer, other] }];
    case 'one':
      return [{ ...when, ...crash, peers: [peer] }];
    case 'isolate':
      return [{ ...when, kind: 'isolate', peer, direction: 'both', forMs }];
    case 'pause':
      return [{ ...when, kind: 'pause', peer, forMs }];
    case 'unheard': {
      // Its last writes are still in flight when the leader asks the replicas for their offsets.
      const extraUs = draws.between(20_000, 500_000);
      const links = draws.some(others, [2, 3]).map((name) => `${peer}~${name}`);
      const unheard = META_PEERS.map((name) => `${peer}~${name}`);
      const slow: Fault = { ...when, kind: 'slowLinks', links, extraUs, bytesPerMs: 0, forMs };
      const cut: Fault = { ...when, kind: 'cut', links: unheard, forMs };
      return links.length === 0 ? [cut] : [slow, cut];
    }
    case 'apart': {
      // One replica lags, and the other is briefly unreachable when the primary dies.
      const deathMs = when.atMs + draws.between(400, 2000);
      const third = draws.pick(others);
      return [
        { ...when, kind: 'cut', links: [`${peer}~${other}`], forMs: forMs + 1000 },
        { ...when, ...crash, peers: [peer], atMs: deathMs },
        {
          ...when,
          kind: 'isolate',
          peer: third,
          direction: 'both',
          atMs: deathMs + draws.between(0, 1000),
          forMs: draws.between(100, 900),
        },
      ];
    }
  }
}

function drawOptions(seed: number, nodes: readonly string[]): ClusterOptions {
  const draws = new Stream(seed, 'cluster: options').sequence(0);
  const late = nodes.length > NODES_MIN && draws.chance([1, 2]) ? 1 : 0;
  const tenants = draws.pick([
    ['default', 'default', 'default', 'default'],
    ['default', 'default', 'quorum', 'quorum'],
    ['default', 'default', 'bounded', 'bounded'],
    ['default', 'quorum', 'quorum', 'bounded'],
  ] as const);
  return {
    electionTimeoutMs: draws.between(300, 800),
    heartbeatIntervalMs: draws.between(60, 100),
    snapshotEveryEntries: draws.chance([1, 3]) ? draws.between(10, 60) : 1000,
    callTimeoutMs: draws.between(300, 2500),
    shards: draws.between(4, 8),
    replicas: isUnawareAlone(seed) ? 2 : draws.pick([1, 2]),
    memoryBytes: 2 * 1024 * 1024,
    backlogBytes: draws.pick([8 * 1024, 64 * 1024, 1024 * 1024]),
    walkBuckets: draws.pick([1, 4, 512]),
    keys: draws.between(4, 12),
    tenants,
    // The quotas are over twice what clients use, so no tenant gets near them. A quarter of the
    // runs have none.
    ...(seed % 4 === 1 ? {} : { quotas: drawnQuotas(nodes) }),
    lateNodes: late === 0 ? [] : nodes.slice(-late),
  };
}

const drawnQuotas = (nodes: readonly string[]): NonNullable<ClusterOptions['quotas']> => ({
  maxMemoryBytes: 1024 * 1024,
  maxQps: 5000,
  maxConnections: 20 * CLIENTS * nodes.length,
});

function drawDataOperations(seed: number, { keys, tenants }: ClusterOptions): ClusterOperation[] {
  const stream = new Stream(seed, 'cluster: operations');
  const paceMs = stream.between(20, 250, 0);
  const bytesMax = stream.pick([20, 20, 500, 4000], 1);
  // Equal-sized values give diverged streams the same offsets, as with fixed-size records.
  const isFixedSize = stream.chance([1, 3], 3);
  const operations: ClusterOperation[] = [];
  for (let client = 0; client < CLIENTS; client += 1) {
    const owners = tenants.flatMap((of, number) => (of === tenants[client] ? [number] : []));
    for (let i = 0; i < OPERATIONS_A_CLIENT; i += 1) {
      const id = client * OPERATIONS_A_CLIENT + i;
      const draws = stream.sequence(2, id);
      const common = { id, client, thinkMs: draws.between(0, paceMs), key: draws.below(keys) };
      const kind = draws.pick(['set', 'set', 'set', 'delete', 'get', 'get'] as const);
      if (kind === 'get') operations.push({ ...common, kind, owner: draws.pick(owners) });
      else if (kind === 'delete') operations.push({ ...common, kind });
      else
        operations.push({ ...common, kind, bytes: isFixedSize ? 20 : draws.between(0, bytesMax) });
    }
  }
  return operations;
}

/** In a quarter of the runs, clients send scripts that outlast a lease, alone or together. */
function withScripts(
  seed: number,
  { keys }: ClusterOptions,
  operations: readonly ClusterOperation[],
): ClusterOperation[] {
  const draws = new Stream(seed, 'cluster: scripts').sequence(0);
  if (draws.chance([3, 4])) return [...operations];
  const all = [...operations];
  for (let i = draws.between(1, 4); i > 0; i -= 1) {
    const lengths = draws.pick([
      { count: draws.between(8, 20), eachMs: draws.between(50, 300) },
      { count: draws.between(1, 3), eachMs: draws.between(500, 2500) },
    ]);
    const common = { id: SCRIPTS_ID + i, client: draws.below(CLIENTS), thinkMs: 0 };
    const scripts = { ...common, kind: 'scripts', key: draws.below(keys), ...lengths } as const;
    all.splice(draws.below(all.length), 0, scripts);
  }
  return all;
}

function drawAdministration(
  seed: number,
  nodes: readonly string[],
  { shards, lateNodes }: ClusterOptions,
): ClusterOperation[] {
  const stream = new Stream(seed, 'cluster: administration');
  const amount = stream.between(0, ADMINISTRATION_MAX, 0);
  const first = CLIENTS * OPERATIONS_A_CLIENT;
  const common = (i: number, thinkMs: number) => ({ id: first + i, client: CLIENTS, thinkMs });
  // Most nodes are never drained, so the shards always have somewhere to go.
  const drainable = nodes.slice(0, Math.max(1, Math.floor(nodes.length / 3)));
  const joins = lateNodes.map((name, i): ClusterOperation => {
    const thinkMs = stream.between(100, 1500, 1, i);
    return { ...common(i, thinkMs), kind: 'join', node: name };
  });
  const others = Array.from({ length: amount }, (_, i) =>
    drawAdminOperation(
      common(lateNodes.length + i, stream.between(50, 1500, 2, i)),
      stream.sequence(3, i),
      { nodes, drainable, shards },
    ),
  );
  return [...joins, ...others];
}

function drawAdminOperation(
  common: Pick<ClusterOperation, 'id' | 'client' | 'thinkMs'>,
  draws: Draws,
  of: {
    readonly nodes: readonly string[];
    readonly drainable: readonly string[];
    readonly shards: number;
  },
): ClusterOperation {
  const kind = draws.pick([
    ...(['drain', 'drain', 'undrain', 'remove', 'rebalance', 'rebalance', 'rebalance'] as const),
    ...(['failover', 'failover', 'failover', 'pause', 'resume', 'abort', 'transfer'] as const),
    'stop' as const,
  ]);
  switch (kind) {
    case 'drain':
    case 'undrain':
    case 'remove':
      return { ...common, kind, node: draws.pick(of.drainable) };
    case 'failover':
      return { ...common, kind, shard: draws.below(of.shards) };
    case 'stop':
      return { ...common, kind, node: draws.pick(of.nodes), restartMs: draws.between(0, 2000) };
    case 'rebalance':
    case 'pause':
    case 'resume':
    case 'abort':
    case 'transfer':
      return { ...common, kind };
  }
}
