import { expect, test, vi } from 'vitest';
import type { Tenant } from '../../model/index.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { tenantOf } from '../cluster/test-support.ts';

const QUOTA = 2000;
const BANDWIDTH = 2 ** 20;
const VALUE_BYTES = 2 ** 14;

/** A node whose clients belong to a tenant with these quotas, split between two nodes. */
function limited(quotas: Partial<Tenant> = { maxQps: 2 * QUOTA }): NodeWorld {
  const world = new NodeWorld();
  const tenant = tenantOf('default', 0, quotas);
  world.pushTenants(2, [tenant]);
  // For a while after it gains shards, a node allows the whole quota.
  world.run(4000);
  return world;
}

/** How many matching replies the client has received. */
const count = ({ received }: NodeWorld, reply: RegExp): number =>
  received.join('').match(reply)?.length ?? 0;

/** The period over which bursts are paid back. */
const SECONDS = 5;

test('a flood gets its full quota, and rejections are limited to the same rate', () => {
  const world = limited();
  for (let request = 0; request < 2.2 * QUOTA * SECONDS; request++) world.request('GET', 'key');
  world.run(1000 * SECONDS);
  const refused = count(world, /-QUOTA ops retry-after-ms=\d+\r\n/g);
  const executed = count(world, /\$-1\r\n/g);
  expect(refused).toBeLessThanOrEqual(QUOTA * SECONDS * 1.06);
  expect(executed).toBeGreaterThanOrEqual(QUOTA * SECONDS * 0.95);
  expect(executed).toBeLessThanOrEqual(QUOTA * SECONDS * 1.06);
});

test('a flood of large values gets its full bandwidth quota, despite rejections', () => {
  const world = limited({ maxBandwidthBytes: 2 * BANDWIDTH });
  const value = 'v'.repeat(VALUE_BYTES);
  const due = (BANDWIDTH * SECONDS) / VALUE_BYTES;
  for (let request = 0; request < 10 * due; request++) world.request('SET', 'key', value);
  world.run(1000 * SECONDS);
  expect(count(world, /-QUOTA bandwidth/g)).toBeGreaterThan(0);
  const executed = count(world, /\+OK\r\n/g);
  expect(executed).toBeGreaterThanOrEqual(due * 0.95);
  expect(executed).toBeLessThanOrEqual(due * 1.06);
});

test('every throttled request eventually gets a reply', () => {
  const world = limited();
  for (let request = 0; request < 2000; request++) world.request('GET', 'key');
  world.request('ECHO', 'last');
  world.run(3000);
  expect(count(world, /\r\n/g)).toBe(2002);
  expect(world.received.join('').endsWith('$4\r\nlast\r\n')).toBe(true);
});

test('a pipeline over the quota is not paused after each rejection', () => {
  const world = limited();
  using pauses = vi.spyOn(world.cacheNode.blocked, 'add');
  world.send(...Array.from({ length: 2 * QUOTA }, () => ['GET', 'key']));
  world.run(3000);
  expect(pauses.mock.calls.length).toBeGreaterThan(0);
  expect(pauses.mock.calls.length).toBeLessThan(count(world, /-QUOTA/g) / 10);
});

test('a burst is allowed for a tenant that is otherwise far below its quota', () => {
  const world = limited();
  for (let burst = 0; burst < 5; burst++) {
    for (let request = 0; request < QUOTA / 2; request++) world.request('GET', 'key');
    world.run(1500);
  }
  expect(count(world, /\$-1\r\n/g)).toBe((5 * QUOTA) / 2);
});

/** Sends batches of `size` commands at this fraction of the quota. Returns the batch count. */
function sendBatches(world: NodeWorld, size: number, load: number, isTransaction: boolean): number {
  const everyMs = Math.round((1000 * size) / (QUOTA * load));
  const batches = Math.floor((2000 * SECONDS) / everyMs);
  for (let batch = 0; batch < batches; batch++) {
    if (isTransaction) world.request('MULTI');
    for (let request = 0; request < size; request++) world.request('GET', 'key');
    if (isTransaction) world.request('EXEC');
    world.run(everyMs);
  }
  return batches;
}

/** The largest burst that passes at the full rate. */
const BURST = QUOTA / 5;

test('steady batches pass just below the quota @all', () => {
  for (const isTransaction of [false, true]) {
    const world = limited();
    const batches = sendBatches(world, BURST, 0.95, isTransaction);
    expect(count(world, /\$-1\r\n/g)).toBe(batches * BURST);
  }
});

test('transactions above the quota get most of it, and no more @all', () => {
  const world = limited();
  sendBatches(world, BURST, 1.3, true);
  const executed = count(world, /\$-1\r\n/g) / (QUOTA * 2 * SECONDS);
  expect(executed).toBeGreaterThanOrEqual(0.75);
  expect(executed).toBeLessThanOrEqual(1.05);
});

test.each([
  ['operations', { maxQps: 2 * QUOTA }, 3 * QUOTA, 'v'],
  ['bandwidth', { maxBandwidthBytes: 2 * BANDWIDTH }, 192, 'v'.repeat(VALUE_BYTES)],
])("a transaction of three seconds' %s is slowed down, and completes", (_, quotas, size, value) => {
  const world = limited(quotas);
  world.request('MULTI');
  for (let request = 0; request < size; request++) world.request('SET', 'key', value);
  world.request('EXEC');
  world.run(1500);
  expect(count(world, /\+QUEUED/g)).toBeLessThan(size);
  world.run(3000);
  expect(count(world, /\+OK/g)).toBe(1 + size);
});
