/** A large write on a full node is stored, waits for a lock, or is refused before anything is evicted. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import { DomainAccount } from './domain-account.ts';
import { Engine } from './engine.ts';
import { store } from './test-support.ts';

const MIB = 1024 ** 2;
const MEMORY_MIB = 12;
const VALUE = Buffer.alloc(16_000);

const tenants = fc.record({
  policy: fc.constantFrom('lru', 'lru', 'noeviction'),
  quotaMib: fc.oneof(fc.constant(Infinity), fc.integer({ min: 2, max: MEMORY_MIB })),
  keys: fc.integer({ min: 0, max: 8 }).map((hundreds) => 17 + 100 * hundreds),
});
const nodes = fc.record({
  others: fc.array(tenants, { minLength: 1, maxLength: 4 }),
  isFirstLocked: fc.boolean(),
  writerKeys: fc.constantFrom(30, 100, 200),
  writtenMib: fc.constantFrom(1.5, 2.5, 3.5),
});

/** Each eviction from a tenant without a quota lowers the share of the locked one. */
const SHRINKING_SHARES: typeof nodes extends fc.Arbitrary<infer Node> ? Node : never = {
  others: [
    { policy: 'lru', quotaMib: Infinity, keys: 17 },
    { policy: 'lru', quotaMib: 6, keys: 375 },
    { policy: 'noeviction', quotaMib: 7, keys: 280 },
    { policy: 'lru', quotaMib: Infinity, keys: 430 },
  ],
  isFirstLocked: true,
  writerKeys: 200,
  writtenMib: 2.5,
};

function engineOf(): Engine {
  let state = 1;
  const uint32 = (): number => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0);
  const random = { uint32, bytes: (length: number) => new Uint8Array(length) };
  return new Engine({ memoryBytes: MEMORY_MIB * MIB, random });
}

function bytesOfFullEngine(): number {
  const engine = engineOf();
  const domain = engine.addDomain(0, 'noeviction');
  for (let at = 0; at < 1000; at++) store(engine, domain, `${at}`, VALUE);
  return domain.bytes;
}

test("a large write is refused only for others' permanent keys and quotas, and then evicts nothing", () => {
  const fullBytes = bytesOfFullEngine();
  const outcomes = new Set<string>();
  fc.assert(
    fc.property(nodes, ({ others, isFirstLocked, writerKeys, writtenMib }) => {
      const engine = engineOf();
      const all = [{ policy: 'lru', quotaMib: Infinity, keys: writerKeys } as const, ...others];
      const domains = all.map(({ policy, quotaMib }, id) =>
        engine.addDomain(id, policy, new DomainAccount(quotaMib * MIB)),
      );
      for (const [id, { keys }] of all.entries())
        for (let at = 0; at < keys; at++) store(engine, domains[id], `${at}`, VALUE);
      const [writer, first] = domains;
      const value = Buffer.alloc(writtenMib * MIB);
      first.isLocked = isFirstLocked;
      if (engine.allocator.capacity.lacksMuchForLocks(writer, value.length)) {
        outcomes.add('waited');
        first.isLocked = false;
      }
      const before = domains.map(({ items }) => items);
      const sizeOf = (some: typeof domains): number =>
        some.reduce((sum, { bytes }) => sum + bytes, 0);
      const entitled = domains.filter((it) => !it.evictsAnyKey || it.account.bytesMax < Infinity);
      const entitledBytes = sizeOf(entitled);
      const isStored = store(engine, writer, 'large', value);
      outcomes.add(isStored ? 'stored' : 'refused');
      const fitsBesideQuotas = entitledBytes + value.length <= 0.98 * fullBytes;
      if (isStored) {
        expect(entitledBytes + value.length).toBeLessThan(1.02 * fullBytes);
        return;
      }
      expect(domains.map(({ items }) => items)).toEqual(before);
      expect(fitsBesideQuotas).toBe(false);
    }),
    { numRuns: 150 * EFFORT, examples: [[SHRINKING_SHARES]] },
  );
  expect(outcomes).toEqual(new Set(['stored', 'waited', 'refused']));
});
