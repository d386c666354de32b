/** Quotas as clients see them, with full meta peers, nodes and proxies. */
import { describe, expect, test } from 'vitest';
import type { OperationInput } from '../../../meta/admin/index.ts';
import { AdminWorld } from '../../../../test/harness/simulated/meta.ts';
import { BACKGROUND_LIBRARY, slotOfKey } from '../../../model/index.ts';
import type { SimClient } from '../../../../test/harness/simulated/client.ts';
import { sampled } from '../../../../test/harness/effort.ts';
import { QuotaChecker } from './quota-checker.ts';

const NODES = ['n1', 'n2', 'n3'];
const QPS = 1000;
const VALUE_BYTES = 1000;
/** How often clients send a batch: under the quota, and in a flood. */
const BATCH_MS = 100;
const FLOOD_MS = 25;
/** About as many as an import sends at once. */
const BATCH_WRITES = 180;

type Quotas = Omit<OperationInput<'tenant.create'>, 'name'>;

/** The number of replies that these clients have received with this prefix. */
const count = (clients: readonly SimClient[], prefix: string): number =>
  clients.reduce(
    (sum, { replies }) => sum + replies.filter((it) => it.startsWith(prefix)).length,
    0,
  );

/** Three nodes, some proxies, and the tenant `shop`. */
class QuotaWorld extends AdminWorld {
  readonly members: readonly string[];
  readonly #secret: string;
  /** Reads that have returned the value, and reads refused by a quota. */
  served = 0;
  refused = 0;
  /** By member: a client, and a key that the member serves. */
  readonly #readers = new Map<string, { client: SimClient; key: string }>();

  constructor(proxies: number, quotas: Quotas) {
    super();
    this.members = [...NODES, ...['p1', 'p2', 'p3'].slice(0, proxies)];
    for (const name of this.members) this.addMember(name, NODES.includes(name) ? 'node' : 'proxy');
    this.until('shards are placed', () => this.leader.state.map.shards.length > 0);
    this.#secret = this.call('tenant.create', { name: 'shop', ...quotas }).secret;
    // Nodes that have just taken shards apply whole rates.
    this.run(3500);
  }

