import { deepStrictEqual, strictEqual } from 'node:assert';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { CHUNK_BYTES, Engine, OtherTables } from '../../engine/index.ts';
import { sequence } from '../../engine/test-support.ts';
import { TrackingTable, type Reader, type TrackingLimits } from './tracking-table.ts';

const MIB = 1024 ** 2;
const engine = new Engine({ memoryBytes: 16 * MIB, random: sequence(1) });
const domains = [0, 1].map((id) => engine.addDomain(id, 'lru'));
const ROOMY: TrackingLimits = { keysMax: 1e6, bytesMax: 8 * MIB };

/** Each client reads from one domain, given by the first character of its name. */
const CLIENTS = ['0 a', '0 b', '0 c', '1 a', '1 b'] as const;
type Client = string;

/** The keys that each client has read, and the tracking table under test. */
class World {
  readonly table: TrackingTable<Client>;
  readonly #known = new Map<Client, Set<string>>();
  readonly #readers = new Map<Client, Reader<Client>>();

  constructor(limits: TrackingLimits, hash: Pick<Engine['hash'], 'of'> = engine.hash) {
    this.table = new TrackingTable(hash, new OtherTables(engine), () => limits, this.#reported);
  }

  /** Fails on an invalidation for a key that the client has not read, or on a duplicate. */
  readonly #reported = (key: Uint8Array, clients: readonly Client[]): void => {
    const name = Buffer.from(key).toString('latin1');
    for (const client of clients) strictEqual(this.#known.get(client)?.delete(name), true);
  };

  read(client: Client, key: string): void {
    const reader = this.#readers.get(client) ?? this.table.join(client);
    this.#readers.set(client, reader);
    this.#known.set(client, (this.#known.get(client) ?? new Set()).add(key));
    this.table.makeReady();
    this.table.add(domains[Number(client[0])], Buffer.from(key), 0, key.length, reader);
  }

  /** Asserts that exactly the clients that read the key are notified. */
  write(domain: number, key: string): void {
    const expected = [...this.#known]
      .filter(([client, keys]) => client.startsWith(`${domain}`) && keys.has(key))
      .map(([client]) => client);
    const clients = this.table.take(domains[domain], Buffer.from(key), 0, key.length) ?? [];
    deepStrictEqual(clients.toSorted(), expected.toSorted());
    this.#reported(Buffer.from(key), clients);
  }

  leave(client: Client): void {
    const reader = this.#readers.get(client);
    if (reader === undefined) return;
    this.table.leave(reader);
    this.#readers.delete(client);
    this.#known.delete(client);
  }

  flush(domain: number): void {
    this.table.forget(domains[domain]);
    for (const [client, keys] of this.#known) if (client.startsWith(`${domain}`)) keys.clear();
  }

  tidy(): void {
    while (this.table.tidy());
  }

  /** The number of distinct keys that connected clients have read. */
  get keys(): number {
    const names = [...this.#known].flatMap(([client, keys]) =>
      [...keys].map((key) => `${client[0]} ${key}`),
    );
    return new Set(names).size;
  }
}

/** Some differ only in the last byte, and the longest are never stored. */
const KEYS = [1, 20, 1000, 4096, 5000].flatMap((length) =>
  ['a', 'b'].map((last) => 'k'.repeat(length - 1) + last),
);

const step = fc.record({
  action: fc.constantFrom('read', 'read', 'read', 'write', 'leave', 'flush', 'tidy'),
  client: fc.constantFrom(...CLIENTS),
  key: fc.constantFrom(...KEYS),
});

function check(limits: TrackingLimits, hash: Pick<Engine['hash'], 'of'>): void {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
      const world = new World(limits, hash);
      for (const { action, client, key } of steps) {
        if (action === 'read') world.read(client, key);
        else if (action === 'write') world.write(Number(client[0]), key);
        else if (action === 'leave') world.leave(client);
        else if (action === 'flush') world.flush(Number(client[0]));
        else world.tidy();
      }
      world.tidy();
      strictEqual(world.table.keys, world.keys);
      strictEqual(world.table.keys <= limits.keysMax, true);
      world.table.clear();
    }),
  );
}

it('notifies each reader of a key once, for any key length', () => {
  check(ROOMY, engine.hash);
});

it('notifies each reader once when keys are evicted from the table', () => {
  check({ keysMax: 5, bytesMax: CHUNK_BYTES }, engine.hash);
});

it('notifies each reader once when all keys have the same hash', () => {
  check(ROOMY, { of: () => 7 });
});

const keyOf = (number: number): string => `key:${String(number).padStart(12, '0')}`;

it('uses few bytes per key, and frees them as keys are invalidated', () => {
  const world = new World(ROOMY);
  const before = engine.tables.bytesOfOthers;
  for (let i = 0; i < 20_000; i++) world.read(CLIENTS[i % 2], keyOf(i));
  expect(world.table.bytes / 20_000).toBeLessThan(70);
  for (let i = 0; i < 20_000; i++) if (i % 100 !== 0) world.write(0, keyOf(i));
  expect(world.table.keys).toBe(200);
  expect(world.table.bytes).toBeLessThan(300_000);
  world.table.clear();
  expect(engine.tables.bytesOfOthers).toBe(before);
});

it('stays within its memory limit, and shrinks when a limit is lowered', () => {
  const limits = { keysMax: 1e6, bytesMax: 30 * CHUNK_BYTES };
  const world = new World(limits);
  for (let i = 0; i < 20_000; i++) world.read('0 a', keyOf(i));
  expect(world.table.bytes).toBeLessThanOrEqual(limits.bytesMax);
  expect(world.table.keys).toBeGreaterThan(5000);
  limits.bytesMax = 10 * CHUNK_BYTES;
  world.tidy();
  expect(world.table.bytes).toBeLessThanOrEqual(20 * CHUNK_BYTES);
  limits.keysMax = 100;
  world.tidy();
  expect(world.table.keys).toBe(100);
  expect(world.table.keys).toBe(world.keys);
});

it('evicts the keys of the heaviest readers first', () => {
  const world = new World({ keysMax: 1e6, bytesMax: 10 * CHUNK_BYTES });
  for (let i = 0; i < 100; i++) world.read('1 a', keyOf(i));
  for (let i = 0; i < 20_000; i++) world.read('0 a', keyOf(i));
  let reported = 0;
  for (let i = 0; i < 100; i++) {
    reported += world.table.take(domains[1], Buffer.from(keyOf(i)), 0, 16)?.length ?? 0;
  }
  expect(reported).toBe(100);
});

it('removes disconnected clients, even from a key that is never written', () => {
  const world = new World(ROOMY);
  for (let client = 0; client < 1000; client++) world.read(`0 ${client}`, 'hot');
  expect(world.table.items).toBe(1000);
  for (let client = 0; client < 1000; client++) if (client % 100 !== 0) world.leave(`0 ${client}`);
  world.tidy();
  expect(world.table.items).toBe(10);
  world.write(0, 'hot');
  expect(world.table.items).toBe(0);
});
