import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runDrills, singlePointsOf } from '../drill/index.ts';
import { measuredFindings } from '../drill/measured.ts';
import { Source } from '../scenario-source.ts';
import { DRILL_NAMES } from '../service/drill-fields.ts';
import { readServiceFile, type ServiceFile } from '../service/index.ts';
import { scenario } from '../service/simulate.ts';
import { captureScenario } from './capture.ts';
import { applyManifest } from './manifest.ts';
import { fitSkew, hottestShare } from './skew.ts';
import {
  clusters,
  manifestOf,
  memberAt,
  observationOf,
  type ClusterExample,
} from './test-support.ts';

const [MIB, GIB] = [1024 ** 2, 1024 ** 3];

function capture(example: ClusterExample, wanted: readonly string[] = []) {
  const captured = captureScenario(observationOf(example), wanted);
  const source = new Source(captured.text, 'captured.yaml');
  return { ...captured, source, ...readServiceFile(source) };
}

const LARGE: ClusterExample = {
  ...{ nodes: 60, proxies: 10, shards: 1024, memoryBytes: 8 * GIB },
  tenants: {
    shop: { rate: 300_000, keys: 6e7, settings: { 'max-qps': 600_000, 'max-memory': '120gb' } },
    search: { rate: 100_000, keys: 2e7, workload: { proxiedPerSecond: 100_000 } },
  },
};

test(
  'any cluster gives a valid scenario, on which every failure can be run',
  { timeout: 300_000 },
  async () => {
    await fc.assert(
      fc.asyncProperty(clusters, async (example) => {
        const { results } = await runDrills(capture(example), {
          names: DRILL_NAMES,
          seed: 1,
          simulate: async () => ({
            tenants: [],
            violation: undefined,
            fencedNodes: 0,
            cluster: { samples: [], happenings: [] },
          }),
        });
        assert.deepEqual(
          results.filter(({ assessment }) => assessment.kind === 'invalid'),
          [],
        );
      }),
      { numRuns: 60 },
    );
  },
);

test('a large cluster is scaled down with its ratios preserved, and the scale is recorded', () => {
  const { cluster, traffic, tenants, captured } = capture(LARGE).service;
  expect(cluster).toMatchObject({ nodes: 6, proxies: 3, replicas: 1 });
  expect(captured.scale).toMatchObject({ nodes: 10, calls: 1000 });
  expect([traffic['shop'].rate, traffic['search'].rate]).toEqual([300, 100]);
  expect(traffic['shop']).toMatchObject({ reads: 0.9, size: { from: 1024 }, ttl: 60_000 });
  expect(traffic['search'].via).toBe('proxies');
  expect((traffic['shop'].keys * captured.scale.keys) / 6e7).toBeCloseTo(1, 1);
  expect(traffic['shop'].keys / traffic['search'].keys).toBeCloseTo(3, 1);
  expect(tenants['shop'].maxQps).toBe(600);
  expect((tenants['shop'].maxMemory ?? 0) / (cluster.nodes * cluster.memory)).toBeCloseTo(0.25, 1);
  expect(captured.assumptions).toContain('The cluster has 60 nodes, simulated as 6.');
});

test('a low-traffic tenant gets its own scale factor, which also applies to its quota', () => {
  const small = { rate: 300, keys: 100, settings: { 'max-qps': 900 } };
  const { service } = capture({ ...LARGE, tenants: { ...LARGE.tenants, small } });
  expect(service.captured.tenants['small'].calls).toBe(10);
  expect([service.traffic['small'].rate, service.tenants['small'].maxQps]).toEqual([30, 90]);
});

test('an idle cluster gives a scenario with assumed traffic, and a warning', () => {
  const { service, warnings } = capture({ tenants: {} });
  expect(service.traffic['default'].rate).toBeGreaterThan(0);
  expect(warnings).toEqual([expect.stringContaining('No traffic was seen for default')]);
  expect(service.captured.assumptions).toContain(warnings[0]);
});

test('a cluster on an earlier release gives rates, and a warning that the rest is assumed', () => {
  const observed = observationOf({ tenants: { shop: { rate: 200, keys: 500 } } });
  const samples = observed.samples.map((sample) => ({
    ...sample,
    workloads: [],
    isComplete: false,
  }));
  const { raw, warnings } = captureScenario({ ...observed, samples }, []);
  expect(raw).toMatchObject({ traffic: { shop: { rate: '200/s', keys: 500 } } });
  expect(warnings).toEqual([expect.stringContaining('Only the rate was measured for shop')]);
});

