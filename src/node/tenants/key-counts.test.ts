import assert from 'node:assert/strict';
import fc from 'fast-check';
import { test } from 'vitest';
import { Engine } from '../../engine/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../cluster/test-support.ts';
import { Guardrails } from './guardrails/guardrails.ts';
import { TenantMetrics } from '../introspection/metrics/tenant-counts.ts';
import { KEY_COUNTERS, NO_KEY_COUNTS } from './key-counts.ts';
import { ServiceCounter } from './service-counter.ts';
import { Tenants } from './tenants.ts';

const steps = fc.array(
  fc.record({
    /** Created if it is missing, and deleted otherwise. */
    toggled: fc.constantFrom('a', 'b', 'c'),
    database: fc.nat({ max: 2 }),
    counter: fc.constantFrom(...KEY_COUNTERS),
    keySizeMax: fc.constantFrom('10', '20'),
  }),
  { maxLength: 20 },
);

test("a tenant's counters keep the counts of deleted namespaces", () => {
  fc.assert(
    fc.property(steps, (all) => {
      const random = { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) };
      const engine = new Engine({ memoryBytes: 1024 ** 2, random });
      const tenants = new Tenants(engine, engine.addDomain(0, 'lru'));
      const { tenant } = tenants.default;
      const guardrails = new Guardrails(tenants, engine, random);
      const service = new ServiceCounter(tenant, 0);
      const namespaces = new Map([['default', namespaceOf('default', 'default', 0)]]);
      const expected = { ...NO_KEY_COUNTS, violations: 0 };
      for (const [index, { toggled, database, counter, keySizeMax }] of all.entries()) {
        if (!namespaces.delete(toggled)) {
          namespaces.set(toggled, namespaceOf('default', toggled, index + 1));
        }
        const push = tenantsPush(index + 1, [tenantOf('default', 0)], [...namespaces.values()]);
        tenants.apply(push, 0);
        const rules = { 'max-key-size': { mode: 'observe', value: keySizeMax } } as const;
        guardrails.take({ records: [{ tenant: 'default', rules }] }, 0);
        for (const namespace of tenant.namespaces.values()) {
          const domain = tenants.databaseOf(namespace, database);
          assert.ok(domain !== undefined);
          domain[counter]++;
          expected[counter]++;
          for (const rule of namespace.rules?.requests?.all() ?? []) rule.count++;
          expected.violations++;
        }
        const scraped = new TenantMetrics().read([tenant]).next().value?.get('default');
        for (const name of KEY_COUNTERS) assert.equal(scraped?.[name], expected[name], name);
        for (const { hits, misses } of [tenant.usage(() => 0), service.read()]) {
          assert.deepEqual([hits, misses], [expected.hits, expected.misses]);
        }
        const violations = [...guardrails.counts()].map(({ count }) => count);
        assert.deepEqual(violations, [expected.violations]);
      }
    }),
  );
});
