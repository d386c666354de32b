import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import { Crowding } from './crowding.ts';
import { DomainAccount } from './domain-account.ts';
import type { Domain } from './domain.ts';
import { Engine } from './engine.ts';
import { POLICY_NAMES } from './policy/index.ts';
import { sequence, store } from './test-support.ts';

const MIB = 1024 ** 2;

function engineOf(memoryBytes = 4 * MIB): Engine {
  let state = 1;
  const uint32 = (): number => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0);
  return new Engine({
    memoryBytes,
    random: { uint32, bytes: (length) => new Uint8Array(length) },
  });
}

/** @returns the number of keys stored */
function write(engine: Engine, domain: Domain, from: number, count: number): number {
  const value = Buffer.alloc(1000);
  let stored = 0;
  for (let at = from; at < from + count; at++) {
    if (store(engine, domain, `key:${at}`, value)) stored++;
  }
  return stored;
}

test('a full node evicts from the domain above its share, not from the writer', () => {
  const engine = engineOf();
  const [small, large] = [0, 1].map((id) => engine.addDomain(id, 'lru'));
  write(engine, small, 0, 500);
  write(engine, large, 0, 20_000);
  expect(small.evicted).toBe(0);
  write(engine, small, 500, 500);
  expect([small.evicted, small.items]).toEqual([0, 1000]);
  expect(large.crowdedOut).toBeGreaterThan(15_000);
});

test("a memory limit sets a domain's share, and unlimited domains split the rest", () => {
  const engine = engineOf();
  const bounded = engine.addDomain(0, 'lru', new DomainAccount(2 * MIB));
  const [one, other] = [1, 2].map((id) => engine.addDomain(id, 'lru'));
  write(engine, one, 0, 10_000);
  write(engine, bounded, 0, 1500);
  write(engine, other, 0, 10_000);
  expect(bounded.evicted).toBe(0);
  expect(one.bytes / other.bytes).toBeGreaterThan(0.8);
  expect(one.bytes / other.bytes).toBeLessThan(1.25);
});

test("memory reserved for replicas is not part of any domain's share", () => {
  const engine = engineOf();
  engine.ownShare = 0.5;
  const bounded = engine.addDomain(0, 'lru', new DomainAccount(MIB));
  const other = engine.addDomain(1, 'lru');
  write(engine, bounded, 0, 850);
  write(engine, other, 0, 10_000);
  expect([bounded.evicted, bounded.items]).toEqual([0, 850]);
});

test('other domains evict for a noeviction domain, but only up to its share', () => {
  const engine = engineOf();
  const [strict, large] = [engine.addDomain(0, 'noeviction'), engine.addDomain(1, 'lru')];
  write(engine, large, 0, 10_000);
  expect(write(engine, strict, 0, 1000)).toBe(1000);
  const stored = write(engine, strict, 1000, 10_000);
  expect(stored).toBeGreaterThan(200);
  expect(stored).toBeLessThan(2500);
  expect(large.items).toBeGreaterThan(500);
});

test.each([3, 20, 41])('the choice of a tenant does not outlast its flush: %i', (extra) => {
  const engine = engineOf();
  const [small, first, second] = [0, 1, 2].map((id) => engine.addDomain(id, 'lru'));
  write(engine, small, 0, 200);
  for (let at = 0; first.evicted < extra; at++) write(engine, first, at, 1);
  engine.flush(first);
  while (engine.maintain(64 * 1024) !== 'done');
  for (let at = 0; engine.allocator.isFreeFor(second, 20_000); at++) write(engine, second, at, 1);
  write(engine, small, 200, 100);
  expect([small.evicted, small.items, second.evicted > 0]).toEqual([0, 300, true]);
});

test.each(['lru', 'volatile-lru'] as const)(
  'right after a promotion, a full node evicts old keys of the largest tenant: %s',
  (policy) => {
    let isOwn = false;
    const engine = new Engine({ memoryBytes: 4 * MIB, random: sequence(1), isOwn: () => isOwn });
    const [small, large] = [0, 1].map((id) => engine.addDomain(id, policy));
    const set = (domain: Domain, key: string): boolean =>
      store(engine, domain, key, Buffer.alloc(1000), 2 ** 45);
    engine.isApplying = true;
    for (let at = 0; at < 200; at++) set(small, `old${at}`);
    for (let at = 0; engine.allocator.hasRoomFor(large, 2000); at++) set(large, `old${at}`);
    engine.isApplying = false;
    isOwn = true;
    // Its owner counts them as its own at once, but no record has been adopted.
    for (const domain of [small, large]) domain.addCopyBytes(0);
    const keys = Array.from({ length: 300 }, (_, at) => Buffer.from(`new${at}`));
    for (const domain of [small, large]) {
      expect(keys.every((key) => set(domain, key.toString()))).toBe(true);
      expect(keys.every((key) => engine.find(domain, key, 0, key.length) !== 0)).toBe(true);
    }
    expect([small.evicted, large.evicted > 300]).toEqual([0, true]);
  },
);

test.each(POLICY_NAMES.filter((name) => name.startsWith('volatile')))(
  'right after a promotion, %s finds the keys with a TTL among permanent ones',
  (policy) => {
    let isOwn = false;
    const engine = new Engine({ memoryBytes: 4 * MIB, random: sequence(1), isOwn: () => isOwn });
    const domain = engine.addDomain(0, policy);
    const set = (key: string, hasTtl: boolean): boolean =>
      store(engine, domain, key, Buffer.alloc(1000), hasTtl ? 2 ** 45 : 0);
    engine.isApplying = true;
    for (let at = 0; engine.allocator.hasRoomFor(domain, 2000); at++) set(`old${at}`, at % 3 === 0);
    engine.isApplying = false;
    isOwn = true;
    domain.addCopyBytes(0);
    expect(domain.evictableBytes / domain.bytes).toBeCloseTo(1 / 3, 1);
    const permanent = domain.items - domain.volatileItems;
    for (let at = 0; at < 600; at++)
      expect(!engine.allocator.isFull(domain) && set(`new${at}`, true)).toBe(true);
    expect(domain.items - domain.volatileItems).toBe(permanent);
  },
);

