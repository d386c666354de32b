/** Quotas as clients see them, with whole meta peers, nodes and proxies. */
import { describe, expect, test } from 'vitest';
import type { OperationInput } from '../../../meta/admin/index.ts';
import { AdminWorld } from '../../../meta/admin/test-support.ts';
import { PORT, startMember } from '../../../proxy/test-support.ts';
import { encodeRequest } from '../../../base/resp/index.ts';
import { OutputBuffer, type Connection, type Runtime } from '../../../base/runtime/index.ts';
import { slotOfKey } from '../../../model/index.ts';

const NODES = ['n1', 'n2', 'n3'];
const QPS = 1000;
const VALUE_BYTES = 1000;
/** How often clients send a batch: under the quota, and in a flood. */
const BATCH_MS = 100;
const FLOOD_MS = 25;

type Quotas = Omit<OperationInput<'tenant.create'>, 'name'>;

class Client {
  connection: Connection | undefined;
  /** Status and error replies. */
  received = '';
  values = 0;

  constructor(runtime: Runtime, host: string, secret: string) {
    const onConnect = (connection: Connection): void => {
      this.connection = connection;
      connection.start({
        onData: (bytes, start, end) => {
          const text = Buffer.from(bytes.subarray(start, end)).toString();
          this.values += text.split('$').length - 1;
          this.received += text.replaceAll(/[v$\d\r\n]+/g, '');
        },
        onDrain() {},
        onEnd() {},
        onClose() {},
      });
      this.send(1, 'AUTH', 'shop', secret);
    };
    runtime.network.connect({ host, port: PORT }, { onConnect, onError: () => {} });
  }

  send(times: number, ...words: string[]): void {
    const output = new OutputBuffer();
    for (let sent = 0; sent < times; sent++) encodeRequest(output, words);
    if (times > 0) this.connection?.send(output);
  }

  count(reply: string): number {
    return this.received.split(reply).length - 1;
  }
}

/** Three nodes, some proxies, and the tenant `shop`. */
class QuotaWorld extends AdminWorld {
  readonly members: readonly string[];
  readonly #secret: string;
  #runtime: Runtime | undefined;
  /** By member: a client, and a key that the member serves. */
  readonly #readers = new Map<string, { client: Client; key: string }>();

