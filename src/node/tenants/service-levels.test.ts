import { describe, expect, test } from 'vitest';
import { asEpoch, asShardId, LATENCY_BOUNDS_MS, TIMING } from '../../model/index.ts';
import { Engine } from '../../engine/index.ts';
import { FIRST_EPOCH, NodeWorld } from '../../../test/harness/simulated/node.ts';
import { ServiceLevels } from './service-levels.ts';
import { Tenants } from './tenants.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../cluster/test-support.ts';

const FIRST = { shard: asShardId(0), epoch: asEpoch(FIRST_EPOCH) };
const total = (counts: readonly number[]) => counts.reduce((sum, count) => sum + count, 0);

test('a node reports SLO counters every second, starting when the leader requests them', () => {
  const world = new NodeWorld();
  const { leader } = world;
  const countsOf = (since: number) => {
    const [level] = leader.serviceLevels.at(-1) ?? [];
    expect(level).toMatchObject({ tenant: 'default', since });
    return level.counts;
  };
  world.request('SET', 'a', '1');
  world.run(5000);
  expect(leader.serviceLevels).toEqual([]);

  leader.push('objectives', { tenants: [{ tenant: 'default', since: 7 }] });
  world.run(10);
  for (const key of ['a', 'b', 'b']) world.request('GET', key);
  // Client errors, which do not count as failures.
  world.request('INCR', 'a', 'b');
  world.request('NOSUCH', 'a', 'b');
  world.run(1100);
  expect(countsOf(7)).toMatchObject({ operations: 3, failed: 0, unserved: 0, hits: 1, misses: 2 });
  world.run(3000);
  expect(leader.serviceLevels.length).toBeGreaterThan(3);
  expect(countsOf(7).operations).toBe(3);

  // New objectives reset the counters, and without objectives reporting stops.
  leader.push('objectives', { tenants: [{ tenant: 'default', since: 8 }] });
  world.run(1100);
  expect(countsOf(8).operations).toBe(0);
  leader.push('objectives', { tenants: [] });
  world.run(10);
  const { length } = leader.serviceLevels;
  world.run(3000);
  expect(leader.serviceLevels).toHaveLength(length);
});

test('deleting a namespace does not change the counters', () => {
  const random = { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) };
  const engine = new Engine({ memoryBytes: 16 * 1024 ** 2, random });
  const tenants = new Tenants(engine, engine.addDomain(0, 'lru'));
  const spaces = ['old', 'new'].map((name, index) => namespaceOf('shop', name, index + 1));
  tenants.apply(tenantsPush(2, [tenantOf('shop', 1)], spaces), 0);
  const levels = new ServiceLevels(tenants);
  levels.ask({ tenants: [{ tenant: 'shop', since: 7 }] });
  const read = (name: string, hits: number): void => {
    const namespace = tenants.find('shop', name);
    const domain = namespace && tenants.databaseOf(namespace, 0);
    if (domain === undefined) throw new Error(`there is no ${name}`);
    domain.hits += hits;
  };
  const hitsAt = (second: number) => levels.due(second * 1_000_000)?.[0].counts.hits;
  read('old', 1000);
  read('new', 10);
  expect(hitsAt(1)).toBe(1010);
  tenants.apply(tenantsPush(3, [tenantOf('shop', 1)], spaces.slice(1)), 0);
  expect(hitsAt(2)).toBe(1010);
  read('new', 5);
  expect(hitsAt(3)).toBe(1015);
});

/** The fraction of `GET` and `SET` requests above 5 ms in the node's next report. */
function slowShare(world: NodeWorld): number {
  world.run(1100);
  const { latencies } = world.leader.serviceLevels.at(-1)?.[0].counts ?? { latencies: [] };
  return total(latencies.slice(LATENCY_BOUNDS_MS.indexOf(5) + 1)) / total(latencies);
}

describe('request latency lasts until the reply is sent', () => {
  const world = new NodeWorld({ isReplicated: true, ack: 'replica' });
  const { leader } = world;
  world.follow([0], FIRST_EPOCH);
  const restartCounting = (since: number) => {
    leader.push('objectives', { tenants: [{ tenant: 'default', since }] });
    world.run(10);
  };

  test('so it includes event loop delay, even if execution takes no time', () => {
    restartCounting(1);
    const getOften = () => {
      for (let request = 0; request < 32; request++) {
        world.request('GET', 'a');
        world.run(20);
      }
    };
    getOften();
    expect(slowShare(world)).toBe(0);
    restartCounting(2);
    world.node.callbackUs = 6000;
    getOften();
    world.node.callbackUs = 0;
    expect(slowShare(world)).toBe(1);
  });

  test("so it includes an earlier pipelined write's wait for a replica", () => {
    restartCounting(3);
    for (let round = 0; round < 16; round++) {
      world.send(['SET', 'a', '1'], ...Array.from({ length: 15 }, () => ['GET', 'a']));
      world.run(50);
      world.ack(world.sent('DATA', 0)[round]);
      world.run(1);
    }
    expect(slowShare(world)).toBe(1);
  });
});

test('a request blocked on a frozen shard counts as slow, whether or not it is served', () => {
  const world = new NodeWorld();
  const { leader } = world;
  leader.push('objectives', { tenants: [{ tenant: 'default', since: 7 }] });
  const heldFor = (milliseconds: number, id: number) => {
    leader.push('freeze', { id, ...FIRST });
    world.run(10);
    world.request('GET', 'a');
    world.run(milliseconds);
    leader.push('thaw', { id: id + 1, ...FIRST });
    world.run(10);
  };
  for (let round = 0; round < 16; round++) heldFor(700, 10 + 2 * round);
  expect(slowShare(world)).toBe(1);
  const [served] = leader.serviceLevels.at(-1) ?? [];
  expect(served.counts).toMatchObject({ operations: 16, unserved: 0 });

  // Longer than a blocked request waits.
  for (let round = 0; round < 16; round++) heldFor(2 * TIMING.failoverMs + 100, 50 + 2 * round);
  expect(slowShare(world)).toBe(1);
  const [refused] = leader.serviceLevels.at(-1) ?? [];
  expect(refused.counts).toMatchObject({ operations: 16, unserved: 16 });
  expect(total(refused.counts.latencies)).toBeGreaterThan(total(served.counts.latencies));
});
