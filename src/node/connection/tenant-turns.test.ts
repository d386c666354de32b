import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TenantTurns, type Owner } from './tenant-turns.ts';

const ownerOf = (weight = 1): Owner => ({ priority: 'normal', weight, busyUs: 0, isShed: false });

/** Each client always has more work, and uses `costUs` per turn. */
function share(
  tenants: ReadonlyArray<{
    readonly owner: Owner;
    readonly clients: number;
    readonly costUs: number;
  }>,
  turnCount: number,
): void {
  const turns = new TenantTurns<number>();
  for (const { owner, clients, costUs } of tenants) {
    for (let client = 0; client < clients; client++) turns.add(owner, costUs, 'unserved', 0);
  }
  for (let turn = 0; turn < turnCount; turn++) {
    const next = turns.take();
    if (next === undefined) throw new Error('somebody always waits');
    turns.used(next.owner, next.client);
    turns.add(next.owner, next.client, 'served', 0);
  }
}

test('a tenant’s share is independent of its connection count and request cost', () => {
  const tenant = fc.record({
    clients: fc.integer({ min: 1, max: 100 }),
    costUs: fc.integer({ min: 10, max: 2000 }),
  });
  fc.assert(
    fc.property(fc.array(tenant, { minLength: 2, maxLength: 5 }), (drawn) => {
      const tenants = drawn.map((one) => ({ ...one, owner: ownerOf() }));
      share(tenants, 5000);
      const used = tenants.map(({ owner }) => owner.busyUs);
      const longest = Math.max(...drawn.map(({ costUs }) => costUs));
      expect(Math.max(...used) - Math.min(...used)).toBeLessThanOrEqual(2 * longest);
    }),
  );
});

test('a tenant with four times the weight gets four times the share', () => {
  const [high, low] = [ownerOf(4), ownerOf(1)];
  share(
    [
      { owner: high, clients: 1, costUs: 100 },
      { owner: low, clients: 50, costUs: 100 },
    ],
    5000,
  );
  expect(high.busyUs / low.busyUs).toBeCloseTo(4, 1);
});

test('a tenant that was idle goes next, but has accumulated no credit', () => {
  const [busy, quiet] = [ownerOf(), ownerOf()];
  const turns = new TenantTurns<string>();
  const serve = (): string | undefined => {
    const next = turns.take();
    if (next === undefined) return undefined;
    turns.used(next.owner, 100);
    turns.add(next.owner, next.client, 'served', 0);
    return next.client;
  };
  turns.add(busy, 'busy', 'unserved', 0);
  for (let turn = 0; turn < 1000; turn++) serve();
  turns.add(quiet, 'quiet', 'unserved', 0);
  const order = Array.from({ length: 10 }, serve);
  expect(order[0]).toBe('quiet');
  expect(order.filter((who) => who === 'quiet')).toHaveLength(5);
});

test('work that inherits a higher weight gets the share of that weight', () => {
  const [low, high] = [ownerOf(0.25), ownerOf(4)];
  const turns = new TenantTurns<number>();
  for (const owner of [low, high]) turns.add(owner, 100, 'unserved', 0);
  for (let turn = 0; turn < 100; turn++) {
    const { owner, client } = turns.take() ?? expect.unreachable();
    turns.used(owner, client, owner === low ? high.weight : 1);
    turns.add(owner, client, 'served', 0);
  }
  expect(low.busyUs).toBe(high.busyUs);
});
