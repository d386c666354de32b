/** The schema of SDK scenarios, and their generation from a seed. */
import { z } from 'zod';
import { drawFaults, drawPeers, type FaultProfile } from '../../runner/draw.ts';
import { Stream } from '../../kernel/keyed-random.ts';
import type { Fault } from '../../faults/index.ts';
import type { PeerSettings, Scenario } from '../../runner/scenario.ts';
import {
  CLUSTER_FAULTS,
  clusterOperation,
  clusterOptions,
  drawCommonScenario,
  isClient,
  isNode,
  type ClusterOperation,
  type ClusterScenario,
} from '../cluster/scenario.ts';
import type { ServiceCall, ServiceSettings } from './types.ts';

export const SDK_WORLD = 'sdk';

const count = z.int().min(0);
const share = z.number().min(0).max(1);

/** `ServiceSettings`, shared by all services. */
const serviceSchema = z.strictObject({
  tenant: z.string(),
  reading: z.enum(['leases', 'single-flight', 'none']),
  timeoutMs: z.int().min(1),
  ttlMs: z.int().min(1),
  jitter: share,
  graceMs: count,
  softTimeoutMs: count,
  negativeTtlMs: count,
  refreshAhead: z.number().min(0),
  loadTimeoutMs: z.int().min(1),
  hedge: z.boolean(),
  nearTtlMs: count,
  journal: z.boolean(),
}) satisfies z.ZodType<ServiceSettings>;

const originSchema = z.strictObject({
  latencyMs: count,
  capacity: z.int().min(1),
  failures: share,
  /** When the origin is down, in milliseconds since the start of the fault phase. */
  outages: z.array(z.strictObject({ atMs: count, forMs: count })).readonly(),
});

export const sdkOptions = z.strictObject({
  ...clusterOptions.shape,
  service: serviceSchema,
  origin: originSchema,
  /** The number of shared keys, and of each service's write-behind keys. */
  serviceKeys: z.int().min(1),
  /** Whether all services use the same write-behind keys. */
  sharesBehind: z.boolean().optional(),
});

const callOperation = z.strictObject({
  id: count,
  client: count,
  thinkMs: count,
  key: count,
  bytes: count.max(1024),
  kind: z.literal('call'),
  call: z.enum(['read', 'get', 'aside', 'through', 'behind', 'delete']),
});

export const sdkOperation = z.union([clusterOperation, callOperation]);

export type SdkOptions = z.infer<typeof sdkOptions>;
export type SdkOperation = z.infer<typeof sdkOperation>;
export type SdkScenario = Scenario<SdkOptions, SdkOperation>;
export type CallOperation = z.infer<typeof callOperation>;

export const isService = (name: string): boolean => name.startsWith('s');
/** Services have their own range of client numbers. */
const SERVICE_CLIENT = 100;
const serviceClient = (name: string): number => SERVICE_CLIENT + Number(name.slice(1));
const isCall = (operation: SdkOperation): operation is CallOperation => operation.kind === 'call';

export const callsOf = ({ operations }: SdkScenario, name: string): CallOperation[] =>
  operations.filter(isCall).filter(({ client }) => client === serviceClient(name));

/** The cache key of a call. Write-behind keys are separate, and by default private to a service. */
export function keyOf(
  { call, key }: Pick<CallOperation, 'call' | 'key'>,
  service: string,
  { sharesBehind }: Pick<SdkOptions, 'sharesBehind'>,
): ServiceCall['key'] {
  if (call !== 'behind') return `shared:${key}`;
  return sharesBehind === true ? `behind:${key}` : `behind:${service}:${key}`;
}

/** The scenario without its services. */
export function clusterPart(scenario: SdkScenario): ClusterScenario {
  const {
    service: _service,
    origin: _origin,
    serviceKeys: _keys,
    sharesBehind: _sharesBehind,
    ...options
  } = scenario.options;
  return {
    ...scenario,
    peers: scenario.peers.filter(({ name }) => !isService(name)),
    operations: scenario.operations.filter(
      (operation): operation is ClusterOperation => !isCall(operation),
    ),
    options,
  };
}

const SERVICES_MAX = 4;
const REPLICA_PORT = 7401;
const CALLS_A_SERVICE = 200;
/** Above all other ids. */
const CALL_ID = 10_000_000;
const FAULT_ID = 400_000;
/** A seed offset, so that the services' faults are independent of the cluster's. */
const FAULT_SEED = 0x1_0000_0000;
const SERVICE_FAULTS = [
  ...(['cut', 'isolate', 'slowLinks', 'reset', 'halfOpen', 'crash', 'pause', 'slow'] as const),
  ...(['clock', 'sleep'] as const),
];