test('above the tenant limit the busiest tenants are captured, unless others are named', () => {
  const tenants = Object.fromEntries(
    Array.from({ length: 10 }, (_, at) => [`t${at}`, { rate: 100 - at }]),
  );
  expect(capture({ tenants }).warnings).toEqual([
    expect.stringContaining('The limit is 8 tenants, so these are left out: t8, t9'),
  ]);
  expect(Object.keys(capture({ tenants }, ['t9']).service.tenants)).toEqual(['t9']);
});

test.each([0.5, 0.8, 1, 1.3])('a skew of %d is estimated from how often keys repeat', (skew) => {
  const weights = Array.from({ length: 50_000 }, (_, at) => (at + 1) ** -skew);
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const repeatChance = weights.reduce((sum, weight) => sum + (weight / total) ** 2, 0);
  expect(fitSkew(weights.length, repeatChance)).toBe(skew);
  expect(hottestShare(weights.length, skew) * total).toBeCloseTo(1, 3);
});

describe('rejected calls', () => {
  const steady = (service: ServiceFile, tenant: string): string[] =>
    measuredFindings('steady-state', service, tenant).map(({ text }) => text);
  const refused = { operations: 0, bandwidth: 0, connections: 0 };

  test('due to a rate quota count as demand, and are a finding until the quota is raised', () => {
    const usage = () => ({ demandPerSecond: 150, refused: { ...refused, operations: 6000 } });
    const capped = { rate: 50, settings: { 'max-qps': 50 }, usage };
    const { service, source, warnings } = capture({ tenants: { capped } });
    expect(service.traffic['capped']).toMatchObject({ rate: 150, reads: 0.9 });
    expect(warnings).toEqual([
      expect.stringContaining('rejected requests of capped (max-qps: 100/s)'),
    ]);
    const withQuota = (qps: number) =>
      steady(applyManifest(source, manifestOf({ capped: { 'max-qps': qps } })).service, 'capped');
    expect(withQuota(100)).toEqual(['measured: 67% of calls rejected by max-qps (limit 1%)']);
    expect(withQuota(200)).toEqual([]);
  });

  test('of the last minute are not reported once they have stopped', () => {
    const usage = () => ({
      connections: 3,
      refused: { operations: 9, bandwidth: 9, connections: 9 },
    });
    const settings = { 'max-qps': 500, 'max-bandwidth': '1gb', 'max-connections': 100 };
    const { service, warnings } = capture({ tenants: { shop: { rate: 50, settings, usage } } });
    expect([warnings, steady(service, 'shop')]).toEqual([[], []]);
  });

  test('due to memory count as writes of the full tenant, even if all its calls fail', () => {
    const settings = { policy: 'noeviction', 'max-memory': '1mb' };
    const { service, source } = capture({
      counters: [{ member: 'n1', code: 'OOM', count: 750, lastMs: 0 }],
      tenants: {
        full: { keys: 950, settings, usage: () => ({ connections: 1 }) },
        roomy: { rate: 75, keys: 10, settings },
        evicting: { rate: 75, keys: 950, settings: { 'max-memory': '1mb' } },
      },
    });
    expect(service.traffic['full']).toMatchObject({ rate: 75, reads: 0 });
    expect(['full', 'roomy', 'evicting'].map((tenant) => steady(service, tenant))).toEqual([
      ['measured: 100% of calls rejected by max-memory (limit 1%)'],
      [],
      [],
    ]);
    for (const full of [{ 'max-memory': '1mb' }, { ...settings, 'max-memory': '2mb' }]) {
      expect(steady(applyManifest(source, manifestOf({ full })).service, 'full')).toEqual([]);
    }
  });

  test('give a quiet tenant priority over busier ones in the capture', () => {
    const violated = {
      namespace: undefined,
      rule: 'max-value-size',
      value: '1kb',
      count: 9,
      sinceMs: 0,
    };
    const busy = Array.from({ length: 9 }, (_, at) => [`t${at}`, { rate: 100 - at }]);
    const { service } = capture({
      counters: [{ member: 'n1', code: 'GUARD', count: 20, lastMs: 90_000 }],
      violations: [
        { ...violated, tenant: 'quiet', lastMs: 60_000 },
        { ...violated, tenant: 't0', lastMs: 0 },
      ],
      tenants: { ...Object.fromEntries(busy), quiet: { rate: 2 } },
    });
    expect(service.traffic['quiet']).toMatchObject({ rate: 4, reads: 0.45 });
  });

  test('are not predicted for a quota that counts one MGET of ten keys once', () => {
    const usage = () => ({ opsPerSecond: 30, demandPerSecond: 30 });
    const { service } = capture({
      tenants: { shop: { rate: 300, settings: { 'max-qps': 60 }, usage } },
    });
    expect([service.traffic['shop'].rate, service.tenants['shop'].maxQps]).toEqual([300, 600]);
  });

  test.each([
    [0.11, ['measured: hit rate 11% (limit 50%), with keys evicted by max-memory']],
    [0.9, []],
  ])('evictions with a hit rate of %d give %j', (hitRate, findings) => {
    const usage = (at: number) => ({
      hits: 900 * hitRate * at,
      misses: 900 * (1 - hitRate) * at,
      evicted: 50 * at,
    });
    const { service } = capture({
      tenants: { shop: { rate: 100, keys: 3800, settings: { 'max-memory': '4mb' }, usage } },
    });
    expect(steady(service, 'shop')).toEqual(findings);
    expect(service.captured.tenants['shop'].misses).toBe(Math.round(90 * (1 - hitRate)));
  });
});

