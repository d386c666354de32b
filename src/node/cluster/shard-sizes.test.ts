import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asShardId, changeShards, shardBySlot, slotOfKey, splitShards } from '../../model/index.ts';
import { Engine, POLICY_NAMES, type Domain } from '../../engine/index.ts';
import { idOf, mapOf } from './test-support.ts';
import { ShardSizes } from './shard-sizes.ts';

const SHARDS = 8;
const BY_SLOT = shardBySlot(
  mapOf(
    1,
    Array.from({ length: SHARDS }, () => idOf('a')),
  ),
);

const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constant('set' as const),
      domain: fc.nat(1),
      key: fc.nat(60),
      length: fc.integer({ min: 0, max: 4000 }),
      ttlMs: fc.constantFrom(0, 0, 5, 50),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('remove' as const),
      domain: fc.nat(1),
      key: fc.nat(60),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('flush' as const), domain: fc.nat(1) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('wait' as const), ms: fc.nat(60) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('lead' as const),
      isLed: fc.array(fc.boolean(), { minLength: SHARDS, maxLength: SHARDS }),
    }),
  },
);

/** The actual totals, from a full scan. */
function counted(
  engine: Engine,
  domain: Domain,
  shard: number,
  bySlot = BY_SLOT,
): { items: number; bytes: number; volatileBytes: number } {
  const { arena } = engine;
  const found = { items: 0, bytes: 0, volatileBytes: 0 };
  let cursor = 0;
  do {
    cursor = domain.index.scan(cursor, (ref) => {
      const start = arena.keyStart(ref);
      const slot = slotOfKey(arena.octets(ref), start, start + arena.keyLength(ref));
      if (bySlot[slot] !== shard) return;
      found.items++;
      found.bytes += arena.recordBytes(ref);
      if (arena.hasDeadline(ref)) found.volatileBytes += arena.recordBytes(ref);
    });
  } while (cursor !== 0);
  return found;
}

test('counts match a full scan after any writes, deletes, expiries, evictions and flushes', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 120 }), (steps) => {
      const sizes = new ShardSizes({ after: () => expect.unreachable() });
      let draws = 7;
      const uint32 = (): number => (draws = (Math.imul(draws, 1_664_525) + 1_013_904_223) >>> 0);
      const random = { uint32, bytes: (length: number) => new Uint8Array(length) };
      // Small enough to cause evictions.
      const engine = new Engine({ memoryBytes: 1024 ** 2, random, records: sizes });
      sizes.watch(engine.arena);
      sizes.divide(BY_SLOT, SHARDS);
      engine.nowMs = 1000;
      const domains = [engine.addDomain(0, 'lru'), engine.addDomain(1, 'volatile-lru')];
      domains[0].account.bytesMax = 60_000;
      let isLed: readonly boolean[] = [];
      for (const one of steps) {
        if (one.kind === 'wait') {
          engine.nowMs += one.ms;
          engine.maintain(64 * 1024);
          continue;
        }
        if (one.kind === 'lead') {
          isLed = one.isLed;
          sizes.lead(
            mapOf(
              1,
              isLed.map((is) => idOf(is ? 'a' : 'b')),
            ),
            idOf('a'),
          );
          continue;
        }
        const domain = domains[one.domain];
        if (one.kind === 'flush') {
          engine.flush(domain);
          continue;
        }
        const key = Buffer.from(`key ${one.key}`);
        if (one.kind === 'set') {
          const deadline = one.ttlMs === 0 ? 0 : engine.nowMs + one.ttlMs;
          const value = new Uint8Array(one.length);
          engine.set(domain, key, 0, key.length, value, 0, value.length, deadline);
        } else {
          const ref = engine.find(domain, key, 0, key.length);
          if (ref !== 0) engine.remove(domain, ref);
        }
      }
      for (let shard = 0; shard < SHARDS; shard++) {
        const [one, other] = domains.map((domain) => counted(engine, domain, shard));
        expect(sizes.items(shard)).toBe(one.items + other.items);
        expect(sizes.bytes(shard)).toBe(one.bytes + other.bytes);
        expect(sizes.itemsOf(domains[1], shard)).toBe(other.items);
      }
      for (const domain of domains) {
        const led = { items: 0, bytes: 0, volatileBytes: 0 };
        for (const [shard, is] of isLed.entries()) {
          const { items, bytes, volatileBytes } = counted(engine, domain, shard);
          if (is) led.items += items;
          if (is) led.bytes += bytes;
          if (is) led.volatileBytes += volatileBytes;
        }
        expect(sizes.itemsLed(domain)).toBe(led.items);
        expect(domain.account.ownBytes).toBe(led.bytes);
        expect(domain.evictableBytes).toBe(domain.evictsAnyKey ? led.bytes : led.volatileBytes);
      }
    }),
    { numRuns: 60 },
  );
});

test('lead() reports a gain for a new shard, or for the same shard in a new epoch', () => {
  const sizes = new ShardSizes({ after: () => expect.unreachable() });
  const [self, other] = [idOf('a'), idOf('b')];
  const first = mapOf(1, [self, other]);
  const [own, foreign] = first.shards.map(({ id }) => id);
  const followed = changeShards(first, [{ id: own, replicas: [other] }]);
  const away = changeShards(followed, [{ id: own, primary: null }]);
  const back = changeShards(away, [{ id: own, primary: self }]);
  const left = changeShards(back, [{ id: foreign, primary: null }]);
  const taken = changeShards(left, [{ id: foreign, primary: self }]);
  // The node never sees the map in which it was not the primary.
  const given = [first, followed, back, left, taken].map((map) => sizes.lead(map, self));
  expect(given).toEqual([true, false, true, false, true]);
});

