import { expect, test } from 'vitest';
import { compile } from './compile.ts';
import { measure, type MeasureName, type Statistic } from './measures.ts';
import { recordRun } from './record.ts';
import { serviceFileSchema } from './schema.ts';
import { scenario, type ScenarioInput } from './simulate.ts';

/** Runs are slow on a busy machine; they are bounded by events, not by time. */
const LONG = { timeout: 300_000 };

async function run(input: ScenarioInput) {
  scenario(input);
  const raw = { version: 2, title: 'A test', ...input };
  const service = serviceFileSchema.parse(raw);
  const { result, recorder } = await recordRun(compile({ service, raw }, 1));
  expect(result.failure).toBeUndefined();
  const of = (name: MeasureName, who: string, fromMs = 0, statistic?: Statistic) =>
    measure(recorder, name, { fromUs: fromMs * 1000, toUs: service.lasts * 1000, who }, statistic);
  return { of, recorder };
}

const plain = { client: 'plain', processes: 1, keys: 20 } as const;
const small = { peers: 1, nodes: 2, shards: 2 } as const;

test('any valid tenant name works, and quotas apply, also through a proxy', LONG, async () => {
  const long = `9_${'a'.repeat(61)}`;
  const { of } = await run({
    lasts: '2s',
    cluster: { ...small, proxies: 1, zones: ['eu_west-1a'] },
    tenants: {
      default: { guardrails: { 'max-value-size': '1kb' } },
      'watch-default': { maxBandwidth: '20kb' },
      [long]: { namespaces: { '2nd': { oneShard: true } } },
    },
    traffic: {
      large: { ...plain, reads: '0%', size: '2kb', warm: false },
      wide: {
        ...plain,
        tenant: 'watch-default',
        via: 'proxies',
        reads: '0%',
        size: '2kb',
        warm: false,
      },
      fine: { ...plain, tenant: long, namespace: '2nd', reads: '50%', size: '2kb' },
    },
    expect: { all: [`failedCalls of ${long} == 0`] },
  });
  expect(of('refusedRate', 'default')).toBe(1);
  expect(of('writeFailureRate', 'wide')).toBeGreaterThan(0.5);
  expect(of('writeFailureRate', 'wide')).toBeLessThan(1);
  expect(of('hitRate', 'fine')).toBe(1);
});

test('clients have the latency of their zone, and die and restart with it', LONG, async () => {
  const { of, recorder } = await run({
    lasts: '2s',
    cluster: { peers: 1, nodes: 1, replicas: 0, zones: ['a', 'b'], zoneLatency: '5ms' },
    traffic: { near: { ...plain, zones: ['a'] }, far: { ...plain, zones: ['b'] } },
    timeline: [{ at: '500ms', do: 'crash', who: 'zone:b', restart: '1s' }],
  });
  expect(of('latencyMs', 'near')).toBeLessThan(2);
  expect(of('latencyMs', 'far', 0, 'min')).toBeGreaterThan(10);
  const times = recorder.calls.filter(({ group }) => group === 'far').map(({ atUs }) => atUs);
  expect(times.filter((atUs) => atUs > 500_000 && atUs < 1_500_000)).toEqual([]);
  expect(of('callsPerSecond', 'far', 1600)).toBeGreaterThan(80);
  expect(of('failedCalls', 'far')).toBe(0);
});

test('a cache-aside client loads from the origin on a miss or a failed read', LONG, async () => {
  const { of, recorder } = await run({
    lasts: '2s',
    cluster: { ...small, proxies: 1 },
    origin: { latency: '1ms' },
    traffic: {
      cold: { ...plain, loads: true, warm: false, ttl: 0, keys: 10 },
      cut: { ...plain, loads: true, via: 'proxies' },
      skewed: { ...plain, loads: true, via: 'proxies', skew: 2 },
    },
    timeline: [{ at: '0s', do: 'crash', who: 'x1' }],
  });
  expect(of('originLoads', 'cold')).toBe(10);
  expect(of('originLoadsPerSecond', 'cold')).toBe(10);
  expect(of('originLoadsPerSecond', 'cold', 0, 'min')).toBe(0);
  expect(of('hitRate', 'cold', 1000)).toBe(1);
  expect(of('failureRate', 'cut')).toBe(1);
  expect(of('originLoads', 'cut')).toBe(of('failedCalls', 'cut'));
  // With an exponent of 2, the first of 20 keys has 63% of the calls; with 1, it has 28%.
  const keys = recorder.loads.filter(({ group }) => group === 'skewed').map(({ key }) => key);
  expect(keys.filter((key) => key === 'skewed:0').length / keys.length).toBeGreaterThan(0.5);
});

test('values that the SDK loads have the size of their group', LONG, async () => {
  const { recorder } = await run({
    lasts: '1s',
    cluster: { peers: 1, nodes: 1, replicas: 0 },
    traffic: { shop: { processes: 1, keys: 100, size: '20kb', rate: '10/s' } },
  });
  expect(recorder.samples[0].members.get('n1')?.usedBytes).toBeGreaterThan(100 * 20 * 1024);
});

test('a session counts as lost once, and not if it has expired', LONG, async () => {
  const sessions = { ...plain, data: 'sessions', keys: 10, rate: '200/s' } as const;
  const { of } = await run({
    lasts: '2s',
    cluster: small,
    traffic: {
      read: sessions,
      written: { ...sessions, reads: '0%' },
      brief: { ...sessions, ttl: '100ms' },
      strings: plain,
    },
    timeline: ['read', 'written'].map((traffic) => ({ at: '500ms', do: 'expire', traffic })),
  });
  expect(of('sessionsLost', 'read')).toBe(10);
  expect(of('sessionsLost', 'written')).toBeGreaterThanOrEqual(9);
  expect(of('sessionsLost', 'brief')).toBe(0);
  expect(of('hitRate', 'brief')).toBeLessThan(0.9);
  expect(of('sessionsLost', 'strings')).toBeUndefined();
});

test('a worker crash loses or repeats jobs, and a backlog does neither', LONG, async () => {
  // Workers are always busy, so each dies with one job.
  const busy = { rate: '100/s', workers: 2, work: '300ms' };
  const { of } = await run({
    lasts: '3s',
    cluster: small,
    queues: {
      popped: { ...busy, take: 'pop' },
      moved: { ...busy, redeliver: '500ms' },
      slow: busy,
    },
    timeline: [
      { at: '500ms', do: 'crash', who: ['workers:popped', 'workers:moved'], restart: '100ms' },
    ],
  });
  const outcome = (queue: string) => [of('jobsLost', queue), of('jobsRunTwice', queue)];
  expect(outcome('popped')).toEqual([2, 0]);
  expect(outcome('moved')).toEqual([0, 2]);
  expect(outcome('slow')).toEqual([0, 0]);
  expect(of('jobWaitMs', 'slow')).toBeGreaterThan(2000);
  expect(of('unavailableMs', 'slow')).toBeLessThan(10);
});