describe('placement', () => {
  const tenants = { shop: { rate: 100, workload: { proxiedPerSecond: 100 } } };
  const peerAt = (host: string, more = {}) => ({ isVoter: true, host, ...more });
  const nodes = ['a', 'b', 'c'].map((zone) => memberAt(zone, `host-${zone}`));

  test('is preserved for proxies, and inferred from the host if a member reports no zone', () => {
    const proxies = [
      memberAt('b', 'edge', 0),
      { ...memberAt('default', 'named', 0), host: 'host-b' },
    ];
    const peers = [
      peerAt('host-c'),
      peerAt('pod', { zone: 'a', machine: 'host-a' }),
      peerAt('far', { zone: 'd' }),
    ];
    const { service, text } = capture({ tenants, status: { nodes, proxies, peers } });
    expect(service.cluster.zones).toEqual(['a', 'b', 'c', 'd']);
    const { n1, n2, n3, m1, m2, m3, x1, x2 } = service.cluster.placement;
    expect([m1, m2, x2]).toEqual([n3, n1, n2]);
    expect([m3.zone, x1.zone]).toEqual(['d', 'b']);
    expect(x1.machine).not.toBe(n2.machine);
    expect(service.captured.unlocated).toEqual([]);
    expect(text).not.toMatch(/host-|edge|pod/);
  });

  test('is stated as assumed for meta peers that cannot be located', () => {
    const { service } = capture({
      tenants,
      status: { nodes, peers: ['p', 'q', 'r'].map((host) => peerAt(host)) },
    });
    expect(service.captured.unlocated).toEqual(['m1', 'm2', 'm3']);
    expect(service.captured.assumptions).toContainEqual(
      expect.stringContaining('zones of m1, m2, m3 are unknown'),
    );
  });

  test('of shards is a finding if a rebalance would spread it', () => {
    const observed = observationOf({ tenants, status: { nodes: [...nodes, memberAt('a', 'a2')] } });
    const { text } = captureScenario(
      {
        ...observed,
        shards: [
          ['host-a', 'a2'],
          ['host-a', 'host-b'],
        ],
      },
      [],
    );
    const { service } = readServiceFile(new Source(text, 'captured.yaml'));
    expect(measuredFindings('zone-lost', service, 'shop')).toMatchObject([
      { text: 'measured: 50% of the shards have all copies in one zone' },
    ]);
    expect(measuredFindings('machine-lost', service, 'shop')).toEqual([]);
  });

  test('of any cluster has a single point of failure exactly where the real one has', () => {
    const place = fc
      .tuple(fc.constantFrom('a', 'a', 'b', 'c'), fc.nat(2))
      .map(([zone, at]) => memberAt(zone, zone + at));
    const some = (maxLength: number) => fc.array(place, { minLength: 1, maxLength, size: 'max' });
    type Places = ReadonlyArray<{ zone: string; machine: string }>;
    const largest = (all: Places, level: 'zone' | 'machine'): number =>
      Math.max(...[...Map.groupBy(all, (own) => own[level]).values()].map(({ length }) => length));
    fc.assert(
      fc.property(some(20), some(7), some(6), (members, voters, proxies) => {
        const peers = voters.map((own) => ({ ...own, isVoter: true }));
        const { service } = capture({ tenants, status: { nodes: members, peers, proxies } });
        const found = singlePointsOf(service).join('\n');
        const isOneZone = largest(members, 'zone') === members.length;
        const level = isOneZone ? 'machine' : 'zone';
        assert.equal(found.includes('all nodes are in one zone'), isOneZone);
        assert.equal(
          /one node|all nodes are on one/.test(found),
          largest(members, 'machine') === members.length,
        );
        assert.equal(found.includes('depends on'), largest(proxies, level) === proxies.length);
        assert.equal(found.includes('meta peer'), 2 * largest(peers, level) >= peers.length);
      }),
      { numRuns: 150 },
    );
  });
});