test('counts are exact after splits, whatever is written while the records are recounted', () => {
  const action = fc.constantFrom('split', 'step', 'step', 'add', 'remove', 'flush', 'lead');
  fc.assert(
    fc.property(
      fc.array(fc.tuple(action, fc.nat()), { minLength: 8, maxLength: 16 }),
      (actions) => {
        const steps: Array<() => void> = [];
        const sizes = new ShardSizes({ after: (_, callback) => steps.push(callback) });
        const random = { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) };
        const engine = new Engine({ memoryBytes: 16 * 1024 ** 2, random, records: sizes });
        const domains = [engine.addDomain(0, 'lru'), engine.addDomain(1, 'volatile-lru')];
        const self = idOf('a');
        let map = mapOf(1, [self]);
        const apply = (next: typeof map): void => {
          map = next;
          sizes.divide(shardBySlot(map), map.shards.length);
          sizes.lead(map, self);
        };
        const change = (domain: Domain, first: number, count: number, isRemoval = false): void => {
          for (let number = first; number < first + count; number++) {
            const key = Buffer.from(`key ${number}`);
            const ref = engine.find(domain, key, 0, key.length);
            const deadlineMs = (first + number) % 3 === 0 ? 2 ** 45 : 0;
            if (!isRemoval) engine.set(domain, key, 0, key.length, key, 0, first % 9, deadlineMs);
            else if (ref !== 0) engine.remove(domain, ref);
          }
        };
        sizes.watch(engine.arena);
        apply(map);
        for (const domain of domains) change(domain, 0, 6000);
        apply(splitShards(map, [asShardId(0)]));
        expect([sizes.isCounted(1), sizes.items(1)]).toEqual([false, 6000]);
        for (const [kind, number] of actions) {
          const [domain, id] = [domains[number % 2], asShardId(number % map.shards.length)];
          if (kind === 'step') steps.shift()?.();
          else if (kind === 'flush') engine.flush(domain);
          else if (kind === 'lead') apply(changeShards(map, [{ id, primary: idOf('b') }]));
          else if (kind !== 'split') change(domain, number % 7000, 2000, kind === 'remove');
          else if (map.shards.length < 6) apply(splitShards(map, [id]));
        }
        while (steps.length > 0) steps.shift()?.();
        const bySlot = shardBySlot(map);
        const ownBytes = [0, 0];
        let evictableBytes = 0;
        for (const { id, primary } of map.shards) {
          const [one, other] = domains.map((domain) => counted(engine, domain, id, bySlot));
          expect([sizes.items(id), sizes.bytes(id), sizes.itemsOf(domains[0], id)]).toEqual([
            one.items + other.items,
            one.bytes + other.bytes,
            one.items,
          ]);
          if (primary === self) [one, other].forEach(({ bytes }, at) => (ownBytes[at] += bytes));
          if (primary === self) evictableBytes += other.volatileBytes;
        }
        expect(domains.map(({ account }) => account.ownBytes)).toEqual(ownBytes);
        expect(domains[1].evictableBytes).toBe(evictableBytes);
      },
    ),
    { numRuns: 6 },
  );
});

test.each(POLICY_NAMES.filter((name) => name !== 'noeviction'))(
  'as soon as roles change in either direction, %s counts on exactly the keys that it can evict',
  (policy) => {
    const roles = fc.array(fc.boolean(), { minLength: SHARDS, maxLength: SHARDS });
    fc.assert(
      fc.property(roles, roles, roles, (before, after, hasTtls) => {
        const sizes = new ShardSizes({ after: () => expect.unreachable() });
        let isLed = before;
        const isOwn = (octets: Uint8Array, start: number, length: number): boolean =>
          isLed[BY_SLOT[slotOfKey(octets, start, start + length)]];
        const engine = new Engine({
          memoryBytes: 4 * 1024 ** 2,
          random: { uint32: () => 7, bytes: (length: number) => new Uint8Array(length) },
          records: sizes,
          isOwn: (_, ...key) => isOwn(...key),
        });
        const lead = (next: boolean[]): void => {
          isLed = next;
          const primaries = isLed.map((is) => idOf(is ? 'a' : 'b'));
          sizes.lead(mapOf(1, primaries), idOf('a'));
        };
        sizes.watch(engine.arena);
        sizes.divide(BY_SLOT, SHARDS);
        lead(before);
        const domain = engine.addDomain(0, policy);
        const value = new Uint8Array(200);
        for (let number = 0; number < 400; number++) {
          const key = Buffer.from(`key ${number}`);
          const hasTtl = hasTtls[BY_SLOT[slotOfKey(key, 0, key.length)]] && number % 3 === 0;
          engine.isApplying = !isOwn(key, 0, key.length);
          engine.set(domain, key, 0, key.length, value, 0, value.length, hasTtl ? 2 ** 45 : 0);
        }
        engine.isApplying = false;
        // No record is marked for its new role yet.
        lead(after);
        const { bytes, evictableBytes } = domain;
        domain.account.bytesMax = 1;
        engine.allocator.shrink(domain, 1, Infinity);
        expect(bytes - domain.bytes).toBe(evictableBytes);
      }),
      { numRuns: 20 },
    );
  },
);
