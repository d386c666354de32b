/** Daily usage per tenant. Billing must be correct across leader changes and node restarts. */
import { expect, test } from 'vitest';
import { dayOf, METADATA_KEYS, USAGE_DAYS_KEPT, usagePartSchema } from '../../model/index.ts';
import { LeaderWorld } from './test-support.ts';
import { UsageLoop } from './usage-loop.ts';

const GIB = 1024 ** 3;

function worldOf(): LeaderWorld<UsageLoop> {
  const world = new LeaderWorld(new UsageLoop());
  world.addTenants(['shop']);
  return world;
}

/** Sets the node's counters since its start, and its memory use to 1 GiB. */
function counted(world: LeaderWorld<UsageLoop>, operations: number): void {
  const used = { operations, movedBytes: 10 * operations, processorMs: operations / 100 };
  world.more = { bytes: GIB, used: { ...used, processorUsPerSecond: 0 } };
}

interface Sum {
  operations: number;
  processorMs: number;
  movedBytes: number;
  byteHours: number;
}

/** The stored usage of `shop`, summed over all days. */
function shop(world: LeaderWorld<UsageLoop>): Sum {
  const sum = { operations: 0, processorMs: 0, movedBytes: 0, byteHours: 0 };
  for (const text of world.records(METADATA_KEYS.usages)) {
    for (const one of usagePartSchema.parse(JSON.parse(text)).tenants) {
      sum.operations += one.operations;
      sum.processorMs += one.processorMs;
      sum.movedBytes += one.movedBytes;
      sum.byteHours += one.byteHours;
    }
  }
  return sum;
}

const daysOf = ({ state }: LeaderWorld<UsageLoop>) =>
  new Set([...state.usages.values()].map(({ day }) => day));

test('usage is counted once, across leader changes and node restarts', () => {
  const world = worldOf();
  // An earlier leader has already stored this count.
  counted(world, 1000);
  world.run(2, 0);
  counted(world, 3000);
  world.run(2, 0);
  expect(shop(world)).toMatchObject({ operations: 2000, movedBytes: 20_000, processorMs: 20 });
  // The node restarts, and counts from zero.
  world.bootId = '1'.repeat(16);
  counted(world, 500);
  world.run(2, 0);
  expect(shop(world).operations).toBe(2500);
  world.loop = new UsageLoop();
  world.run(2, 0);
  counted(world, 600);
  world.run(2, 0);
  expect(shop(world).operations).toBe(2600);
});

test('memory is counted in byte-hours, in daily records that expire', () => {
  const world = worldOf();
  counted(world, 0);
  const first = dayOf(world.wallMs);
  world.run(48 * 60, 0);
  expect(daysOf(world).size).toBe(3);
  const hours = shop(world).byteHours / GIB;
  expect(hours).toBeGreaterThan(47.9);
  expect(hours).toBeLessThanOrEqual(48);
  world.wallMs += USAGE_DAYS_KEPT * 86_400_000;
  world.run(3, 0);
  expect(daysOf(world).has(first)).toBe(false);
  expect(daysOf(world).size).toBeLessThanOrEqual(3);
});

test('many tenants are split across records, and only changed ones are rewritten', () => {
  const world = worldOf();
  const tenants = Array.from({ length: 1000 }, (_, at) => `t${at}`);
  world.addTenants(tenants);
  world.more = {};
  world.others = tenants.map((tenant) => ({ tenant, bytes: 1000 }));
  world.run(6, 0);
  const parts = world.records(METADATA_KEYS.usages);
  expect(parts).toHaveLength(5);
  expect(Math.max(...parts.map(({ length }) => length))).toBeLessThan(32_768);
  world.others = world.others.slice(0, 10);
  world.run(6, 0);
  const before = world.writes;
  world.run(6, 0);
  expect(world.writes - before).toBeLessThanOrEqual(3);
});
