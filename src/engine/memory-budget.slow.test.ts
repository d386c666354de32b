import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Domain } from './domain.ts';
import { Engine } from './engine.ts';
import { TURN_BYTES } from './housekeeping.ts';
import { OtherTables } from './other-tables.ts';
import { CHUNK_BYTES, type PolicyName } from './policy/index.ts';
import { sequence, store } from './test-support.ts';

const MIB = 1024 ** 2;
const FREED_BYTES = 6000;

const keyOf = (at: number): Buffer => Buffer.from(`key:${`${at}`.padStart(7, '0')}`);

/** Writes as a command does. @returns whether the write was admitted and stored */
function write(engine: Engine, domain: Domain, at: number, value: Buffer): boolean {
  if (engine.allocator.isFull(domain)) return false;
  return store(engine, domain, keyOf(at), value);
}

function tick(engine: Engine): void {
  engine.nowMs += 1000;
  engine.maintain(TURN_BYTES);
}

/** Deletes the first keys. @returns how many */
function free(engine: Engine, domain: Domain): number {
  const target = domain.bytes - FREED_BYTES;
  let count = 0;
  while (domain.bytes > target) {
    const key = keyOf(count++);
    engine.remove(domain, engine.find(domain, key, 0, key.length));
  }
  return count;
}

interface Full {
  seed: number;
  memoryBytes: number;
  policy: PolicyName;
  valueBytes: number;
}

const full = fc.record<Full>({
  seed: fc.integer(),
  // From 2 MiB, the tolerated growth covers two tables that grow at once.
  memoryBytes: fc.integer({ min: 2 * MIB, max: 5 * MIB }),
  policy: fc.constantFrom('noeviction', 'volatile-lru', 'volatile-ttl'),
  valueBytes: fc.constantFrom(20, 100, 500, 2000),
});

/** The smallest limit, and one at which the last writes add a chunk to the key index. */
const EXAMPLES = [
  { memoryBytes: MIB, valueBytes: 2000 },
  { memoryBytes: 3_839_219, valueBytes: 20 },
].map((sizes): [Full] => [{ seed: 0, policy: 'noeviction', ...sizes }]);

/** Each grows a table without adding a record. The last write may have grown the index. */
const GROWTH: Record<string, (engine: Engine, domain: Domain) => void> = {
  'the key index': () => {},
  'the hit rate estimates': (engine, domain) => {
    tick(engine);
    for (let at = 1; at <= 100; at++) {
      const key = keyOf(domain.items - at);
      engine.read(domain, key, 0, key.length);
    }
  },
  'client tracking': (engine) => void new OtherTables(engine).take(),
};

test.for(Object.keys(GROWTH))('freed memory on a full node does not go to %s', (table) => {
  fc.assert(
    fc.property(full, ({ seed, memoryBytes, policy, valueBytes }) => {
      const engine = new Engine({ memoryBytes, random: sequence(seed) });
      const domain = engine.addDomain(0, policy);
      const value = Buffer.alloc(valueBytes);
      let keys = 0;
      while (write(engine, domain, keys, value)) keys++;
      const freed = free(engine, domain);
      GROWTH[table](engine, domain);
      tick(engine);
      for (let at = 0; at < freed; at++) expect(write(engine, domain, at, value)).toBe(true);
      expect(engine.report().usedBytes).toBeLessThanOrEqual(memoryBytes);
    }),
    { numRuns: 25, examples: EXAMPLES },
  );
});

function filled(policy: PolicyName) {
  const engine = new Engine({ memoryBytes: 2 * MIB, random: sequence(0) });
  const domain = engine.addDomain(0, policy);
  const value = Buffer.alloc(2000);
  let keys = 0;
  while (domain.evicted === 0 && write(engine, domain, keys, value)) keys++;
  return { engine, domain, writeNext: () => write(engine, domain, ++keys, value) };
}

test('a limit that is lowered by less than the tolerated growth still applies', () => {
  const { engine, domain, writeNext } = filled('noeviction');
  free(engine, domain);
  engine.setMemoryBytes(2 * MIB - 2 * FREED_BYTES);
  expect(writeNext()).toBe(false);
});

test('a node that evicts frees memory for its tables, and keeps its reserve', () => {
  const { engine, domain, writeNext } = filled('lru');
  const before = domain.bytes;
  new OtherTables(engine).take();
  for (let turn = 0; turn < 3; turn++) {
    engine.report();
    writeNext();
  }
  engine.report();
  for (let turn = 0; turn < 10; turn++) writeNext();
  expect(domain.bytes).toBeLessThan(before - CHUNK_BYTES / 2);
});
