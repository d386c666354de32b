import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../test/harness/effort.ts';
import {
  Engine,
  markOutdated,
  markRenewed,
  POLICY_NAMES,
  type Domain,
  type PolicyName,
} from './index.ts';
import { store as storeString } from './test-support.ts';

/** The node is primary for keys that end in an even digit, and for all keys if `ownsOdd`. */
class TwoHalves {
  readonly evicted: string[] = [];
  ownsOdd = false;
  readonly engine: Engine;
  readonly domain;

  constructor(policy: PolicyName, memoryBytes = 1024 * 1024) {
    let state = 1;
    const random = {
      uint32: () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0),
      bytes: (length: number) => new Uint8Array(length),
    };
    const count = (domain: Domain, ref: number, records: number): void => {
      const { arena } = this.engine;
      const isOdd = arena.octets(ref)[arena.keyStart(ref) + arena.keyLength(ref) - 1] % 2 === 1;
      if (isOdd) domain.account.addCopyBytes(records * arena.recordBytes(ref));
    };
    this.engine = new Engine({
      memoryBytes,
      random,
      records: {
        added: (domain, ref) => count(domain, ref, 1),
        removed: (domain, ref) => count(domain, ref, -1),
        resized: () => {},
        cleared: ({ account }) => account.addCopyBytes(-account.copyBytes),
      },
      isOwn: (_, octets, start, length) => this.ownsOdd || octets[start + length - 1] % 2 === 0,
      onRemoval: (_, octets, start, length) =>
        this.evicted.push(Buffer.from(octets.slice(start, start + length)).toString()),
    });
    this.domain = this.engine.addDomain(0, policy);
  }

  set(key: string, bytes: number): boolean {
    const name = Buffer.from(key);
    this.engine.isApplying = !this.ownsOdd && Number(key.at(-1)) % 2 === 1;
    const value = new Uint8Array(bytes);
    const ref = this.engine.set(this.domain, name, 0, name.length, value, 0, bytes, 1_000_000);
    this.engine.isApplying = false;
    return ref !== 0;
  }

  ref(key: string): number {
    const name = Buffer.from(key);
    return this.engine.find(this.domain, name, 0, name.length);
  }
}

