import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { Source } from '../scenario-source.ts';
import type { DrillName } from '../service/drill-fields.ts';
import { readServiceFile } from '../service/index.ts';
import { drillJunit, drillPage, rowsOf, runDrills, simulateImpact } from './index.ts';

const SLOW = { timeout: 300_000 };
const shop = { tenant: 'shop', client: 'plain', loads: true, rate: '60/s', keys: 100, reads: 0.5 };

async function drill(name: DrillName, fields: object) {
  const file = { version: 2, title: '<b>Shop</b>', tenants: { shop: {} }, traffic: { shop } };
  const read = readServiceFile(new Source(stringify({ ...file, ...fields }), 'shop.yaml'));
  // Simulations cannot overlap in one thread, and those of one failure follow each other.
  const [result] = await runDrills(read, { names: [name], seed: 1, simulate: simulateImpact });
  return { service: read.service, rows: rowsOf(read.service, result) };
}

test('with ack: replica, a lost zone fails writes, and a second replica helps', SLOW, async () => {
  const { service, rows } = await drill('zone-lost', {
    tenants: { shop: { ack: 'replica' } },
    // However rare its writes are.
    traffic: { shop: { ...shop, reads: '99.9%' } },
  });
  expect(rows).toMatchObject([{ result: 'failed', lostWrites: 0, remedy: 'replicas: 2' }]);
  expect(rows[0].downtimeMs).toBeGreaterThan(10_000);
  expect(rows[0].findings).toEqual([
    expect.stringMatching(/[6-9]\d% of writes fail for (over )?1\d/),
  ]);
  expect(drillJunit('shop.yaml', rows, 1)).toMatch(/failures="1"[^]*<failure .*replicas: 2/);
  const page = drillPage(service, rows, []);
  expect(page).toContain('Passes with replicas: 2');
  expect(page).not.toContain('<b>Shop');
});

test('a single proxy in a lost zone is named as the cause', SLOW, async () => {
  const { rows } = await drill('zone-lost', {
    cluster: { proxies: 1, shards: 3 },
    traffic: { shop: { ...shop, via: 'proxies', rate: '20/s', keys: 20 } },
  });
  expect(rows).toMatchObject([{ isStillDown: true, remedy: 'a second proxy in another zone' }]);
});

test('a single proxy and a single meta peer are named together', SLOW, async () => {
  const { rows } = await drill('zone-lost', {
    cluster: { proxies: 1, peers: 1, shards: 3 },
    traffic: { shop: { ...shop, via: 'proxies', rate: '20/s', keys: 20 } },
  });
  expect(rows).toMatchObject([{ remedy: 'a second proxy in another zone and 3 meta peers' }]);
});

test('rejections name a rate quota that the traffic exceeds by itself', SLOW, async () => {
  const { rows } = await drill('cold-start', { tenants: { shop: { maxQps: 20 } } });
  expect(rows[0].findings).toEqual([expect.stringContaining('exceeds max-qps even without')]);
});

test('a hot key is read at its real rate, and fill leases end the stampede', SLOW, async () => {
  const { rows } = await drill('hot-key-expires', {
    traffic: { shop: { ...shop, pick: 'zipf' } },
    captured: { scale: { calls: 300 } },
  });
  expect(rows).toMatchObject([{ result: 'failed', remedy: expect.stringContaining('leases') }]);
  // 30 reads a second, times 300, of which the first of 100 keys has 19%, during a load of 20 ms.
  expect(rows[0].originPeakPerSecond).toBe(1 + 35);
});

test('a cold start sends the reads to the origin, reported at real scale', SLOW, async () => {
  const { rows } = await drill('cold-start', {
    traffic: { shop: { ...shop, reads: 1, keys: 5000 } },
    captured: { scale: { calls: 100 } },
    drill: { originLoad: '1000/s' },
  });
  expect(rows).toMatchObject([{ result: 'failed', remedy: null, failedCalls: 0 }]);
  expect(rows[0].remediesWithoutEffect).toEqual([expect.stringContaining('leases')]);
  expect((rows[0].originPeakPerSecond ?? 0) / 6000).toBeCloseTo(1, 0);
});

test('a tenant without a quota floods, and only its neighbors are judged', SLOW, async () => {
  const { rows } = await drill('tenant-floods', {
    cluster: { memory: '2mb' },
    tenants: { shop: { maxMemory: '1mb' }, crawler: { maxQps: 100 } },
    traffic: { shop, crawler: { ...shop, tenant: 'crawler' } },
  });
  expect(rows).toMatchObject([
    { tenant: 'shop', result: 'passed', failedCalls: 0, isFlooding: false },
    { tenant: 'crawler', result: 'passed', isFlooding: true },
  ]);
  expect(rows[1].failedCalls).toBeGreaterThan(0);
});

test('a flood that evicts a neighbor fails, and a memory quota helps', SLOW, async () => {
  const pages = { ...shop, reads: 1, keys: 500, size: '4kb' };
  const { rows } = await drill('tenant-floods', {
    cluster: { nodes: 1, peers: 1, replicas: 0, memory: '4mb' },
    tenants: { shop: { maxMemory: '3mb' }, crawler: { maxMemory: '64mb' } },
    traffic: { shop: pages, crawler: { ...shop, tenant: 'crawler', rate: '10/s' } },
  });
  expect(rows[0]).toMatchObject({
    findings: [expect.stringMatching(/hit rate down \d+ points as crawler floods/)],
    remedy: expect.stringContaining('max-memory for crawler'),
  });
});

test('a failure that does not apply is skipped, and one past a limit fails', async () => {
  const { rows: skipped } = await drill('zone-lost', { cluster: { zones: ['a'] } });
  expect(skipped).toMatchObject([{ result: 'skipped', findings: ['the cluster has one zone'] }]);
  expect(drillJunit('shop.yaml', skipped, 1)).toContain('<skipped message="the cluster has one');
  const { rows } = await drill('node-dies', {
    lasts: '1s',
    traffic: { shop: { ...shop, rate: '100000/s' } },
  });
  expect(rows).toMatchObject([{ result: 'failed', findings: [expect.stringContaining('limit')] }]);
});
