/** A tenant within its quota keeps its memory, whatever the tenants without a quota write. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import { DomainAccount } from './domain-account.ts';
import { Engine } from './engine.ts';
import { randomRecord, sequence, store } from './test-support.ts';

const MIB = 1024 ** 2;
const MEMORY_BYTES = 8 * MIB;
const VALUE_BYTES = 2000;
const LATER_MS = 2 ** 45;

const policies = fc.constantFrom('lru', 'tinylfu', 'volatile-lru', 'noeviction');
const bursts = fc.record({
  tenant: fc.nat(2),
  removals: fc.nat(20),
  totalBytes: fc.integer({ min: 1, max: 4 * MIB }),
  valueBytes: fc.constantFrom(2000, 5000, 30_000, 200_000, 1.5 * MIB),
  hasTtl: fc.boolean(),
  usesHeadroom: fc.boolean(),
});

test('it pays for no flood, and the memory bound holds', () => {
  fc.assert(
    fc.property(
      fc.array(policies, { minLength: 3, maxLength: 3 }),
      fc.array(bursts, { minLength: 15, maxLength: 30 }),
      (names, writes) => {
        const engine = new Engine({ memoryBytes: MEMORY_BYTES, random: sequence(1) });
        const limited = [1, 3].map((mib, id) =>
          engine.addDomain(id, 'lru', new DomainAccount(mib * MIB)),
        );
        const others = names.map((name, id) => engine.addDomain(id + limited.length, name));
        let keys = 0;
        for (const domain of limited) {
          while (!domain.account.isFullFor(64 * VALUE_BYTES))
            store(engine, domain, `key:${keys++}`, Buffer.alloc(VALUE_BYTES));
        }
        const { claim } = engine.allocator;
        for (const { tenant, removals, totalBytes, valueBytes, hasTtl, usesHeadroom } of writes) {
          const domain = others[tenant];
          const value = Buffer.alloc(valueBytes);
          for (let left = removals; left > 0 && domain.items > 0; left--)
            engine.remove(domain, randomRecord(engine, domain));
          for (let left = totalBytes; left > 0; left -= valueBytes) {
            // As for a transaction. With all of the headroom in use, the bound would come first.
            claim.mayUseHeadroom = usesHeadroom && engine.allocator.canFinish(domain, valueBytes);
            store(engine, domain, `key:${keys++}`, value, hasTtl ? LATER_MS : 0);
          }
          claim.end();
          engine.maintain(64 * 1024);
          expect(limited.map(({ evicted }) => evicted)).toEqual([0, 0]);
          expect(engine.arena.bytesLive).toBeLessThanOrEqual((MEMORY_BYTES * 9) / 8);
        }
      },
    ),
    { numRuns: 10 * EFFORT },
  );
});

test.each([
  [500, Infinity],
  [7000, Infinity],
  [2000, 7],
])(
  "its writes of about %d bytes to %d keys do not repay a noeviction tenant's headroom",
  (bytes, keys) => {
    const engine = new Engine({ memoryBytes: MEMORY_BYTES, random: sequence(1) });
    const limited = engine.addDomain(0, 'lru', new DomainAccount(4 * MIB));
    const strict = engine.addDomain(1, 'noeviction');
    const value = Buffer.alloc(VALUE_BYTES);
    for (let at = 0; at < 1500; at++) store(engine, limited, `${at}`, value);
    let count = 0;
    while (store(engine, strict, `${count++}`, value));
    engine.allocator.claim.mayUseHeadroom = true;
    for (let left = MIB / 2; left > 0; left -= VALUE_BYTES)
      store(engine, strict, `${count++}`, value);
    engine.allocator.claim.end();
    const bytesBefore = limited.bytes;
    for (let at = 0; at < 3000; at++) {
      expect(store(engine, limited, `new${at % keys}`, Buffer.alloc(bytes + (at % 2) * 400))).toBe(
        true,
      );
      engine.allocator.repay(limited);
      if (at % 100 === 0) engine.maintain(64 * 1024);
    }
    expect(limited.bytes).toBeGreaterThan(bytesBefore - MIB / 8);
    expect(limited.bytes).toBeLessThan(bytesBefore + MIB / 8);
    expect(engine.usedBytes).toBeLessThanOrEqual((MEMORY_BYTES * 9) / 8);
  },
);

test('it may fill again what it has freed, while a noeviction tenant keeps borrowing', () => {
  const rewrites = fc.record({
    share: fc.double({ min: 0, max: 1, noNaN: true }),
    deletesFirst: fc.boolean(),
  });
  fc.assert(
    fc.property(
      fc.constantFrom(20_000, 200_000, 400_000, 900_000),
      fc.array(fc.array(rewrites, { minLength: 10, maxLength: 30 }), {
        minLength: 3,
        maxLength: 6,
      }),
      (largestBytes, rounds) => {
        const engine = new Engine({ memoryBytes: 4 * MEMORY_BYTES, random: sequence(1) });
        const limited = engine.addDomain(0, 'lru', new DomainAccount(16 * MIB));
        const strict = engine.addDomain(1, 'noeviction');
        const { allocator } = engine;
        const value = Buffer.alloc(VALUE_BYTES);
        const rewrite = (bytes: number): void => {
          expect(store(engine, limited, 'large', Buffer.alloc(Math.ceil(bytes)))).toBe(true);
          allocator.repay(limited);
        };
        for (let at = 0; at < 5000; at++) store(engine, limited, `${at}`, value);
        rewrite(largestBytes);
        let count = 0;
        while (store(engine, strict, `${count++}`, value));
        for (const round of rounds) {
          allocator.claim.mayUseHeadroom = true;
          while (allocator.canFinish(strict, MIB / 4)) store(engine, strict, `${count++}`, value);
          allocator.claim.end();
          for (const { share, deletesFirst } of round) {
            if (deletesFirst)
              engine.remove(limited, engine.find(limited, Buffer.from('large'), 0, 5));
            rewrite(share * largestBytes);
            engine.maintain(64 * 1024);
          }
          rewrite(largestBytes);
        }
        expect(limited.evicted).toBe(0);
        expect(engine.usedBytes).toBeLessThanOrEqual((4 * MEMORY_BYTES * 9) / 8);
      },
    ),
    { numRuns: 5 * EFFORT },
  );
});

test('the node returns to its limit once the borrower has freed as much', () => {
  const engine = new Engine({ memoryBytes: MEMORY_BYTES, random: sequence(1) });
  const limited = engine.addDomain(0, 'lru', new DomainAccount(6 * MIB));
  const strict = engine.addDomain(1, 'noeviction');
  const { allocator } = engine;
  const value = Buffer.alloc(VALUE_BYTES);
  for (let at = 0; at < 1000; at++) store(engine, limited, `${at}`, value);
  let count = 0;
  while (store(engine, strict, `${count++}`, value));
  allocator.claim.mayUseHeadroom = true;
  for (let at = 0; at < 250; at++) store(engine, strict, `${count++}`, value);
  allocator.claim.end();
  for (let at = 0; at < 250; at++) engine.remove(strict, randomRecord(engine, strict));
  for (let at = 0; at < 1000; at++) {
    store(engine, limited, `new${at}`, value);
    allocator.repay(limited);
  }
  expect(engine.arena.bytesLive).toBeLessThanOrEqual(engine.liveBytesMax + MIB / 8 + VALUE_BYTES);
});

/** A node that a noeviction tenant has filled beside a tenant within its quota. */
function filledNode() {
  const engine = new Engine({ memoryBytes: 4 * MEMORY_BYTES, random: sequence(1) });
  const limited = engine.addDomain(0, 'lru', new DomainAccount(20 * MIB));
  const strict = engine.addDomain(1, 'noeviction');
  const { allocator } = engine;
  const value = Buffer.alloc(VALUE_BYTES);
  let count = 0;
  const grow = (keys: number): void => {
    for (let left = keys; left > 0; left--) {
      store(engine, limited, `${count++}`, value);
      allocator.repay(limited);
    }
  };
  const borrow = (keys: number): void => {
    allocator.isFull(strict);
    allocator.claim.mayUseHeadroom = true;
    for (let left = keys; left > 0; left--) store(engine, strict, `${count++}`, value);
    allocator.claim.end();
  };
  grow(7000);
  while (store(engine, strict, `${count++}`, value));
  return { engine, limited, strict, grow, borrow };
}

