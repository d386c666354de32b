import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isObject } from '../base/runtime/json.ts';
import { heartbeatAfter, HeartbeatSeries } from './heartbeat-changes.ts';
import { heartbeatCallSchema, type HeartbeatCall } from './wire.ts';

const SHARD = {
  ...{ epoch: 1, role: 'replica', isCaughtUp: true, offset: 0, lagBytes: 0, lagMs: 0, bytes: 0 },
  ...{ items: 0, opsPerSecond: 0, writesPerSecond: 0, copiedBytes: 0, copyTotalBytes: 0 },
  bytesAWrite: 0,
};
const USAGE = {
  ...{ tenant: 'app', bytes: 0, items: 0, opsPerSecond: 0, demandPerSecond: 0, connections: 0 },
  ...{ bandwidthPerSecond: 0, hits: 0, misses: 0, evicted: 0 },
};
const FIRST = heartbeatCallSchema.parse({
  ...{ id: 'a'.repeat(40), bootId: 'b', mapEpoch: 1, tenantsRevision: 1, configVersion: '' },
  ...{ tenants: [], usedBytes: 0, memoryBytes: 1 },
  shards: [0, 1, 2].map((shard) => ({ ...SHARD, shard })),
});

const small = fc.nat(3);
const orAbsent = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const oneOf = (fields: Record<string, fc.Arbitrary<unknown>>) =>
  fc.oneof(...Object.entries(fields).map(([name, values]) => values.map((it) => ({ [name]: it }))));

const ofNode = oneOf({
  ...{ mapEpoch: small, usedBytes: small, memoryBytes: small, evictableBytes: orAbsent(small) },
  tenants: small.map((hits) => (hits === 0 ? [] : [{ ...USAGE, hits }])),
  quotaShares: orAbsent(small.map((connections) => [{ tenant: 'app', connections }])),
  hasNoLease: orAbsent(fc.boolean()),
  absent: orAbsent(fc.constant(['c'])),
  shards: small.map((count) => FIRST.shards.slice(0, count)),
});
const ofShard = oneOf({
  ...Object.fromEntries(Object.keys(SHARD).map((name) => [name, small])),
  role: fc.constantFrom('primary', 'replica'),
  isCaughtUp: fc.boolean(),
  isLacking: orAbsent(fc.constant(true)),
  frozenBy: orAbsent(small),
});
const step = fc.record({
  node: fc.oneof(fc.constant({}), ofNode),
  shards: fc.array(fc.oneof(fc.constant({}), ofShard), { maxLength: 3 }),
  fate: fc.constantFrom(
    'arrives',
    'arrives',
    'arrives',
    'arrives',
    'is lost',
    'finds a new leader',
  ),
});

const overWire = (body: unknown): unknown => JSON.parse(JSON.stringify(body));

test.each([3, 1000])('with %i nodes, a leader gets the exact heartbeat or refuses it', (nodes) => {
  const forms = { short: 0, refused: 0 };
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), (steps) => {
    const series = new HeartbeatSeries();
    let made = FIRST;
    let known: HeartbeatCall | undefined;
    let isGap = false;
    for (const [at, { node, shards, fate }] of steps.entries()) {
      const changed = made.shards.map((shard, index) => ({ ...shard, ...shards.at(index) }));
      made = heartbeatCallSchema.parse(overWire({ ...made, shards: changed, ...node }));
      const { method, body } = series.next(made, nodes);
      if (fate === 'finds a new leader') known = undefined;
      isGap ||= fate !== 'arrives';
      if (fate === 'is lost') continue;
      const [given, before] = [overWire(body), structuredClone(known)];
      assert(isObject(given));
      const isFull = method === 'node.heartbeat';
      const heard = isFull
        ? heartbeatCallSchema.parse(given)
        : known && heartbeatAfter(known, given);
      assert.deepEqual(known, before);
      assert.deepEqual(heard, isGap && !isFull ? undefined : { ...made, number: at + 1 });
      if (heard === undefined) series.restart();
      else if (isFull) series.accepted();
      isGap &&= !isFull;
      if (!isFull) forms[heard === undefined ? 'refused' : 'short']++;
      known = heard ?? known;
    }
  });
  fc.assert(property, { numRuns: 50 });
  expect(Math.min(forms.short, forms.refused)).toBeGreaterThan(20);
});

test('in a large cluster, a late leader gets one full heartbeat, and another if it refuses', () => {
  const series = new HeartbeatSeries();
  const next = () => series.next(FIRST, 1000).method;
  expect([next(), next()]).toEqual(['node.heartbeat', 'node.heartbeat-changes']);
  series.failed({ code: 'ERR_CACHECTL_TIMEOUT' });
  expect(next()).toBe('node.heartbeat-changes');
  series.failed({ code: 'ERR_CACHECTL_VALUE' });
  expect([next(), next()]).toEqual(['node.heartbeat', 'node.heartbeat-changes']);
});

test('the short form is used only after a leader has accepted a full heartbeat', () => {
  const series = new HeartbeatSeries();
  const next = () => series.next(FIRST);
  expect([next().method, next().method]).toEqual(['node.heartbeat', 'node.heartbeat']);
  series.accepted();
  expect(next()).toEqual({ method: 'node.heartbeat-changes', body: { number: 3 } });
  series.restart();
  expect(next().method).toBe('node.heartbeat');
});

test.each([
  { number: '8' },
  { shards: [] },
  { shards: { lagMs: [1, 2] } },
  { shards: { lagMs: [1, 2, -1] } },
  { shards: { lagMs: [1, 2, 0.5] } },
  { shards: { lagMs: [1, 2, null] } },
  { shards: { epoch: [2, 2, 2] } },
  { load: { usedBytes: 'much' } },
  { load: null },
])('invalid changes are refused: %j', (changes) => {
  const previous = { ...FIRST, number: 7 };
  expect(heartbeatAfter(previous, { number: 8 })).toEqual({ ...FIRST, number: 8 });
  expect(heartbeatAfter(previous, { number: 8, ...changes })).toBeUndefined();
});
