/** Builds observations of clusters, from examples or at random. */
import fc from 'fast-check';
import { stringify } from 'yaml';
import { asRevision, FEATURE_VERSION } from '../../../model/index.ts';
import { parseManifest } from '../../../tools/manifest/index.ts';
import type { Counter, Observation, Sample, Usage } from './observation.ts';

const GIB = 1024 ** 3;

export interface TenantExample {
  /** As in a manifest. */
  readonly settings?: object;
  readonly rate?: number;
  readonly keys?: number;
  /** Its usage, by the number of the sample: 0 or 1. */
  readonly usage?: (sample: number) => Partial<Usage>;
  readonly workload?: Partial<Sample['workloads'][number]>;
}

export interface ClusterExample {
  readonly nodes?: number;
  readonly zones?: number;
  readonly peers?: number;
  readonly proxies?: number;
  readonly replicas?: number;
  readonly shards?: number;
  readonly memoryBytes?: number;
  /** Replaces parts of the status, such as the members. */
  readonly status?: Partial<Observation['status']>;
  /** At the end of the capture. At its start there were none. */
  readonly counters?: readonly Counter[];
  readonly violations?: Observation['violations'];
  readonly tenants: Readonly<Record<string, TenantExample>>;
}

export const manifestOf = (tenants: object, more: object = {}) =>
  parseManifest([{ name: 'cluster.yaml', text: stringify({ version: 1, tenants, ...more }) }]);

/** A node, or without memory a proxy, whose host is named like its machine. */
export function memberAt(zone: string, machine: string, memoryBytes = GIB) {
  const rest = { weight: 1, isDraining: false, usedBytes: 0 };
  return { name: machine, host: machine, zone, machine, memoryBytes, ...rest };
}

export function observationOf(example: ClusterExample): Observation {
  const { nodes = 3, zones = 3, peers = 3, proxies = 0, replicas = 1, shards = 64 } = example;
  const all = Object.entries({ default: {}, ...example.tenants } as ClusterExample['tenants']);
  const declared = all.map(([name, { settings }]): [string, object] => [
    name,
    { replicas, ...settings },
  ]);
  const specs = [...(manifestOf(Object.fromEntries(declared)).tenants ?? [])];
  const revision = asRevision(1);
  const members = (length: number, memoryBytes: number) =>
    Array.from({ length }, (_, at) =>
      memberAt(`eu_west-${at % zones}`, `10.0.0.${at}`, memoryBytes),
    );
  const sample = (number: number): Sample => ({
    atMs: 10_000 * number,
    isComplete: true,
    counters: number === 0 ? [] : (example.counters ?? []),
    usage: all.map(([tenant, { rate = 0, keys = 0, usage }]) => ({
      ...{ tenant, opsPerSecond: rate, demandPerSecond: rate, bandwidthPerSecond: rate * 1100 },
      ...{ keys, bytes: keys * 1080, hits: 0, misses: 0, evicted: 0, connections: 0 },
      ...usage?.(number),
    })),
    workloads: all
      .filter(([, { rate = 0 }]) => rate > 0)
      .map(([tenant, { rate = 0, workload }]) => ({
        ...{ tenant, readsPerSecond: 0.9 * rate, writesPerSecond: 0.1 * rate, proxiedPerSecond: 0 },
        ...{ leaseShare: 0, collectionShare: 0, valueBytes: 1024, valueBytesDeviation: 0 },
        ...{ ttlShare: 1, ttlMs: 60_000, repeatChance: null, ...workload },
      })),
  });
  return {
    status: {
      ...{ health: 'healthy', featureVersion: FEATURE_VERSION },
      peers: Array.from({ length: peers }, (_, at) => ({ isVoter: true, host: `10.0.0.${at}` })),
      nodes: members(nodes, example.memoryBytes ?? GIB),
      proxies: members(proxies, 0),
      ...example.status,
    },
    shards: [],
    counters: [],
    violations: example.violations ?? [],
    settings: { shardCount: shards, replicas },
    live: {
      tenants: new Map(
        specs.map(([name, spec]) => {
          const namespaces = new Map(
            [...spec.namespaces].map(([key, own]) => [key, { ...own, revision }]),
          );
          return [name, { ...spec, namespaces, users: new Map(), revision }];
        }),
      ),
      configs: new Map(),
    },
    samples: [sample(0), sample(1)],
    durationMs: 10_000,
  };
}

/** Spread over all orders of magnitude. */
const upTo = (max: number) =>
  fc.integer({ min: 0, max: 1000 }).map((step) => Math.round(max ** (step / 1000)));
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const share = fc.integer({ min: 0, max: 10 }).map((tenths) => tenths / 10);

const tenant = fc
  .record({
    rate: fc.oneof(fc.constant(0), upTo(1e7), upTo(1e7)),
    keys: upTo(1e9).map((keys) => keys - 1),
    proxied: share,
    settings: fc.record({
      'max-memory': maybe(upTo(1e6).map((mib) => `${mib}mb`)),
      'max-qps': maybe(upTo(1e9)),
      'max-bandwidth': maybe(upTo(1e7).map((kib) => `${kib}kb`)),
      'max-unreplicated-time': maybe(fc.constant('1s')),
      ack: fc.constantFrom('primary', 'replica', 'quorum'),
      guardrails: maybe(fc.constant({ 'max-value-size': { value: '1mb', mode: 'enforce' } })),
      namespaces: maybe(fc.constant({ jobs_1: { 'one-shard': true, 'max-memory': '1mb' } })),
    }),
    workload: fc.record({
      ...{ leaseShare: share, collectionShare: share, ttlShare: fc.option(share) },
      valueBytes: fc.option(upTo(5e8).map((bytes) => bytes - 1)),
      valueBytesDeviation: fc.option(upTo(1e8)),
      ttlMs: fc.option(upTo(1e12)),
      repeatChance: fc.option(upTo(1e9).map((keys) => 1 / keys)),
    }),
  })
  .map(({ proxied, workload, ...own }) => ({
    ...own,
    workload: { ...workload, proxiedPerSecond: own.rate * proxied },
  }));

const tenantName = fc.oneof(
  fc.constantFrom('default', 'constructor', 'flood', 'all', 'a', 'a-proxy', '1', 'true'),
  fc.stringMatching(/^the_same_long_prefix_[a-z0-9_-]{0,42}$/),
);

export const clusters: fc.Arbitrary<ClusterExample> = fc.record({
  nodes: upTo(1000),
  zones: fc.integer({ min: 1, max: 9 }),
  peers: fc.integer({ min: 1, max: 7 }),
  proxies: upTo(100).map((proxies) => proxies - 1),
  replicas: fc.integer({ min: 0, max: 8 }),
  shards: upTo(16_384),
  memoryBytes: upTo(16_000).map((mib) => mib * 1024 ** 2),
  tenants: fc.dictionary(tenantName, tenant, { maxKeys: 12, size: 'max' }),
});
