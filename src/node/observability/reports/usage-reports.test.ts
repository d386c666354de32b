import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { shardBySlot } from '../../../model/index.ts';
import { Engine, type Domain } from '../../../engine/index.ts';
import { RecentRate } from '../../stats/recent-rate.ts';
import { ShardSizes } from '../../cluster/shard-sizes.ts';
import { idOf, mapOf, namespaceOf, tenantOf, tenantsPush } from '../../cluster/test-support.ts';
import { Tenants } from '../../tenants/tenants.ts';
import { UsageReports } from './usage-reports.ts';

const BEAT_US = 250_000;
const OWN = Buffer.from('a');
const OF_ANOTHER = Buffer.from('b');
const keysOf = ({ items }: Domain): number => items;
const NO_CPU = { isPending: () => false };

test('a recent rate reflects only about the last second', () => {
  const rates = fc.integer({ min: 0, max: 100_000 });
  fc.assert(
    fc.property(rates, rates, fc.integer({ min: 0, max: 9 }), (before, after, beats) => {
      const rate = new RecentRate();
      rate.restart(0, 0);
      let count = 0;
      let nowUs = 0;
      for (let beat = 0; beat < beats + 5; beat++) {
        nowUs += BEAT_US;
        count += (beat < beats ? before : after) / 4;
        rate.sample(count, nowUs);
      }
      expect(rate.perSecond).toBe(after);
    }),
  );
});

describe('usage reports', () => {
  function tenantsOf(count: number): { tenants: Tenants; engine: Engine } {
    const random = { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) };
    const engine = new Engine({ memoryBytes: 16 * 1024 ** 2, random });
    const tenants = new Tenants(engine, engine.addDomain(0, 'lru'));
    const all = Array.from({ length: count }, (_, index) => tenantOf(`t${index}`, index + 1));
    const namespaces = all.map(({ name, number }) => namespaceOf(name, 'default', number));
    tenants.apply(tenantsPush(2, all, namespaces), 0);
    return { tenants, engine };
  }

  test("do not count replica data toward a tenant's memory quota", () => {
    const random = { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) };
    const isOwn = (_: Domain, octets: Uint8Array, start: number) => octets[start] === OWN[0];
    const sizes = new ShardSizes({ after: () => expect.unreachable() });
    const engine = new Engine({ memoryBytes: 16 * 1024 ** 2, random, isOwn, records: sizes });
    sizes.watch(engine.arena);
    const map = mapOf(1, [idOf('b'), idOf('a')]);
    sizes.divide(shardBySlot(map), 2);
    sizes.lead(map, idOf('a'));
    const domain = engine.addDomain(0, 'lru');
    const reports = new UsageReports(
      new Tenants(engine, domain),
      (of) => sizes.itemsLed(of),
      NO_CPU,
    );
    const set = (key: Uint8Array) => engine.set(domain, key, 0, 1, new Uint8Array(500), 0, 500, 0);
    set(OWN);
    const before = reports.next(0).tenants;
    engine.isApplying = true;
    set(OF_ANOTHER);
    const after = reports.next(0).tenants;
    expect(after.map(({ items }) => items)).toEqual([2]);
    expect(after.map(({ keys }) => keys)).toEqual([1]);
    expect(after.map(({ bytes }) => bytes)).toEqual(before.map(({ bytes }) => bytes));
  });

  test('include an active tenant in each heartbeat, and once more when it goes idle', () => {
    const { tenants } = tenantsOf(20);
    const reports = new UsageReports(tenants, keysOf, NO_CPU);
    const busy = tenants.find('t3', 'default')?.tenant;
    if (busy === undefined) throw new Error('the tenant was pushed');
    const reported: number[] = [];
    for (let beat = 1; beat <= 20; beat++) {
      const nowUs = beat * BEAT_US;
      if (beat <= 8) {
        tenants.wake(busy, nowUs - BEAT_US);
        busy.operations += 25;
        busy.refused += 75;
      }
      const own = reports.next(nowUs).tenants.filter(({ tenant }) => tenant === 't3');
      expect(own.length).toBeLessThanOrEqual(1);
      for (const { opsPerSecond, demandPerSecond } of own) {
        reported.push(opsPerSecond);
        expect(demandPerSecond).toBe(opsPerSecond * 4);
      }
    }
    expect(reported.slice(0, 8)).toContain(100);
    expect(reported.slice(3, 8)).toEqual([100, 100, 100, 100, 100]);
    expect(reported.at(-1)).toBe(0);
    expect(reported.filter((rate) => rate === 0)).toHaveLength(1);
  });

  test('list a tenant with data only once as it goes idle', () => {
    const { tenants, engine } = tenantsOf(3);
    const reports = new UsageReports(tenants, keysOf, NO_CPU);
    const shop = tenants.find('t1', 'default');
    const domain = shop && tenants.databaseOf(shop, 0);
    if (shop === undefined || domain === undefined) throw new Error('the tenant was pushed');
    engine.set(domain, OWN, 0, 1, OWN, 0, 1, 0);
    tenants.wake(shop.tenant, 0);
    for (let beat = 1; beat < 12; beat++) {
      const reported = reports.next(beat * BEAT_US).tenants.map(({ tenant }) => tenant);
      expect(reported).toEqual(['t1']);
    }
  });

  test('rotate through idle tenants with data, and skip empty ones', () => {
    const { tenants, engine } = tenantsOf(1000);
    const reports = new UsageReports(tenants, keysOf, NO_CPU);
    const holders = ['t0', 't500', 't999'];
    for (const name of holders) {
      const namespace = tenants.find(name, 'default');
      const domain = namespace === undefined ? undefined : tenants.databaseOf(namespace, 0);
      if (domain === undefined) throw new Error('the tenant was pushed');
      engine.set(domain, Buffer.from('k'), 0, 1, Buffer.from('v'), 0, 1, 0);
    }
    const reported = new Set<string>();
    for (let beat = 1; beat <= 6; beat++) {
      for (const { tenant, items } of reports.next(beat * BEAT_US).tenants) {
        reported.add(tenant);
        expect(items).toBe(1);
      }
    }
    expect([...reported].toSorted()).toEqual(holders);
  });

  test('include the current quota shares, so that a new leader can start from them', () => {
    const { tenants } = tenantsOf(3);
    const reports = new UsageReports(tenants, keysOf, NO_CPU);
    const busy = tenants.find('t1', 'default')?.tenant;
    if (busy === undefined) throw new Error('the tenant was pushed');
    const share = { tenant: 't1', opsPerSecond: 70 };
    tenants.applyQuotas({ ttlMs: 1000, shares: [share] }, BEAT_US);
    tenants.wake(busy, BEAT_US);
    expect(reports.next(2 * BEAT_US).quotaShares).toEqual([share]);
  });
});
