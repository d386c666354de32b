import fc from 'fast-check';
import { expect, test } from 'vitest';
import { QuotaDivision } from '../../model/index.ts';
import { TenantState } from './tenant-state.ts';
import { tenantOf } from '../cluster/test-support.ts';

const NODES = 4;
const LIMIT = 1000;
const HANDOVER_MS = 1100;
const STEP_MS = 50;
const SECONDS = 10;

test('the cluster stays within the quota over several seconds, wherever bursts occur', () => {
  /** Each node's demand as a fraction of the whole quota, and its duration in seconds. */
  const demand = fc.constantFrom(0, 0.1, 1, 3);
  const phase = fc.record({
    demands: fc.array(demand, { minLength: NODES, maxLength: NODES }),
    seconds: fc.integer({ min: 1, max: 12 }),
  });
  fc.assert(
    fc.property(fc.array(phase, { minLength: 4, maxLength: 6 }), (phases) => {
      const demandsBySecond = phases.flatMap(({ demands, seconds }) =>
        Array.from({ length: seconds }, () => demands),
      );
      const division = new QuotaDivision<number>(HANDOVER_MS);
      const tenants = Array.from(
        { length: NODES },
        () => new TenantState(tenantOf('shop', 1, { maxQps: LIMIT })),
      );
      for (const tenant of tenants) {
        tenant.limit(NODES, 0);
        tenant.wake(0);
      }
      const passed: number[] = [];
      for (const [index, demands] of demandsBySecond.entries()) {
        const asked = tenants.map((tenant, node) => {
          const { demandPerSecond } = tenant.usage(() => 0);
          return { node, demand: demandPerSecond, held: 0, weight: 1 };
        });
        for (const [node, opsPerSecond] of division.divide(LIMIT, asked, index * 1000)) {
          tenants[node].setShare({ tenant: 'shop', opsPerSecond }, Infinity);
          tenants[node].limit(NODES, index * 1_000_000);
        }
        for (let atMs = index * 1000; atMs < (index + 1) * 1000; atMs += STEP_MS) {
          let count = 0;
          for (const [node, tenant] of tenants.entries()) {
            for (let call = 0; call < (demands[node] * LIMIT * STEP_MS) / 1000; call++) {
              if (tenant.refusal(atMs * 1000) !== undefined) continue;
              tenant.operations++;
              count++;
            }
            if (atMs % 250 === 0) tenant.sample(atMs * 1000);
          }
          passed.push(count);
        }
      }
      const steps = (SECONDS * 1000) / STEP_MS;
      for (let first = 0; first + steps <= passed.length; first++) {
        const sum = passed.slice(first, first + steps).reduce((total, count) => total + count, 0);
        expect(sum / (LIMIT * SECONDS)).toBeLessThanOrEqual(1.05);
      }
    }),
    { numRuns: 60 },
  );
});