/** The cluster scenario of the same seed, with only one of its clients, plus services. */
export function drawSdkScenario(seed: number, peerCount?: number): SdkScenario {
  const cluster = drawCommonScenario(seed, peerCount);
  const stream = new Stream(seed, 'sdk: services');
  const many = stream.between(1, SERVICES_MAX, 0);
  const others = cluster.peers.filter(({ name }) => !isClient(name) || name === 'c1');
  const names = Array.from({ length: many }, (_, i) => `s${i + 1}`);
  const services = drawPeers(seed, [...others.map(({ name }) => name), ...names], 3).slice(-many);
  const options = drawOptions(seed, cluster);
  return {
    ...cluster,
    world: SDK_WORLD,
    peers: [...others, ...services],
    options,
    faults: [...cluster.faults, ...drawServiceFaults(seed, cluster, services)],
    operations: [...cluster.operations, ...names.flatMap((name) => drawCalls(seed, name, options))],
  };
}

function drawServiceFaults(
  seed: number,
  { peers, timing }: ClusterScenario,
  services: readonly PeerSettings[],
): Fault[] {
  const profile: FaultProfile = {
    ...CLUSTER_FAULTS,
    peers: [...services, ...peers.filter(({ name }) => isNode(name))],
    faultsMax: 3,
    kinds: SERVICE_FAULTS,
    signals: [],
    faultsMs: timing.faultsMs,
  };
  return drawFaults(seed + FAULT_SEED, profile).map((fault) => ({
    ...fault,
    id: fault.id + FAULT_ID,
  }));
}

function drawOptions(seed: number, { options: drawn, timing }: ClusterScenario): SdkOptions {
  // Services have no quotas.
  const { quotas: _quotas, ...options } = drawn;
  const draws = new Stream(seed, 'sdk: options').sequence(0);
  const hasShortLives = draws.chance([1, 2]);
  const hasGrace = draws.chance([1, 2]);
  const outages = Array.from({ length: draws.pick([0, 1, 1, 2]) }, () => ({
    atMs: draws.between(0, timing.faultsMs),
    forMs: draws.between(50, 5000),
  }));
  return {
    ...options,
    replicaPort: REPLICA_PORT,
    serviceKeys: draws.between(1, 6),
    origin: {
      latencyMs: draws.pick([2, 20, 80]),
      capacity: draws.pick([2, 8, 100]),
      failures: draws.pick([0, 0, 0.1, 0.3]),
      outages,
    },
    service: {
      tenant: draws.pick(options.tenants),
      reading: 'leases',
      timeoutMs: draws.pick([50, 250, 1000]),
      ttlMs: hasShortLives ? draws.between(100, 1500) : 600_000,
      jitter: draws.pick([0, 0.1, 0.5]),
      graceMs: hasGrace ? draws.between(1, 1500) : 0,
      softTimeoutMs: hasGrace && draws.chance([1, 2]) ? draws.between(1, 300) : 0,
      negativeTtlMs: draws.chance([1, 2]) ? draws.between(100, 3000) : 0,
      refreshAhead: draws.pick([0, 1, 1, 3]),
      loadTimeoutMs: draws.pick([300, 2000]),
      hedge: draws.chance([1, 2]),
      nearTtlMs: draws.chance([1, 2]) ? draws.pick([500, 60_000]) : 0,
      journal: draws.chance([1, 2]),
    },
    sharesBehind: draws.chance([1, 2]),
  };
}

/** The mix of calls. Hedging starts only after many fast reads. */
const MANY_READS = ['read', 'read', 'read', 'read', 'read', 'get'] as const;
const MANY_GETS = ['read', 'get', 'get', 'get', 'get', 'get', 'get', 'get', 'get'] as const;
const WRITES = ['aside', 'aside', 'through', 'behind', 'delete'] as const;

function drawCalls(
  seed: number,
  name: string,
  { serviceKeys, service: { hedge } }: SdkOptions,
): CallOperation[] {
  const stream = new Stream(seed, 'sdk: calls');
  const client = serviceClient(name);
  const paceMs = stream.between(5, 90, 0);
  const writes = stream.pick(
    [
      [1, 3],
      [1, 15],
    ] as const,
    1,
  );
  return Array.from({ length: CALLS_A_SERVICE }, (_, i) => {
    const draws = stream.sequence(2, client * CALLS_A_SERVICE + i);
    return {
      id: CALL_ID + client * CALLS_A_SERVICE + i,
      client,
      kind: 'call',
      // Some calls start at the same time.
      thinkMs: draws.chance([1, 4]) ? 0 : draws.between(0, paceMs),
      key: draws.below(serviceKeys),
      call: draws.pick(draws.chance(writes) ? WRITES : hedge ? MANY_GETS : MANY_READS),
      bytes: draws.below(100),
    };
  });
}
