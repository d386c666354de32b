import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runDrills } from '../drill/index.ts';
import { Source } from '../scenario-source.ts';
import { DRILL_NAMES } from '../service/drill-fields.ts';
import { readServiceFile } from '../service/index.ts';
import { scenario } from '../service/simulate.ts';
import { captureScenario } from './capture.ts';
import { applyManifest } from './manifest.ts';
import { fitSkew, hottestShare } from './skew.ts';
import { clusters, manifestOf, observationOf, type ClusterExample } from './test-support.ts';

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
        const results = await runDrills(capture(example), {
          names: DRILL_NAMES,
          seed: 1,
          simulate: async () => ({ tenants: [], violation: undefined }),
        });
        assert.deepEqual(
          results.filter(({ kind }) => kind === 'invalid'),
          [],
        );
      }),
      { numRuns: 60 },
    );
  },
);

test('a large cluster is scaled down with its ratios kept, and says by how much', () => {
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

test('a tenant that would have too few calls gets a scale of its own, with its quota', () => {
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

test('a cluster of an earlier release gives rates, and says that the rest is assumed', () => {
  const observed = observationOf({ tenants: { shop: { rate: 200, keys: 500 } } });
  const samples = observed.samples.map(({ usage }) => ({
    usage,
    workloads: [],
    isComplete: false,
  }));
  const { raw, warnings } = captureScenario({ ...observed, samples }, []);
  expect(raw).toMatchObject({ traffic: { shop: { rate: '200/s', keys: 500 } } });
  expect(warnings).toEqual([expect.stringContaining('Only the rate was measured for shop')]);
});

test('beyond the limit of tenants the busiest are taken, unless others are named', () => {
  const tenants = Object.fromEntries(
    Array.from({ length: 10 }, (_, at) => [`t${at}`, { rate: 100 - at }]),
  );
  expect(capture({ tenants }).warnings).toEqual([
    expect.stringContaining('The limit is 8 tenants, so these are left out: t8, t9'),
  ]);
  expect(Object.keys(capture({ tenants }, ['t9']).service.tenants)).toEqual(['t9']);
});

test.each([0.5, 0.8, 1, 1.3])('a skew of %d is found from how often keys repeat', (skew) => {
  const weights = Array.from({ length: 50_000 }, (_, at) => (at + 1) ** -skew);
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const repeatChance = weights.reduce((sum, weight) => sum + (weight / total) ** 2, 0);
  expect(fitSkew(weights.length, repeatChance)).toBe(skew);
  expect(hottestShare(weights.length, skew) * total).toBeCloseTo(1, 3);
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