test('a large write that is admitted beside a lock evicts the tenant that is heaviest by then', () => {
  const engine = engineOf(32 * MIB);
  const [locked, other, writer] = [0, 1, 2].map((id) => engine.addDomain(id, 'lru'));
  write(engine, other, 0, 12_000);
  write(engine, locked, 0, 30_000);
  for (let at = 29_999; at > 23_000; at--) {
    const key = Buffer.from(`key:${at}`);
    engine.remove(locked, engine.find(locked, key, 0, key.length));
  }
  locked.isLocked = true;
  for (let at = 0; engine.allocator.isFreeFor(other, 10_000); at++)
    write(engine, other, 12_000 + at, 1);
  expect(engine.allocator.capacity.isRefusedForLocks(writer, 3 * MIB)).toBe(false);
  expect(store(engine, writer, 'large', Buffer.alloc(3 * MIB))).toBe(true);
});

test('a large write beside a lock does not scan the tenants for each key that it evicts', () => {
  const engine = engineOf(32 * MIB);
  const [locked, writer] = [0, 1].map((id) => engine.addDomain(id, 'lru'));
  write(engine, locked, 0, 100);
  write(engine, writer, 0, 40_000);
  locked.isLocked = true;
  const evictedBefore = writer.evicted;
  using scans = vi.spyOn(Crowding.prototype, 'lockedFor');
  expect(store(engine, writer, 'large', Buffer.alloc(3 * MIB))).toBe(true);
  expect(writer.evicted - evictedBefore).toBeGreaterThan(1000);
  expect(scans.mock.calls.length).toBeLessThan(10);
});

test("a noeviction tenant's writes do not change who pays for the writes of others", () => {
  const writers = fc.array(fc.constantFrom('strict', 'large', 'small', 'empty'), {
    minLength: 100,
    maxLength: 300,
  });
  fc.assert(
    fc.property(writers, (names) => {
      const engine = engineOf();
      const strict = engine.addDomain(0, 'noeviction');
      const [large, small, empty] = [1, 2, 3].map((id) => engine.addDomain(id, 'lru'));
      const domains = { strict, large, small, empty };
      write(engine, strict, 0, 2000);
      write(engine, small, 0, 100);
      write(engine, large, 0, 2000);
      for (const [at, name] of names.entries())
        expect(write(engine, domains[name], 2000 + at, 1)).toBe(Number(name !== 'strict'));
      expect([small.evicted, empty.evicted]).toEqual([0, 0]);
    }),
    { numRuns: 10 * EFFORT },
  );
});

test('a noeviction tenant below its share can write after another has outgrown the last victim', () => {
  const engine = engineOf();
  const [strict, small] = [engine.addDomain(0, 'noeviction'), engine.addDomain(1, 'lru')];
  const large = engine.addDomain(2, 'lru');
  write(engine, small, 0, 100);
  write(engine, strict, 0, 4000);
  engine.flush(strict);
  while (engine.maintain(64 * 1024) !== 'done');
  write(engine, strict, 0, 500);
  for (let at = 0; engine.allocator.isFreeFor(large, 2000); at++) write(engine, large, at, 1);
  expect([write(engine, strict, 500, 100), small.evicted]).toEqual([100, 0]);
});

test('an empty tenant can write as soon as the policy of a full one evicts', () => {
  const engine = engineOf();
  const [full, empty] = [engine.addDomain(0, 'noeviction'), engine.addDomain(1, 'lru')];
  write(engine, full, 0, 5000);
  expect(write(engine, empty, 0, 1)).toBe(0);
  engine.setPolicy(full, 'lru');
  while (engine.maintain(64 * 1024) !== 'done');
  expect(write(engine, empty, 0, 1)).toBe(1);
});

test.each([false, true])(
  "a full node's replicated writes evict the tenant above its share, which is locked: %s",
  (isLocked) => {
    const engine = engineOf(8 * MIB);
    const small = engine.addDomain(0, 'lru', new DomainAccount(2 * MIB));
    const large = engine.addDomain(1, 'lru');
    write(engine, small, 0, 500);
    write(engine, large, 0, 10_000);
    large.isLocked = isLocked;
    engine.isApplying = true;
    expect(write(engine, small, 500, 300)).toBe(300);
    expect([small.evicted, large.isOwing]).toEqual([0, isLocked]);
  },
);

test("a deleted namespace's databases make room for their sibling, each in turn", () => {
  const engine = engineOf(16 * MIB);
  const tenant = new DomainAccount(4 * MIB);
  const [own, deleted] = [0, 1].map(() => new DomainAccount(Infinity, tenant));
  const [writer, small, large] = [own, deleted, deleted].map((account, id) =>
    engine.addDomain(id, 'lru', account),
  );
  write(engine, writer, 0, 1000);
  write(engine, large, 0, 4000);
  write(engine, small, 0, 3);
  const { evicted } = writer;
  for (const domain of [small, large]) engine.removeDomain(domain);
  expect([write(engine, writer, 1000, 200), writer.evicted]).toEqual([200, evicted]);
});
