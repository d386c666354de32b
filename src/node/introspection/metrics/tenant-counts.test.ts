import assert from 'node:assert/strict';
import fc from 'fast-check';
import { test } from 'vitest';
import { tenantOf } from '../../cluster/test-support.ts';
import { TenantState } from '../../tenants/tenant-state.ts';
import { TENANTS_NAMED, TenantMetrics, type TenantCounts } from './tenant-counts.ts';

/** What a scrape sees. */
function read(metrics: TenantMetrics, tenants: readonly TenantState[]) {
  const steps = metrics.read(tenants);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

const operationsOf = (counts: TenantCounts | undefined): number =>
  counts?.byFamily.operations.at(0) ?? 0;
const sum = (counts: ReadonlyMap<string, TenantCounts>): number =>
  [...counts.values()].reduce((total, one) => total + operationsOf(one), 0);

test('under tenant churn, labels are limited, and counters never decrease or lose counts', () => {
  const step = fc.record({
    made: fc.nat({ max: 80 }),
    dropped: fc.array(fc.nat(), { maxLength: 20 }),
    busy: fc.array(fc.nat(), { maxLength: 40 }),
  });
  fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 12 }), (steps) => {
      const metrics = new TenantMetrics();
      let tenants = [
        new TenantState(tenantOf('default', 0)),
        new TenantState(tenantOf('other', 1)),
      ];
      let made = tenants.length;
      let before: ReadonlyMap<string, TenantCounts> = new Map();
      for (const { made: more, dropped, busy } of steps) {
        const leaving = new Set(dropped.map((at) => tenants[at % tenants.length]));
        tenants = tenants.filter((tenant, index) => index === 0 || !leaving.has(tenant));
        for (let i = 0; i < more; i++) {
          tenants.push(new TenantState(tenantOf(`t${made}`, made++)));
        }
        const total = sum(before);
        const gone = [...before].filter(
          ([name]) => name !== 'other' && !tenants.some(({ record }) => record.name === name),
        );
        for (const at of busy) {
          const tenant = tenants[at % tenants.length];
          tenant.wake(0);
          tenant.byFamily.operations[0]++;
        }
        const now = read(metrics, tenants);
        assert.ok(now.size <= TENANTS_NAMED + 1);
        for (const [name, counts] of now) {
          assert.ok(operationsOf(counts) >= operationsOf(before.get(name)), name);
        }
        assert.equal(sum(now), total - sum(new Map(gone)) + busy.length);
        before = now;
      }
    }),
  );
});
