/** Replicas receive only the changed parts of a long string, and converge to the primary's data. */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../../../test/harness/effort.ts';
import { digestShards, shardsBySlot } from '../../../../node/replication/index.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const TAG = '{t}';
const KEYS = ['a', 'b', 'c'].map((name) => TAG + name);

const key = fc.constantFrom(...KEYS);
const number = (max: number) => fc.nat(max).map(String);
const text = fc
  .tuple(fc.constantFrom(0, 1, 7, 500, 1023, 1024, 9000), fc.constantFrom('x', 'y', 'z'))
  .map(([length, letter]) => letter.repeat(length));
const word = fc.constant;
const request = fc.oneof(
  fc.tuple(fc.constantFrom('SET', 'APPEND', 'APPEND'), key, text),
  fc.tuple(word('SETRANGE'), key, number(20_000), text),
  fc.tuple(word('SETBIT'), key, number(200_000), number(1)),
  fc
    .tuple(key, number(100_000), number(100_000))
    .map(([name, one, other]) =>
      `BITFIELD ${name} INCRBY u13 ${one} 5 SET i64 ${other} -7`.split(' '),
    ),
  fc.tuple(word('PEXPIRE'), key, fc.constantFrom('20', '200', '900000')),
  fc.tuple(word('GETEX'), key, word('PX'), fc.constantFrom('20', '900000')),
  fc.tuple(fc.constantFrom('PERSIST', 'DEL'), key),
  fc.tuple(word('RENAME'), key, key),
  fc.tuple(word('RPUSH'), key, text),
);
const batch = fc.record({
  requests: fc.array(request, { minLength: 1, maxLength: 8 }),
  isTransaction: fc.boolean(),
  thenMs: fc.constantFrom(1, 15, 190),
});

function heldOn(cluster: ScriptedCluster, role: 'primary' | 'replica') {
  const node = cluster.nodes.get(cluster.nodeOf(TAG, role)) ?? assert.fail();
  const { replication, tenants } = node.cluster ?? assert.fail();
  const held = replication.held(cluster.shardOf(TAG).id) ?? assert.fail();
  const spaces = {
    engine: node.engine,
    all: () => tenants.domains(),
    numbered: tenants.numbered.bind(tenants),
    numberOf: tenants.numberOf.bind(tenants),
  };
  return { held, digest: () => digestShards(spaces, shardsBySlot([held])) };
}

function expectSame(cluster: ScriptedCluster): void {
  const [primary, replica] = [heldOn(cluster, 'primary'), heldOn(cluster, 'replica')];
  cluster.until(
    () => replica.held.isWhole && replica.held.backlog.end === primary.held.backlog.end,
  );
  // Until short TTLs have passed on both.
  cluster.run(400);
  expect(replica.digest()).toEqual(primary.digest());
}

test.each([
  { delay: 'none', cutMs: 0, fillBytes: 0 },
  { delay: 'past the TTLs', cutMs: 300, fillBytes: 0 },
  { delay: 'past the backlog', cutMs: 300, fillBytes: 6_000_000 },
])('a replica has the same strings after any writes, with a delay $delay', (shape) => {
  const cluster = new ScriptedCluster();
  const [primary, replica] = [cluster.nodeOf(TAG), cluster.nodeOf(TAG, 'replica')];
  const client = cluster.connect(primary);
  const { held } = heldOn(cluster, 'replica');
  let wasSynced = false;
  const run = (ms: number): void => {
    for (let left = ms; left > 0; left--) {
      cluster.run(1);
      wasSynced ||= !held.isWhole || held.isLacking;
    }
  };
  fc.assert(
    fc.property(fc.array(batch, { minLength: 4, maxLength: 10 }), (batches) => {
      for (const [at, { requests, isTransaction, thenMs }] of batches.entries()) {
        const heal = at === 1 && shape.cutMs > 0 ? cluster.cutOff(replica, [primary]) : undefined;
        client.send(...(isTransaction ? [['MULTI'], ...requests, ['EXEC']] : requests));
        if (heal !== undefined) {
          for (let bytes = 0; bytes < shape.fillBytes; bytes += 200_000) {
            client.send(['SET', `${TAG}${bytes % 1_000_000}`, 'f'.repeat(200_000)]);
          }
          run(shape.cutMs);
          heal();
        }
        run(thenMs);
      }
      expectSame(cluster);
    }),
    { numRuns: (shape.fillBytes > 0 ? 4 : 15) * EFFORT, endOnFailure: true },
  );
  expect(wasSynced).toBe(shape.fillBytes > 0);
});

test.each([
  { featureVersion: 2, bytesMin: 1, bytesMax: 1000 },
  { featureVersion: 1, bytesMin: 600_000, bytesMax: Infinity },
])('at feature version $featureVersion, six small changes take $bytesMin bytes or more', (it) => {
  const cluster = new ScriptedCluster({ meta: { featureVersion: it.featureVersion } });
  const client = cluster.connect(cluster.nodeOf(TAG));
  const { backlog } = heldOn(cluster, 'primary').held;
  client.send(['SET', TAG, 'v'.repeat(100_000)]);
  cluster.run(100);
  const before = backlog.end;
  const changes = [
    ...[`APPEND ${TAG} more`, `SETRANGE ${TAG} 50000 other`, `SETBIT ${TAG} 0 1`],
    ...[`EXPIRE ${TAG} 1000`, `BITFIELD ${TAG} SET u8 8 1 SET u8 700000 1`],
    ...['MULTI', `SETBIT ${TAG} 16 1`, `SETBIT ${TAG} 790000 1`, `PERSIST ${TAG}`, 'EXEC'],
  ];
  client.send(...changes.map((change) => change.split(' ')));
  cluster.run(100);
  expect(backlog.end - before).toBeGreaterThanOrEqual(it.bytesMin);
  expect(backlog.end - before).toBeLessThan(it.bytesMax);
  expectSame(cluster);
});

test('a replica without room for a second copy follows writes that need none @all', () => {
  const cluster = new ScriptedCluster({ memoryBytes: 16 * 1024 ** 2 });
  const { engine } = cluster.nodes.get(cluster.nodeOf(TAG, 'replica')) ?? assert.fail();
  const ballast = new Uint8Array(7_000_000);
  const permanent = engine.addDomain(9999, 'noeviction');
  expect(engine.set(permanent, ballast, 0, 1, ballast, 0, ballast.length, 0)).not.toBe(0);
  const client = cluster.connect(cluster.nodeOf(TAG));
  const [first, second] = KEYS;
  const huge = 'h'.repeat(6_000_000);
  const ask = client.asker(300);
  const { held } = heldOn(cluster, 'replica');
  const requests = [
    ['HSET', first, 'small', '1', huge, '1'],
    ['HPEXPIRE', first, '900000', 'FIELDS', '1', huge],
    ['HPERSIST', first, 'FIELDS', '1', huge],
    ['HDEL', first, huge],
    ['SET', first, huge],
    ['SET', first, huge.padEnd(6_100_000)],
    ['APPEND', first, 'a'.repeat(200_000)],
    ['DEL', first],
    ['RPUSH', first, 'small', huge],
    ['RPOPLPUSH', first, first],
    ['LMOVE', first, second, 'LEFT', 'LEFT'],
  ];
  for (const each of requests) {
    expect(ask(...each).slice(0, 20), each[0]).toMatch(/^[+:*$]/);
    expect([each[0], held.isLacking]).toEqual([each[0], false]);
    expectSame(cluster);
  }
});