test('filling it again opens no second headroom', () => {
  const { engine, limited, strict, grow, borrow } = filledNode();
  borrow(1700);
  for (let left = 2500; left > 0; left--) engine.remove(limited, randomRecord(engine, limited));
  engine.allocator.isFull(strict);
  grow(2500);
  borrow(3000);
  expect(engine.arena.bytesLive).toBeLessThanOrEqual((engine.liveBytesMax * 9) / 8 + VALUE_BYTES);
});

test('a small write does not keep a lowered limit from being reached', () => {
  const { engine, grow, borrow } = filledNode();
  engine.setMemoryBytes(29 * MIB);
  borrow(1);
  grow(100);
  expect(engine.arena.bytesLive).toBeLessThanOrEqual(engine.liveBytesMax + MIB / 4);
});

test("it does not pay for the borrower's removed replica records", () => {
  const { limited, strict, grow, borrow } = filledNode();
  const copyBytes = 4 * MIB;
  strict.account.addBytes(copyBytes);
  strict.account.addCopyBytes(copyBytes);
  borrow(800);
  strict.account.addBytes(-copyBytes);
  strict.account.addCopyBytes(-copyBytes);
  grow(1);
  expect(limited.evicted).toBe(0);
});

test('a promoted replica does not make it repay what was borrowed on the primary', () => {
  const engine = new Engine({ memoryBytes: MEMORY_BYTES, random: sequence(1), isOwn: () => true });
  const limited = engine.addDomain(0, 'lru', new DomainAccount(4 * MIB));
  const strict = engine.addDomain(1, 'noeviction');
  const value = Buffer.alloc(VALUE_BYTES);
  engine.isApplying = true;
  while (engine.arena.bytesLive < engine.liveBytesMax + MIB / 2)
    for (const domain of [limited, strict, strict]) store(engine, domain, `${domain.items}`, value);
  engine.isApplying = false;
  for (const domain of [limited, strict]) {
    for (let at = 0; at < domain.items; at++)
      domain.policy.adopt?.(engine.find(domain, Buffer.from(`${at}`), 0, `${at}`.length));
  }
  expect(store(engine, limited, 'new', value)).toBe(true);
  engine.allocator.repay(limited);
  expect(limited.evicted).toBe(0);
});