  constructor(proxies: number, quotas: Quotas) {
    super();
    this.members = [...NODES, ...['p1', 'p2', 'p3'].slice(0, proxies)];
    for (const name of this.members) {
      this.add(name, 0, (runtime) =>
        startMember(runtime, name, NODES.includes(name) ? 'node' : 'proxy'),
      );
    }
    this.add('client', 0, (runtime) => (this.#runtime = runtime));
    this.until('shards are placed', () => this.leader.state.map.shards.length > 0);
    this.#secret = this.call('tenant.create', { name: 'shop', ...quotas }).secret;
    // Nodes that have just taken shards apply the whole quota.
    this.run(3500);
  }

  connect(host: string, count: number): Client[] {
    const runtime = this.#runtime;
    if (runtime === undefined) throw new Error('the client has not started');
    return Array.from({ length: count }, () => new Client(runtime, host, this.#secret));
  }

  /** Stores a value for each member's reader, and lets the tenant become idle. */
  prepareReaders(): void {
    for (const member of this.members) {
      const [client] = this.connect(member, 1);
      const key = this.#keyAt(member);
      this.#readers.set(member, { client, key });
      this.until('it has logged in', () => client.count('+OK') === 1);
      client.send(1, 'SET', key, 'v'.repeat(VALUE_BYTES));
      this.until('it is stored', () => client.count('+OK') === 2);
    }
    this.run(2000);
  }

  /** @param parts by member: reads a second, as a part of `QPS` */
  read(seconds: number, parts: Readonly<Record<string, number>>, stepMs: number): number[] {
    return Array.from({ length: (seconds * 1000) / stepMs }, () => {
      for (const [member, { client, key }] of this.#readers) {
        client.send(Math.round(((parts[member] ?? 0) * QPS * stepMs) / 1000), 'GET', key);
      }
      this.run(stepMs);
      return this.served;
    });
  }

  /** Reads that have returned the value. */
  get served(): number {
    return [...this.#readers.values()].reduce((sum, { client }) => sum + client.values, 0);
  }

  count(reply: string): number {
    return [...this.#readers.values()].reduce((sum, { client }) => sum + client.count(reply), 0);
  }

  #keyAt(member: string): string {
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

const evenly = (members: readonly string[], part: number): Record<string, number> =>
  Object.fromEntries(members.map((member) => [member, part / members.length]));

describe.each(RATES)('a quota of %s', (quota, quotas) => {
  test.each([1, 2, 3])('refuses nothing far below it, with %i proxies', (proxies) => {
    const world = new QuotaWorld(proxies, quotas);
    world.prepareReaders();
    const all = world.members.slice(NODES.length);
    const steps = [
      ...[{ p1: 0.3 }, { p1: 0.02 }, { p1: 0.4 }, { n1: 0.25 }, { p1: 0.2, n1: 0.1, n2: 0.1 }],
      ...[evenly(all, 0.48), { [all[proxies - 1]]: 0.25 }, evenly(NODES, 0.3), { p1: 0.25 }],
    ];
    const refusals = steps.map((parts) => {
      world.read(3, parts, BATCH_MS);
      return world.count('-QUOTA');
    });
    expect(refusals.join()).toBe(steps.map(() => 0).join());
    expect(world.served).toBeGreaterThan(7 * QPS);
    expect(world.call('tenant.show', { name: 'shop' }).usage.refused).toBeUndefined();
  });

  test('is reached, and exceeded by at most 5 % in any ten seconds', () => {
    const world = new QuotaWorld(2, quotas);
    world.prepareReaders();
    const served = [
      ...world.read(3, { p1: 0.05 }, FLOOD_MS),
      ...world.read(11, { p1: 1.2 }, FLOOD_MS),
      ...world.read(3, { p2: 0.3 }, FLOOD_MS),
      ...world.read(11, evenly(world.members, 2), FLOOD_MS),
    ];
    const steps = 10_000 / FLOOD_MS;
    const windows = served.slice(steps).map((count, at) => (count - served[at]) / (10 * QPS));
    expect(Math.max(...windows)).toBeLessThanOrEqual(1.05);
    expect(windows[(14_000 - 10_000) / FLOOD_MS - 1]).toBeGreaterThan(0.85);
    world.run(2000);
    const { refused } = world.call('tenant.show', { name: 'shop' }).usage;
    expect(refused).toMatchObject({ [quota]: expect.toSatisfy((count: number) => count > 0) });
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
  const count = (clients: readonly Client[], reply: string): number =>
    clients.reduce((sum, client) => sum + client.count(reply), 0);

  test.each([1, 2, 3])('admits bursts far below it, with %i proxies', (proxies) => {
    const world = new QuotaWorld(proxies, { maxConnections: 120 });
    for (const [member, burst] of [
      ['p1', 42],
      ['n1', 2],
      [`p${proxies}`, 20],
    ] as const) {
      const clients = world.connect(member, burst);
      world.run(3000);
      expect(count(clients, '+OK'), member).toBe(burst);
    }
  });

  test.each([
    [20, 14],
    [20, 20],
    [100, 90],
    [200, 190],
  ])('of %i follows a pool of %i from one idle proxy to another', (maxConnections, size) => {
    const world = new QuotaWorld(2, { maxConnections });
    for (const [proxy, idleMs] of [
      ['p1', 500],
      ['p2', 10_000],
      ['p1', 0],
      ['p2', 0],
    ] as const) {
      const pool = world.connect(proxy, size);
      world.run(3000);
      expect(count(pool, '+OK'), proxy).toBe(size);
      world.run(2000);
      for (const client of pool) client.connection?.close();
      world.run(idleMs);
    }
  });

  test('admits a full pool again soon after a refusal, once the old one is closed', () => {
    const world = new QuotaWorld(1, { maxConnections: 4 });
    for (const gapMs of [100, 1000, 2000, 3000, 0]) {
      const pool = world.connect('p1', 4);
      world.run(3000);
      // After traffic, the share of the proxy shrinks when the pool closes.
      pool[0].send(1, 'MGET', ...'a b c d e f'.split(' '));
      const beyond = world.connect('p1', 1);
      world.run(100);
      expect([count(pool, '+OK'), count(beyond, '-QUOTA')]).toEqual([4, 1]);
      for (const client of [...pool, ...beyond]) client.connection?.close();
      world.run(gapMs);
    }
  });

  test('is never exceeded, and its refusals are reported for a minute', () => {
    const world = new QuotaWorld(2, { maxConnections: 40 });
    const clients = world.members.flatMap((member) => world.connect(member, 20));
    world.run(5000);
    const [admitted, connections] = [count(clients, '+OK'), count(clients, '-QUOTA connections')];
    expect([admitted, connections]).toEqual([40, 60]);
    const refused = () => world.call('tenant.show', { name: 'shop' }).usage.refused;
    expect(refused()).toEqual({ operations: 0, bandwidth: 0, connections });
    world.run(65_000);
    expect(refused()).toBeUndefined();
  });
});

test('a new tenant inherits neither hot keys nor refusals from a deleted one of its name', () => {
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