describe('replica records', () => {
  test.each(POLICY_NAMES)('are never evicted (%s)', (policy) => {
    const { engine, evicted, ...halves } = make(policy);
    for (let i = 1; i < 200; i += 2) expect(halves.set(`key:${i}`, 1000)).toBe(true);
    for (let i = 0; i < 4000; i += 2) halves.set(`key:${i}`, 1000);
    expect(evicted.filter((key) => Number(key.at(-1)) % 2 === 1)).toEqual([]);
    if (policy !== 'noeviction') expect(evicted.length).toBeGreaterThan(100);
    expect(engine.usedBytes).toBeLessThanOrEqual(engine.memoryBytes);
  });

  function make(policy: PolicyName) {
    const halves = new TwoHalves(policy);
    return {
      engine: halves.engine,
      evicted: halves.evicted,
      set: (key: string, bytes: number) => halves.set(key, bytes),
    };
  }

  test('make room for a script as soon as the node leads their shard', () => {
    const halves = new TwoHalves('lru', 16 * 1024 * 1024);
    const { claim } = halves.engine.allocator;
    for (let i = 1; halves.set(`key:${i}`, 1000);) i += 2;
    halves.ownsOdd = true;
    claim.begin(halves.domain);
    claim.mayUseHeadroom = true;
    const keys = Array.from({ length: 5000 }, (_, at) => `new:${2 * at}`);
    for (const key of keys) halves.set(key, 1000);
    expect(keys.filter((key) => halves.ref(key) === 0)).toEqual([]);
  });

  test('overdraw before they evict a small tenant in place of a locked one', () => {
    const halves = new TwoHalves('lru', 16 * 1024 * 1024);
    const { engine, domain } = halves;
    const small = engine.addDomain(1, 'lru');
    for (let i = 0; i < 1000; i += 2) storeString(engine, small, `key:${i}`, new Uint8Array(1000));
    for (let i = 0; halves.evicted.length === 0; i += 2) halves.set(`key:${i}`, 1000);
    domain.isLocked = true;
    for (let i = 1; i < 2000; i += 2) expect(halves.set(`key:${i}`, 1000)).toBe(true);
    expect([small.items, domain.isOwing]).toEqual([500, true]);
  });

  test('can exceed the overdraft by as much as it is extended', () => {
    const halves = new TwoHalves('noeviction', 16 * 1024 * 1024);
    let next = 1;
    const fill = (): number => {
      const first = next;
      while (halves.set(`key:${next}`, 1000)) next += 2;
      return (next - first) / 2;
    };
    fill();
    halves.engine.allocator.extendOverdraft(1_000_000);
    const count = fill();
    expect(count).toBeGreaterThan(900);
    expect(count).toBeLessThan(1100);
  });

  /** A snapshot keeps a deleted replica record of 1 MB, on a node of 4 MB. */
  function keepingCopy() {
    const halves = new TwoHalves('lru', 4 * 1024 * 1024);
    const { engine, domain } = halves;
    const { list, store } = engine.collections;
    const [name, element] = [Buffer.from('list:1'), new Uint8Array(1000)];
    engine.ownShare = 0.5;
    engine.isApplying = true;
    engine.reserveParts(domain, 1_200_000);
    engine.collections.create(domain, name, 0, name.length, list);
    for (let i = 0; i < 1000; i++) list.put(element, 0, element.length);
    const ref = list.close();
    const snapshot = store.snapshots.take([ref], domain);
    engine.remove(domain, ref);
    return { halves, engine, store, snapshot };
  }

  test('are given up by a snapshot before newer ones cause an eviction', () => {
    const { halves, snapshot } = keepingCopy();
    for (let i = 0; i < 3200; i++) halves.set(`key:${i}`, 1000);
    expect([halves.evicted, snapshot.isLost]).toEqual([[], true]);
  });

  test("take none of the primaries' share while a snapshot keeps them", () => {
    const { halves, engine, store, snapshot } = keepingCopy();
    for (let i = 0; i < 3000; i += 2) halves.set(`key:${i}`, 1000);
    expect([halves.evicted, snapshot.isLost]).toEqual([[], false]);
    expect(engine.arena.bytesOfKeptCopies).toBeGreaterThan(1_000_000);
    store.snapshots.end(snapshot);
    expect(engine.arena.bytesOfKeptCopies).toBe(0);
  });

  test('are evicted like any other once adopted', () => {
    const halves = new TwoHalves('lru');
    for (let i = 1; i < 200; i += 2) halves.set(`key:${i}`, 1000);
    halves.ownsOdd = true;
    for (let i = 1; i < 200; i += 2) halves.domain.policy.adopt?.(halves.ref(`key:${i}`));
    for (let i = 0; i < 4000; i += 2) halves.set(`key:${i}`, 1000);
    expect(halves.evicted.filter((key) => Number(key.at(-1)) % 2 === 1)).toHaveLength(100);
    expect(halves.domain.policy.copyBytes).toBe(0);
    expect(halves.engine.arena.bytesOfCopies).toBe(0);
  });

  test('do not count toward the primary memory limit during a policy change', () => {
    const halves = new TwoHalves('lru', 16 * 1024 * 1024);
    halves.domain.account.bytesMax = 1024 * 1024;
    for (let i = 0; i < 1800; i++) expect(halves.set(`key:${i}`, 1000)).toBe(true);
    halves.engine.setPolicy(halves.domain, 'lfu');
    for (let turn = 0; turn < 100; turn++) halves.engine.maintain(16 * 1024);
    expect(halves.evicted).toEqual([]);
  });

  test('are accounted exactly after any sequence of operations', () => {
    const step = fc.record({
      kind: fc.constantFrom(
        ...([
          'set',
          'set',
          'set',
          'remove',
          'adopt',
          'persist',
          'outdate',
          'renew',
          'own',
          'policy',
          'maintain',
          'flush',
        ] as const),
      ),
      key: fc.integer({ min: 0, max: 60 }),
      bytes: fc.integer({ min: 0, max: 30_000 }),
    });
    fc.assert(
      fc.property(
        fc.constantFrom(...POLICY_NAMES),
        fc.array(step, { maxLength: 200, size: 'max' }),
        (policy, steps) => {
          const halves = new TwoHalves(policy);
          const { engine, domain } = halves;
          for (const { kind, key, bytes } of steps) {
            const ref = halves.ref(`key:${key}`);
            if (kind === 'set') halves.set(`key:${key}`, bytes);
            else if (kind === 'own') halves.ownsOdd = bytes % 2 === 0;
            else if (kind === 'policy') {
              engine.setPolicy(domain, POLICY_NAMES[bytes % POLICY_NAMES.length]);
            } else if (kind === 'maintain') engine.maintain(bytes);
            else if (kind === 'flush' && bytes % 8 === 0) engine.flush(domain);
            else if (ref !== 0 && kind === 'remove') engine.remove(domain, ref);
            else if (ref !== 0 && kind === 'persist') engine.setDeadline(domain, ref, 0);
            else if (ref !== 0 && kind === 'outdate') markOutdated(engine, domain, ref);
            else if (ref !== 0 && kind === 'renew') markRenewed(engine, ref);
            else if (ref !== 0) domain.policy.adopt?.(ref);
            let copies = 0;
            let all = 0;
            let [volatile, allVolatile] = [0, 0];
            let cursor = 0;
            do {
              cursor = engine.scan(domain, cursor, (found) => {
                all += engine.arena.recordBytes(found);
                if (engine.arena.hasDeadline(found)) allVolatile += engine.arena.recordBytes(found);
                if (engine.arena.isCopy(found)) copies += engine.arena.recordBytes(found);
                else if (engine.arena.hasDeadline(found))
                  volatile += engine.arena.recordBytes(found);
              });
            } while (cursor !== 0);
            expect(domain.policy.copyBytes).toBe(copies);
            expect(domain.account.bytes).toBe(all);
            expect([domain.volatileBytes, domain.allVolatileBytes]).toEqual([
              volatile,
              allVolatile,
            ]);
          }
          for (let turn = 0; turn < 100; turn++) engine.maintain(64 * 1024);
          expect(engine.arena.bytesOfCopies).toBe(domain.policy.copyBytes);
        },
      ),
      { numRuns: 15 * EFFORT },
    );
  });

  test('may exceed the memory limit of their domain', () => {
    const halves = new TwoHalves('lru');
    halves.domain.account.bytesMax = 10_000;
    expect(halves.set('own:2', 20_000)).toBe(false);
    expect(halves.set('copy:1', 20_000)).toBe(true);
  });

  test('have a reserved share of the memory', () => {
    const halves = new TwoHalves('lru');
    halves.engine.ownShare = 0.5;
    for (let i = 0; i < 4000; i += 2) halves.set(`key:${i}`, 1000);
    for (let i = 1; i < 600; i += 2) expect(halves.set(`key:${i}`, 1000)).toBe(true);
  });
});