test('it repays what its own transactions borrow', () => {
  const engine = new Engine({ memoryBytes: MEMORY_BYTES, random: sequence(1) });
  const limited = engine.addDomain(0, 'lru', new DomainAccount(6 * MIB));
  const strict = engine.addDomain(1, 'noeviction');
  const { allocator } = engine;
  const value = Buffer.alloc(VALUE_BYTES);
  for (let at = 0; at < 1500; at++) store(engine, limited, `${at}`, value);
  for (let at = 0; store(engine, strict, `${at}`, value); at++);
  for (let at = 0; at < 500; at++) {
    allocator.claim.begin(limited);
    store(engine, limited, `new${at}`, value);
    allocator.claim.end();
    allocator.repay(limited);
  }
  expect(engine.arena.bytesLive).toBeLessThanOrEqual(engine.liveBytesMax + MIB / 8);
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

test.each([false, true])(
  'a large write is admitted only on memory that it can get, beside a lock: %s',
  (isLocked) => {
    const engine = new Engine({ memoryBytes: 4 * MEMORY_BYTES, random: sequence(1) });
    const [one, other] = [30, 15].map((mib, id) =>
      engine.addDomain(id, 'lru', new DomainAccount(mib * MIB)),
    );
    const [evicting, strict] = [engine.addDomain(2, 'lru'), engine.addDomain(3, 'noeviction')];
    const value = Buffer.alloc(VALUE_BYTES);
    for (const [domain, count] of [
      [one, 6000],
      [other, 7000],
      [evicting, 4000],
    ] as const)
      for (let at = 0; at < count; at++) store(engine, domain, `${at}`, value);
    one.isLocked = isLocked;
    const roomBytes = engine.liveBytesMax - one.bytes - other.bytes;
    for (const domain of [evicting, strict])
      expect(engine.hasMemoryFor(domain, roomBytes + 3 * MIB)).toBe(false);
    expect(engine.hasMemoryFor(evicting, roomBytes - MIB)).toBe(true);
  },
);