  pool(host: string, length: number): SimClient[] {
    return Array.from({ length }, () => this.connect(host, ['AUTH', 'shop', this.#secret]));
  }

  /** Stores a value for each member's reader, and lets the tenant become idle. */
  prepareReaders(): void {
    for (const member of this.members) {
      const [client] = this.pool(member, 1);
      const key = this.keyAt(member);
      this.#readers.set(member, { client, key });
      this.until('it has logged in', () => count([client], 'OK') === 1);
      client.send(['SET', key, 'v'.repeat(VALUE_BYTES)]);
      this.until('it is stored', () => count([client], 'OK') === 2);
    }
    this.run(2000);
  }

  /** Reads at the member as fast as a transfer may. Returns the part of the quota that it gets. */
  transfer(member: string, seconds: number, parts: Readonly<Record<string, number>>): number {
    const [client] = this.pool(member, 1);
    const request = ['GET', this.keyAt(member)];
    client.ask(['CLIENT', 'SETINFO', 'LIB-NAME', BACKGROUND_LIBRARY]);
    for (let ms = 0; ms < seconds * 1000; ms += FLOOD_MS) {
      client.send(...Array.from({ length: (QPS * FLOOD_MS) / 1000 }, () => request));
      this.read(FLOOD_MS / 1000, parts, FLOOD_MS);
    }
    return count([client], 'v') / seconds / QPS;
  }

  /** The number of a transfer's reads at the member that pass, if it waits as long as each refusal asks. */
  readPatiently(member: string, seconds: number): number {
    const [client] = this.pool(member, 1);
    client.ask(['CLIENT', 'SETINFO', 'LIB-NAME', BACKGROUND_LIBRARY]);
    let served = 0;
    for (const untilMs = this.nowMs + seconds * 1000; this.nowMs < untilMs;) {
      const refusal = /retry-after-ms=(\d+)/.exec(client.ask(['GET', this.keyAt(member)]));
      if (refusal === null) served++;
      else this.run(Number(refusal[1]));
    }
    return served;
  }

  /** Writes in pipelines, and repeats the refused writes, as an import does. Returns their rate. */
  restore(members: readonly string[], writes: number): number {
    const writers = members.map((member) => {
      const [client] = this.pool(member, 1);
      client.send(['CLIENT', 'SETINFO', 'LIB-NAME', BACKGROUND_LIBRARY]);
      return { client, request: ['SET', this.keyAt(member), 'v'.repeat(VALUE_BYTES)], open: 0 };
    });
    this.run(100);
    let ms = 0;
    for (let written = 0; written < writes; written += BATCH_WRITES) {
      for (const writer of writers) writer.open = BATCH_WRITES / members.length;
      while (writers.some(({ open }) => open > 0)) {
        for (const { client, request, open } of writers) {
          client.replies.length = 0;
          client.send(...Array.from({ length: open }, () => request));
        }
        for (; writers.some(({ client, open }) => client.replies.length < open); ms += 10)
          this.run(10);
        for (const writer of writers) writer.open -= count([writer.client], 'OK');
      }
    }
    return (1000 * writes) / ms;
  }

  /** @param parts reads per second for each member, as a fraction of `QPS` */
  read(seconds: number, parts: Readonly<Record<string, number>>, stepMs: number): number[] {
    return Array.from({ length: (seconds * 1000) / stepMs }, () => {
      for (const [member, { client, key }] of this.#readers) {
        const length = Math.round(((parts[member] ?? 0) * QPS * stepMs) / 1000);
        client.send(...Array.from({ length }, () => ['GET', key]));
      }
      this.run(stepMs);
      for (const { client } of this.#readers.values()) {
        this.served += count([client], 'v');
        this.refused += count([client], 'QUOTA');
        client.replies.length = client.received.length = 0;
      }
      return this.served;
    });
  }

  keyAt(member: string): string {
    const { map, nodes } = this.leader.state;
    for (let number = 0; ; number++) {
      const key = Buffer.from(`k${number}`);
      const slot = slotOfKey(key, 0, key.length);
      const primary = map.shards.find(({ slotLast }) => slot <= slotLast)?.primary;
      if (!NODES.includes(member) || (primary && nodes.get(primary)?.name) === member) {
        return key.toString();
      }
    }
  }
}

const RATES: ReadonlyArray<readonly [string, Quotas]> = [
  ['operations', { maxQps: QPS }],
  ['bandwidth', { maxBandwidthBytes: QPS * (VALUE_BYTES + 30) }],
];

test.each([1, 3])('an import at %i nodes gets most of a small bandwidth quota', (nodes) => {
  const world = new QuotaWorld(0, { maxBandwidthBytes: 100 * (VALUE_BYTES + 30) });
  world.restore(NODES.slice(0, nodes), 2 * BATCH_WRITES);
  const perSecond = world.restore(NODES.slice(0, nodes), 6 * BATCH_WRITES);
  expect(perSecond).toBeGreaterThan(70);
  expect(perSecond).toBeLessThan(110);
});

const evenly = (members: readonly string[], part: number): Record<string, number> =>
  Object.fromEntries(members.map((member) => [member, part / members.length]));

test.each([1, 2])('a transfer at any member gets a quota of %i requests a second', (maxQps) => {
  const world = new QuotaWorld(1, { maxQps });
  for (const member of world.members)
    expect(world.readPatiently(member, 12) / 12 / maxQps, member).toBeGreaterThan(0.65);
});

test.each(['n1', 'p1'])(
  'a transfer leaves a quota of 1 to an occasional client of %s',
  (member) => {
    const world = new QuotaWorld(1, { maxQps: 1 });
    const [client] = world.pool(member, 1);
    for (let round = 0; round < 6; round++) {
      client.send(['GET', world.keyAt(member)]);
      world.readPatiently('n2', 2.5);
    }
    // The first request is refused, and makes the leader move the share.
    expect(client.replies.slice(-5)).toEqual(Array.from({ length: 5 }, () => 'other'));
  },
);

describe.each(RATES)('a quota of %s', (quota, quotas) => {
  test.each(sampled([2, 1, 3], 3))('rejects nothing at low load, with %i proxies', (proxies) => {
    const world = new QuotaWorld(proxies, quotas);
    world.prepareReaders();
    const all = world.members.slice(NODES.length);
    const steps = [
      ...[{ p1: 0.3 }, { p1: 0.02 }, { p1: 0.4 }, { n1: 0.25 }, { p1: 0.2, n1: 0.1, n2: 0.1 }],
      ...[evenly(all, 0.48), { [all[proxies - 1]]: 0.25 }, evenly(NODES, 0.3), { p1: 0.25 }],
    ];
    const refusals = steps.map((parts) => {
      world.read(3, parts, BATCH_MS);
      return world.refused;
    });
    expect(refusals.join()).toBe(steps.map(() => 0).join());
    expect(world.served).toBeGreaterThan(7 * QPS);
    expect(world.call('tenant.show', { name: 'shop' }).usage.refused).toBeUndefined();
  });

  test.each(sampled(['p1', 'n1'], 1))(
    'is left to a transfer at %s, unless it is used',
    (member) => {
      const world = new QuotaWorld(2, quotas);
      world.prepareReaders();
      world.transfer(member, 2, {});
      const alone = world.transfer(member, 2, {});
      expect(alone).toBeGreaterThan(0.7);
      expect(alone).toBeLessThan(1.05);
      for (const other of ['p2', 'n2', member]) world.transfer(member, 2, { [other]: 0.12 });
      expect(world.refused).toBe(0);
    },
  );

  test('is reached, and exceeded by at most 5 % in any ten seconds @all', () => {
    const world = new QuotaWorld(2, quotas);
    world.prepareReaders();
    const served = [
      ...world.read(3, { p1: 0.05 }, FLOOD_MS),
      ...world.read(11, { p1: 1.2 }, FLOOD_MS),
      ...world.read(3, { p2: 0.3 }, FLOOD_MS),
      ...world.read(11, evenly(world.members, 2), FLOOD_MS),
    ];
    const steps = 10_000 / FLOOD_MS;
    const windows = served.slice(steps).map((total, at) => (total - served[at]) / (10 * QPS));
    expect(Math.max(...windows)).toBeLessThanOrEqual(1.05);
    expect(windows[(14_000 - 10_000) / FLOOD_MS - 1]).toBeGreaterThan(0.85);
    world.run(2000);
    const { refused } = world.call('tenant.show', { name: 'shop' }).usage;
    expect(refused).toMatchObject({ [quota]: expect.toSatisfy((times: number) => times > 0) });
  });
});

test('steady bursts of 0.3 seconds of the quota pass through one proxy at half the rate', () => {
  const world = new QuotaWorld(2, { maxQps: QPS });
  world.prepareReaders();
  world.read(6, { p1: 0.5 }, 600);
  const before = world.served;
  world.read(6, { p1: 0.5 }, 600);
  expect(world.served - before).toBe(3 * QPS);
});

describe('a quota of connections', () => {
  test.each(sampled([2, 1, 3], 3))('admits bursts far below it, with %i proxies', (proxies) => {
    const world = new QuotaWorld(proxies, { maxConnections: 120 });
    for (const [member, burst] of [
      ['p1', 42],
      ['n1', 2],
      [`p${proxies}`, 20],
    ] as const) {
      const clients = world.pool(member, burst);
      world.run(3000);
      expect(count(clients, 'OK'), member).toBe(burst);
    }
  });

  test.each([
    [20, 14],
    [20, 20],
    [100, 90],
    [200, 190],
  ])('of %i lets a pool of %i move between idle proxies', (maxConnections, size) => {
    const world = new QuotaWorld(2, { maxConnections });
    for (const [proxy, idleMs] of [
      ['p1', 500],
      ['p2', 10_000],
      ['p1', 0],
      ['p2', 0],
    ] as const) {
      const pool = world.pool(proxy, size);
      world.run(3000);
      expect(count(pool, 'OK'), proxy).toBe(size);
      world.run(2000);
      for (const client of pool) client.use((connection) => connection.close());
      world.run(idleMs);
    }
  });

  test('admits a full pool again soon after a refusal, once the old one is closed', () => {
    const world = new QuotaWorld(1, { maxConnections: 4 });
    for (const gapMs of [100, 1000, 2000, 3000, 0]) {
      const pool = world.pool('p1', 4);
      world.run(3000);
      // After traffic, the share of the proxy shrinks when the pool closes.
      pool[0].send('MGET a b c d e f'.split(' '));
      const beyond = world.pool('p1', 1);
      world.run(100);
      expect([count(pool, 'OK'), count(beyond, 'QUOTA')]).toEqual([4, 1]);
      for (const client of [...pool, ...beyond]) client.use((connection) => connection.close());
      world.run(gapMs);
    }
  });

  test('may refuse below the quota, but only just after a burst at one node @all', () => {
    const world = new QuotaWorld(0, { maxConnections: 30 });
    const [process, node] = [world.process('n1'), world.cacheNodes.get('n1') ?? expect.fail()];
    const checker = new QuotaChecker(world.simulation, new Map([[process, node]]));
    const burst = world.pool('n1', 40);
    world.run(100);
    checker.stepped(process, node);
    for (const client of burst) client.use((connection) => connection.close());
    world.run(100);
    checker.refusedConnection('shop');
    world.run(3000);
    expect(() => checker.refusedConnection('shop')).toThrow('it has 0 connections of 30');
  });

  test.each([0, 2])('holds after a node has taken over a shard, with %i proxies', (proxies) => {
    const members = NODES.length + proxies;
    const world = new QuotaWorld(proxies, { maxConnections: 10 * members });
    const before = world.members.flatMap((member) => world.pool(member, 9));
    world.run(3000);
    const primary = () => world.leader.state.map.shards[0].primary;
    const former = primary();
    world.call('shard.failover', { shard: 0 });
    world.until('the replica is promoted', () => primary() !== former);
    world.run(100);
    const after = world.members.flatMap((member) => world.pool(member, 9));
    world.run(5000);
    expect([count(before, 'OK'), count(after, 'OK')]).toEqual([9 * members, members]);
  });

  test('admits the clients of a failed node at the nodes that take over its shards', () => {
    const world = new QuotaWorld(0, { maxConnections: 30 });
    const clients = NODES.flatMap((node) => world.pool(node, 10));
    world.run(3000);
    const { epoch } = world.leader.state.map;
    world.process('n1').kill();
    world.until('its shards have failed over', () => world.leader.state.map.epoch > epoch);
    clients.push(...world.pool('n2', 5), ...world.pool('n3', 5));
    world.run(3000);
    expect(count(clients, 'OK')).toBe(40);
  });

  test('is never exceeded, and its refusals are reported for a minute @all', () => {
    const world = new QuotaWorld(2, { maxConnections: 40 });
    const clients = world.members.flatMap((member) => world.pool(member, 20));
    world.run(5000);
    const [admitted, connections] = [count(clients, 'OK'), count(clients, 'QUOTA connections')];
    expect([admitted, connections]).toEqual([40, 60]);
    const refused = () => world.call('tenant.show', { name: 'shop' }).usage.refused;
    expect(refused()).toEqual({ operations: 0, bandwidth: 0, connections });
    world.run(65_000);
    expect(refused()).toBeUndefined();
  });
});

test('a recreated tenant inherits neither hot keys nor rejections from the deleted one', () => {
  const world = new QuotaWorld(0, { maxQps: QPS });
  world.prepareReaders();
  world.read(3, { n1: 2 }, BATCH_MS);
  const seen = () => [
    world.call('hotkey.list', { tenant: 'shop', window: 'minute' }).hotKeys.length > 0,
    world.call('tenant.show', { name: 'shop' }).usage.refused !== undefined,
  ];
  expect(seen()).toEqual([true, true]);
  world.call('tenant.delete', { name: 'shop' });
  world.call('tenant.create', { name: 'shop' });
  world.run(3500);
  expect(seen()).toEqual([false, false]);
});
