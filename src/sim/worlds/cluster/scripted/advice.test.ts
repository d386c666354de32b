/** Memory advice is followed, and the promised change of the hit rate is compared with the real one. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { hitRateAt } from '../../../../model/index.ts';
import { Stream } from '../../../kernel/keyed-random.ts';
import { EFFORT, sampled } from '../../../../../test/harness/effort.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';

const MIB = 1024 ** 2;
const VALUE = 'v'.repeat(4000);

const adviceSchema = z.object({
  advice: z.array(
    z.object({
      kind: z.string(),
      bytes: z.number(),
      policy: z.string().optional(),
      points: z.number(),
    }),
  ),
  unknown: z.array(z.string()).optional(),
});
const curveSchema = z.object({
  curve: z.object({
    capacityBytes: z.number(),
    points: z.array(z.object({ memoryBytes: z.number(), hitRate: z.number() })),
  }),
});

interface Workload {
  readonly quotaBytes: number;
  readonly keys: number;
  /** 1 is uniform. */
  readonly skew: number;
  readonly readsPerSecond: number;
}

/** A tenant on three nodes, whose application stores each key that it misses. */
function tenantWith(
  seed: number,
  { quotaBytes, keys, skew, readsPerSecond }: Workload,
  metaPeers: readonly string[] = ['m1'],
) {
  const cluster = new ScriptedCluster({ seed, metaPeers, memoryBytes: 64 * MIB });
  const call = (operation: string, input: object = {}): unknown => {
    const outcome = cluster.call(operation, input);
    return outcome?.ok === true ? outcome.body : assert.fail(JSON.stringify(outcome));
  };
  const update = (changes: object) => call('tenant.update', { name: 'default', ...changes });
  update({ maxMemoryBytes: quotaBytes, policy: 'lru' });
  const client = cluster.connect('x1');
  const draws = new Stream(seed, 'advice: reads').sequence(0);
  const drawKey = (): string => `k${Math.floor(keys * (draws.below(1e6) / 1e6) ** skew)}`;
  /** Returns the hit rate in percent. */
  const run = (seconds: number): number => {
    let misses = 0;
    for (let second = 0; second < seconds; second++) {
      const names = Array.from({ length: readsPerSecond }, drawKey);
      client.replies.length = 0;
      for (const name of names) client.send(['STRLEN', name]);
      cluster.run(500);
      const missed = names.filter((_, index) => client.replies[index] !== `${VALUE.length}`);
      for (const name of missed) client.send(['SET', name, VALUE]);
      cluster.run(500);
      misses += missed.length;
    }
    return 100 * (1 - misses / (seconds * readsPerSecond));
  };
  const nowPercent = (): number => {
    const { curve } = curveSchema.parse(call('tenant.curve', { name: 'default' }));
    return 100 * hitRateAt(curve, curve.capacityBytes);
  };
  const advice = () => adviceSchema.parse(call('tenant.advice'));
  return { cluster, run, update, nowPercent, advice };
}

/** By the size of the data in quotas, and the advice that it must get. */
const SHAPES = [
  { load: 3, kind: 'grow' },
  { load: 0.2, kind: 'give-back' },
  { load: 1.6, kind: 'grow' },
  { load: 0.7, kind: undefined },
];
const CASES = Array.from({ length: EFFORT }, (_, round) =>
  sampled(SHAPES, 4).map((shape, index) => ({ ...shape, seed: 100 * round + index })),
).flat();

test.each(CASES)('advice holds for data of $load quotas ($seed)', ({ load, kind, seed }) => {
  const draws = new Stream(seed, 'advice').sequence(0);
  const quotaBytes = draws.between(2, 3) * MIB;
  const keys = Math.round((load * quotaBytes) / VALUE.length);
  const tenant = tenantWith(seed, {
    quotaBytes,
    keys,
    skew: draws.between(2, 4),
    readsPerSecond: 100,
  });
  // Its rare keys must have been read since the nodes began to sample all, after a minute.
  tenant.run(180);
  const before = tenant.run(60);
  expect(Math.abs(tenant.nowPercent() - before)).toBeLessThan(2);
  const { advice, unknown } = tenant.advice();
  expect([advice.find((one) => one.kind !== 'policy')?.kind, unknown]).toEqual([kind, undefined]);
  for (const { kind: own, bytes, policy = 'lru', points } of advice) {
    tenant.update({ maxMemoryBytes: quotaBytes + (own === 'grow' ? bytes : -bytes), policy });
    tenant.run(60);
    const real = tenant.run(60) - before;
    // Each measurement is of 6,000 reads, and so is off by up to 1.5 points itself.
    expect(Math.abs(real - points), `${own}: ${points} promised, ${real} real`).toBeLessThan(3);
  }
});

test('a tenant whose data still grow is told that there is no advice yet', () => {
  const tenant = tenantWith(1, { quotaBytes: 16 * MIB, keys: 1500, skew: 3, readsPerSecond: 20 });
  tenant.run(80);
  expect(tenant.advice()).toEqual({ advice: [], unknown: ['default'] });
});

test('a new leader gives the same advice, or says that it has none yet', () => {
  const workload = { quotaBytes: 16 * MIB, keys: 30, skew: 1, readsPerSecond: 20 };
  const tenant = tenantWith(1, workload, META_PEERS);
  tenant.run(80);
  const before = tenant.advice();
  expect(before.advice).toMatchObject([{ kind: 'give-back' }]);
  tenant.cluster.leader.kill();
  tenant.run(2);
  const answers = Array.from({ length: 18 }, () => {
    tenant.run(1);
    return JSON.stringify(tenant.advice());
  });
  const expected = [{ advice: [], unknown: ['default'] }, before];
  expect([...new Set(answers)]).toEqual(expected.map((it) => JSON.stringify(it)));
});
