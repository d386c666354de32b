/** On a full node, another tenant's lock may delay a large write, but does not fail it. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import { DomainAccount } from './domain-account.ts';
import { Engine } from './engine.ts';
import { store } from './test-support.ts';

const MIB = 1024 ** 2;
const MEMORY_MIB = 12;
const VALUE = Buffer.alloc(16_000);

interface Tenant {
  quotaMib: number;
  keys: number;
}

const tenants = fc.record<Tenant>({
  quotaMib: fc.oneof(fc.constant(Infinity), fc.integer({ min: 2, max: MEMORY_MIB })),
  keys: fc.integer({ min: 0, max: 5 }).map((hundreds) => 17 + 100 * hundreds),
});

/** Each eviction from a tenant without a quota lowers the share of the first. */
const SHRINKING_SHARES: Tenant[] = [
  { quotaMib: Infinity, keys: 17 },
  { quotaMib: 6, keys: 375 },
  { quotaMib: 7, keys: 280 },
  { quotaMib: Infinity, keys: 430 },
];

function engineOf(): Engine {
  let state = 1;
  const uint32 = (): number => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0);
  const random = { uint32, bytes: (length: number) => new Uint8Array(length) };
  return new Engine({ memoryBytes: MEMORY_MIB * MIB, random });
}

test('a large write that need not wait for a lock is stored', () => {
  const waited = new Set<boolean>();
  const others = fc.array(tenants, { minLength: 1, maxLength: 4 });
  fc.assert(
    fc.property(others, fc.constantFrom(1.5, 2.5, 3.5), (given, writtenMib) => {
      const engine = engineOf();
      const all = [{ quotaMib: Infinity, keys: 200 }, ...given];
      const domains = all.map(({ quotaMib }, id) =>
        engine.addDomain(id, 'lru', new DomainAccount(quotaMib * MIB)),
      );
      for (const [id, { keys }] of all.entries())
        for (let at = 0; at < keys; at++) store(engine, domains[id], `${at}`, VALUE);
      const [writer, locked] = domains;
      const value = Buffer.alloc(writtenMib * MIB);
      locked.isLocked = true;
      const waits = engine.allocator.capacity.lacksMuchForLocks(writer, value.length);
      waited.add(waits);
      locked.isLocked = !waits;
      expect(store(engine, writer, 'large', value)).toBe(true);
    }),
    { numRuns: 100 * EFFORT, examples: [[SHRINKING_SHARES, 2.5]] },
  );
  expect(waited.size).toBe(2);
});
