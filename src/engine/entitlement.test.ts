/** A tenant within its quota pays for a full node only if no other can. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import { DomainAccount } from './domain-account.ts';
import { Engine } from './engine.ts';
import { sequence, store } from './test-support.ts';

const MIB = 1024 ** 2;
const MEMORY_BYTES = 8 * MIB;
const VALUE_BYTES = 2000;
const LATER_MS = 2 ** 45;

const policies = fc.constantFrom('lru', 'tinylfu', 'volatile-lru', 'noeviction');
const bursts = fc.record({
  tenant: fc.nat(2),
  count: fc.integer({ min: 1, max: 2000 }),
  hasTtl: fc.boolean(),
});

test('it pays for no flood, but at most for the only value of a tenant without a quota', () => {
  fc.assert(
    fc.property(
      fc.array(policies, { minLength: 3, maxLength: 3 }),
      fc.array(bursts, { minLength: 10, maxLength: 20 }),
      (names, writes) => {
        const engine = new Engine({ memoryBytes: MEMORY_BYTES, random: sequence(1) });
        const limited = [1, 3].map((mib, id) =>
          engine.addDomain(id, 'lru', new DomainAccount(mib * MIB)),
        );
        const others = names.map((name, id) => engine.addDomain(id + limited.length, name));
        const value = Buffer.alloc(VALUE_BYTES);
        let keys = 0;
        for (const domain of limited) {
          while (!domain.account.isFullFor(64 * VALUE_BYTES))
            store(engine, domain, `key:${keys++}`, value);
        }
        const countEvicted = (): number => limited[0].evicted + limited[1].evicted;
        const canOthersPay = (): boolean => others.some((it) => it.evictableBytes > 0);
        for (const { tenant, count, hasTtl } of writes) {
          const domain = others[tenant];
          for (let left = count; left > 0; left--) {
            const before = countEvicted();
            store(engine, domain, `key:${keys++}`, value, hasTtl ? LATER_MS : 0);
            if (countEvicted() === before) continue;
            expect(domain.items).toBe(1);
            expect(others.filter((it) => it !== domain && it.evictableBytes > 0)).toHaveLength(0);
          }
          const before = countEvicted();
          engine.maintain(64 * 1024);
          if (canOthersPay()) expect(countEvicted()).toBe(before);
        }
      },
    ),
    { numRuns: 10 * EFFORT },
  );
});

test.each(['lru', 'noeviction'] as const)(
  'a %s tenant grows into its quota at the cost of the smallest tenant without one',
  (policy) => {
    const engine = new Engine({ memoryBytes: MEMORY_BYTES, random: sequence(1) });
    const limited = engine.addDomain(0, policy, new DomainAccount(2 * MIB));
    const [strict, small] = [engine.addDomain(1, 'noeviction'), engine.addDomain(2, 'lru')];
    const value = Buffer.alloc(VALUE_BYTES);
    const write = (domain: typeof small, from: number, to: number): boolean[] =>
      Array.from({ length: to - from }, (_, at) => store(engine, domain, `${from + at}`, value));
    write(limited, 0, 700);
    write(strict, 0, 2700);
    write(small, 0, 2000);
    expect(write(limited, 700, 950)).not.toContain(false);
    expect(limited.items).toBe(950);
  },
);