describe('a manifest', () => {
  const apply = (tenants: object, example = LARGE) =>
    applyManifest(capture(example).source, manifestOf(tenants));

  test('that repeats the live settings changes nothing', () => {
    const settings = { ...LARGE.tenants['shop'].settings, replicas: 1 };
    const { service, warnings } = apply({ shop: settings });
    expect(service).toEqual(capture(LARGE).service);
    expect(warnings).toEqual([]);
  });

  test('has its quotas scaled, removes those that it omits, and adds enforced guardrails', () => {
    const guardrails = {
      'max-ttl': { value: '1h', mode: 'enforce' },
      'max-key-size': { value: '1kb', mode: 'warn' },
    };
    const { tenants } = apply({ shop: { 'max-qps': 50_000, ack: 'quorum', guardrails } }).service;
    expect(tenants['shop']).toMatchObject({ maxQps: 50, ack: 'quorum' });
    expect(tenants['shop'].maxMemory).toBeUndefined();
    expect(tenants['shop'].guardrails).toEqual({ 'max-ttl': '1h' });
  });

  test('keeps a memory quota above the data, and a namespace in proportion to it', () => {
    const example = { memoryBytes: 8 * GIB, tenants: { shop: { rate: 100, keys: 2000 } } };
    const shopWith = (quota: string, namespaces = {}) =>
      apply({ shop: { 'max-memory': quota, namespaces } }, example).service.tenants['shop'];
    expect(shopWith('4mb').maxMemory).toBe(4 * MIB);
    const { maxMemory = 0, namespaces } = shopWith('64mb', { jobs: { 'max-memory': '16mb' } });
    expect((namespaces['jobs'].maxMemory ?? 0) / maxMemory).toBeCloseTo(0.25);
  });

  test('is refused with a memory quota below the usage, and warns of one too small to scale', () => {
    expect(() => apply({ shop: { 'max-memory': '8gb' } })).toThrow(
      /\.yaml:\d+: sets the max-memory of shop to 8gb, but it uses about/,
    );
    const example = { ...LARGE, tenants: { ...LARGE.tenants, small: { rate: 50, keys: 100 } } };
    expect(apply({ small: { 'max-memory': '8mb' } }, example).warnings).toEqual([
      expect.stringMatching(/max-memory of small \(8mb\) is simulated \d+ times too large/),
    ]);
  });

  test('raises the replicas of all shards for one tenant, and lowers them with a warning', () => {
    const raised = apply({ shop: { replicas: 2 }, search: { replicas: 1 } });
    expect([raised.service.cluster.replicas, raised.warnings]).toEqual([2, []]);
    const lowered = apply({ shop: { replicas: 0 }, search: { replicas: 1 } });
    expect(lowered.service.cluster.replicas).toBe(0);
    expect(lowered.warnings).toEqual([expect.stringContaining('replicas of shop from 1 to 0')]);
  });

  test('is refused if it has none of the tenants, or makes the scenario invalid', () => {
    expect(apply({ shop: {}, blog: {} }).warnings).toEqual([expect.stringMatching(/: blog$/)]);
    expect(() => apply({ shpo: {} })).toThrow('declares shpo, but the scenario has only shop');
    expect(() => apply({ shop: { replicas: 8 } })).toThrow(/replicas.*with the manifest applied/);
  });

  test('is passed to scenario() as text, and never ignored', () => {
    const input = { manifest: 'cluster.yaml', traffic: { shop: {} } };
    expect(() => scenario(input)).toThrow('pass its text to scenario()');
    const manifest = 'version: 1\ntenants: { default: { replicas: 0 } }';
    expect(scenario(input, { manifest }).text).toContain('replicas: 0');
  });
});
