/** A proxy's clients share its connections to the nodes, which must be invisible to them. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PARAMETERS, type CacheNode } from '../../../src/node/index.ts';
import {
  roundRobin,
  startProxiedCluster,
  type ProxiedCluster,
} from '../../harness/proxied-cluster.ts';
import { until } from '../../harness/until.ts';
import { encodeAll, WireClient, type Request } from '../../harness/wire-client.ts';

/** They are spread over all three nodes. */
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const OK = '+OK\r\n';

let proxied: ProxiedCluster;
let nodes: readonly CacheNode[];
let epoch = 2;

beforeAll(async () => {
  proxied = await startProxiedCluster(3, { memoryBytes: 128 * 1024 ** 2 });
  ({ nodes } = proxied.cluster);
});

afterAll(async () => {
  await proxied[Symbol.asyncDispose]();
});

const open = async (): Promise<WireClient> => WireClient.to(proxied.port);
const all = async (client: WireClient, ...requests: Request[]): Promise<string[]> =>
  (await client.exchange(requests)).map(String);
const last = async (client: WireClient, ...requests: Request[]): Promise<string | undefined> =>
  (await all(client, ...requests)).at(-1);
const digestOf = (script: string): string => createHash('sha1').update(script).digest('hex');
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** How often the nodes together have executed a command. */
function callsOf(name: string): number {
  const commands = nodes.flatMap(({ table }) => [...table.all()]);
  return commands.reduce((sum, { fullName, calls }) => sum + (fullName === name ? calls : 0), 0);
}

/** Connections at the nodes that are blocked for this reason. */
function blockedBy(reason: string): number {
  const sessions = nodes.flatMap((node) => [...node.sessions.values()]);
  return sessions.filter(({ blocked }) => blocked?.reason === reason).length;
}

/** Moves all shards to other nodes, without their data. */
function moveAll(): void {
  epoch++;
  proxied.cluster.leader.pushMap(roundRobin(proxied.cluster, epoch, epoch));
}

async function untilMoved(): Promise<void> {
  const isThere = ({ cluster }: CacheNode): boolean => cluster?.routing.map.epoch === epoch;
  await until('all processes have the map', () => [proxied.node, ...nodes].every(isThere));
}

describe('a slow command', () => {
  test('with an endless reply delays no other client, and stops on disconnect', async () => {
    await using other = await open();
    await other.ask('SADD', '{s}et', 'a', 'b');
    const slow = connect({ host: '127.0.0.1', port: proxied.port });
    slow.write('SRANDMEMBER {s}et -2000000000\r\nINCR {s}after\r\n');
    await once(slow, 'data');
    const counts = await all(other, ...range(50).map(() => ['INCR', '{s}count']));
    expect(counts).toEqual(range(50).map((count) => `:${count + 1}\r\n`));
    expect(String(await other.ask('GET', '{s}after'))).toBe('$-1\r\n');
    slow.destroy();
    await expect.poll(() => blockedBy('steps')).toBe(0);
  });

  test('keeps the order of its own client, and no request is executed twice', async () => {
    await using slow = await open();
    await using other = await open();
    const members = 100_000;
    const chunks = range(members / 1000).map((chunk) => range(1000).map((at) => `${chunk}.${at}`));
    await slow.exchange(chunks.map((chunk) => ['SADD', '{z}in', ...chunk]));
    const before = callsOf('carry.detach');
    const store = ['ZUNIONSTORE', '{z}out', '1', '{z}in'];
    const own = all(slow, ['INCR', '{z}own'], store, ['ZCARD', '{z}out'], ['INCR', '{z}own']);
    const isDone = own.then(() => true);
    for (let count = 1; !(await Promise.race([isDone, Promise.resolve(false)])); count += 2) {
      const transaction = [['MULTI'], ['INCR', '{z}count'], ['EXEC']];
      const replies = await all(other, ['INCR', '{z}count'], ...transaction);
      expect([replies[0], replies[3]]).toEqual([`:${count}\r\n`, `*1\r\n:${count + 1}\r\n`]);
    }
    expect(await own).toEqual([':1\r\n', `:${members}\r\n`, `:${members}\r\n`, ':2\r\n']);
    expect(callsOf('carry.detach')).toBeGreaterThan(before);
    await slow.ask('DEL', '{z}in', '{z}out');
  });
});

describe('a blocking command', () => {
  test.each([[[]], [[['SET', 'first', '1']]]])(
    'is cancelled on the node when its client half-closes, after %j',
    async (earlier) => {
      await using client = await open();
      const socket = connect({ host: '127.0.0.1', port: proxied.port, allowHalfOpen: true });
      socket.end([...earlier, ['BLPOP', 'jobs', '0']].map((it) => `${it.join(' ')}\r\n`).join(''));
      expect(await text(socket)).toBe(OK.repeat(earlier.length));
      await expect.poll(() => blockedBy('key')).toBe(0);
      expect(await last(client, ['RPUSH', 'jobs', 'job'], ['LPOP', 'jobs'])).toBe('$3\r\njob\r\n');
    },
  );

  test('still returns an available element to a half-closed client', async () => {
    const socket = connect({ host: '127.0.0.1', port: proxied.port, allowHalfOpen: true });
    socket.end('RPUSH ready job\r\nBLPOP ready 0\r\n');
    expect(await text(socket)).toBe(':1\r\n*2\r\n$5\r\nready\r\n$3\r\njob\r\n');
  });

  test.each([
    ['RPUSH held job', 'BLPOP held 0'],
    ['RPUSH {held}from job', 'BLMOVE {held}from {held}to LEFT LEFT 0'],
    ['ZADD held:z 1 job', 'BZPOPMIN held:z 0'],
  ])('is answered wherever the proxy is descheduled: %s, %s', async (add, take) => {
    const { runtime } = proxied.node;
    const { clock } = runtime;
    const cell = new Int32Array(new SharedArrayBuffer(4));
    const monotonicUs = (): number => {
      Atomics.wait(cell, 0, 0, 3);
      return clock.monotonicUs();
    };
    Object.assign(runtime, { clock: { ...clock, monotonicUs } });
    onTestFinished(() => void Object.assign(runtime, { clock }));
    const socket = connect({ host: '127.0.0.1', port: proxied.port, allowHalfOpen: true });
    socket.end(`${add}\r\n${take}\r\n`);
    expect(await text(socket)).toContain('job');
  });

  test('gives a half-closed client the elements that take many steps to pop', async () => {
    await using client = await open();
    const members = Array.from({ length: 60_000 }, (_, at) => ['1', `${at}`]).flat();
    await client.exchange([['ZADD', 'many', ...members]]);
    const socket = connect({ host: '127.0.0.1', port: proxied.port, allowHalfOpen: true });
    socket.end('BZMPOP 0 1 many MIN COUNT 59999\r\n');
    expect((await text(socket)).match(/\*2\r\n/g)).toHaveLength(60_000);
  });

  test('gives a half-closed client its element if the request reaches the node in parts', async () => {
    await using client = await open();
    const keys = range(50_000).map((at) => `{wide}${at}`);
    await client.ask('RPUSH', '{wide}49999', 'job');
    const socket = connect({ host: '127.0.0.1', port: proxied.port, allowHalfOpen: true });
    socket.end(encodeAll([['BLPOP', ...keys, '0']]));
    expect(await text(socket)).toMatch(/job\r\n$/);
  });

  test('counts in INFO', async () => {
    await using worker = await open();
    await using client = await open();
    const popped = worker.ask('BLPOP', 'counted', '0');
    await expect.poll(() => blockedBy('key')).toBe(1);
    expect(String(await client.ask('INFO', 'clients'))).toContain('blocked_clients:1\r\n');
    await client.ask('RPUSH', 'counted', 'x');
    await popped;
    expect(String(await client.ask('INFO', 'clients'))).toContain('blocked_clients:0\r\n');
  });
});

describe('a script', () => {
  const WAYS: Record<string, (digest: string, key: string) => Request[]> = {
    'by itself': (digest, key) => [['EVALSHA', digest, '1', key]],
    'in a transaction': (digest, key) => [['MULTI'], ['EVALSHA', digest, '1', key], ['EXEC']],
    'in a transaction without keys': (digest) => [['MULTI'], ['EVALSHA', digest, '0'], ['EXEC']],
    'after WATCH': (digest, key) => [
      ['WATCH', key],
      ['MULTI'],
      ['EVALSHA', digest, '1', key],
      ['EXEC'],
    ],
  };

  test.each(Object.keys(WAYS))('sent with EVAL is known to all nodes: %s', async (way) => {
    await using client = await open();
    const script = `return 7 -- ${way}`;
    await client.ask('EVAL', script, '1', 'a');
    expect(String(await client.ask('SCRIPT', 'EXISTS', digestOf(script)))).toBe('*1\r\n:1\r\n');
    for (const key of KEYS) {
      expect(await last(client, ...WAYS[way](digestOf(script), key))).toMatch(/:7\r\n$/);
    }
    await client.ask('SCRIPT', 'FLUSH');
    expect(await last(client, ...WAYS[way](digestOf(script), 'a'))).toContain('NOSCRIPT');
  });

  test('is found by EVALSHA while its shard moves', async () => {
    await using client = await open();
    for (const round of range(20)) {
      const script = `return ${round}`;
      await client.ask('EVAL', script, '1', 'a');
      moveAll();
      const replies = await all(
        client,
        ...KEYS.map((key) => ['EVALSHA', digestOf(script), '1', key]),
      );
      expect(replies).toEqual(KEYS.map(() => `:${round}\r\n`));
    }
    await untilMoved();
  });
});

describe('a transaction', () => {
  test('runs in the database and protocol that its client has chosen since WATCH', async () => {
    await using client = await open();
    await using other = await open();
    const transaction = [['MULTI'], ['SET', '{w}1', 'x'], ['GET', '{w}none'], ['EXEC']];
    const changes = [
      ['WATCH', '{w}1'],
      ['SELECT', '1'],
      ['HELLO', '3'],
    ];
    expect(await last(client, ...changes, ...transaction)).toBe('*2\r\n+OK\r\n_\r\n');
    expect(String(await client.ask('EXISTS', '{w}1'))).toBe(':1\r\n');
    expect(await last(other, ['WATCH', '{w}1'], ['MULTI'], ['EXISTS', '{w}1'], ['EXEC'])).toBe(
      '*1\r\n:0\r\n',
    );
    await client.exchange([
      ['SELECT', '0'],
      ['WATCH', '{w}1'],
      ['SELECT', '1'],
    ]);
    await other.ask('SET', '{w}1', 'changed');
    expect(await last(client, ...transaction)).toBe('_\r\n');
  });

  test('runs in the namespace that its client has logged in to since WATCH', async () => {
    await using client = await open();
    await using other = await open();
    const login = ['AUTH', 'default/jobs', 'any'];
    const transaction = [['MULTI'], ['SET', 'placed', 'x'], ['EXEC']];
    expect(await last(client, ['WATCH', 'placed'], login, ...transaction)).toBe(`*1\r\n${OK}`);
    expect(String(await client.ask('EXISTS', 'placed'))).toBe(':1\r\n');
    expect(String(await other.ask('EXISTS', 'placed'))).toBe(':0\r\n');
  });

  test('selects a database only for its own client', async () => {
    await using client = await open();
    await using other = await open();
    const set = (value: string): Request => ['SET', 'selected', value];
    expect(await last(client, ['MULTI'], set('0'), ['SELECT', '0'], ['EXEC'])).toBe(
      `*2\r\n${OK}${OK}`,
    );
    const switching = [['MULTI'], ['SELECT', '2'], set('2'), ['SELECT', '99999'], ['EXEC']];
    expect(await last(client, ...switching, ['GET', 'selected'])).toBe('$1\r\n2\r\n');
    expect(String(await other.ask('GET', 'selected'))).toBe('$1\r\n0\r\n');
    expect(await last(other, ['WATCH', 'selected'], ['MULTI'], ['GET', 'selected'], ['EXEC'])).toBe(
      '*1\r\n$1\r\n0\r\n',
    );
  });

  test('may ask for a lease', async () => {
    await using client = await open();
    expect(await last(client, ['MULTI'], ['LEASE.GET', 'leased'], ['EXEC'])).toContain('miss-won');
  });

  test("counts the proxy's subscribers of what it publishes", async () => {
    await using client = await open();
    await using subscriber = await open();
    await subscriber.exchange([
      ['SUBSCRIBE', 'news'],
      ['PSUBSCRIBE', 'n*'],
    ]);
    const transaction = [['MULTI'], ['SET', 'a', '1'], ['PUBLISH', 'news', 'x'], ['EXEC']];
    expect(await last(client, ...transaction)).toBe(`*2\r\n${OK}:2\r\n`);
  });
});

test.each<[string, Request[]]>([
  ['MULTI', [['MULTI'], ['PTTL', 'read'], ['GET', 'read'], ['EXEC']]],
  ['MULTI with a write', [['MULTI'], ['SET', '{read}2', 'x'], ['GET', 'read'], ['EXEC']]],
  ['WATCH', [['WATCH', 'read'], ['MULTI'], ['GET', 'read'], ['EXEC']]],
  ['EVAL', [['EVAL', "return redis.call('GET', KEYS[1])", '1', 'read']]],
  ['a subcommand', [['OBJECT', 'ENCODING', 'read']]],
  ['XREAD', [['XREAD', 'STREAMS', 'read', '0']]],
])('a key that was read by %s is invalidated', async (_, requests) => {
  await using reader = await open();
  await using writer = await open();
  await reader.exchange([['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON'], ...requests]);
  await writer.exchange([
    ['SET', 'read', 'new'],
    ['DEL', 'read'],
  ]);
  await expect.poll(() => reader.pushes.join('')).toContain('\r\nread\r\n');
});

describe('a user', () => {
  function setRules(rules: string): void {
    const user = { tenant: 'default', name: 'u', rules, isOn: true, isOpen: true as const };
    proxied.cluster.leader.push('access', {
      users: [{ ...user, secrets: [], createdAtMs: 0 }],
      formerSecrets: [],
    });
  }

  async function loginWith(rules: string): Promise<WireClient> {
    setRules(rules);
    const hasRules = ({ cluster }: CacheNode): boolean =>
      cluster?.users.find('default', 'u')?.record.rules === rules;
    await until('all processes have the rules', () => [proxied.node, ...nodes].every(hasRules));
    const client = await open();
    expect(String(await client.ask('AUTH', 'u', 'any'))).toBe(OK);
    return client;
  }

  test("needs no permission for the proxy's internal commands, and gains none", async () => {
    await using admin = await open();
    const script = "return redis.call('DBSIZE')";
    await admin.exchange([
      ['FLUSHALL'],
      ['MSET', 'seen', '1', ...KEYS.flatMap((key) => [key, '1'])],
    ]);
    await admin.ask('EVAL', script, '1', 'a');
    await using client = await loginWith(
      '+scan +xread +randomkey +evalsha +watch +multi +exec +discard +get ~s* ~{s}*',
    );
    expect(
      await all(
        client,
        ['SCAN', '0', 'COUNT', '1000'],
        ['RANDOMKEY'],
        ['XREAD', 'BLOCK', '1', 'STREAMS', 's', '$'],
      ),
    ).toEqual(['*2\r\n$1\r\n0\r\n*1\r\n$4\r\nseen\r\n', '$4\r\nseen\r\n', '*-1\r\n']);
    await client.exchange([['WATCH', 's'], ['MULTI'], ['DISCARD']]);
    await admin.ask('SET', 's', '1');
    expect(await last(client, ['WATCH', '{s}2'], ['MULTI'], ['GET', '{s}2'], ['EXEC'])).toBe(
      '*1\r\n$-1\r\n',
    );
    const own = [
      ['DBSIZE'],
      ['CLUSTERSCAN', '0'],
      ['XREVRANGE', 's', '+', '-'],
      ['SCRIPT', 'LOAD', 'return 1'],
      ['UNWATCH'],
      ['CARRY.DETACH', '1'],
    ];
    for (const reply of await all(client, ...own)) expect(reply).toMatch(/^-NOPERM/);
    expect(String(await client.ask('EVALSHA', digestOf(script), '1', 's'))).toContain(
      'ACL failure in script',
    );
  });

  test('with full access has its blocked command fail when access is revoked', async () => {
    await using client = await loginWith('+@all ~* &*');
    const popped = client.ask('BLPOP', 'revoked', '0');
    await expect.poll(() => blockedBy('key')).toBe(1);
    setRules('+@all ~other');
    expect(String(await popped)).toMatch(/^-NOPERM/);
  });
});

describe('SCAN', () => {
  const names = range(3000).map((index) => `scanned:${index}`);

  /** @param between runs after each call */
  async function scanAll(client: WireClient, between = async (): Promise<void> => {}) {
    const found: string[] = [];
    let cursor = '0';
    do {
      const reply = String(await client.ask('SCAN', cursor, 'MATCH', 'scanned:*', 'COUNT', '100'));
      cursor = reply.split('\r\n')[2];
      expect(Number.isSafeInteger(Number(cursor))).toBe(true);
      found.push(...(reply.match(/scanned:\d+/g) ?? []));
      await between();
    } while (cursor !== '0');
    return found;
  }

  test('walks each node once', async () => {
    await using client = await open();
    await client.exchange([['FLUSHALL'], ...names.map((name) => ['SET', name, 'x'])]);
    const before = callsOf('clusterscan');
    expect((await scanAll(client)).toSorted()).toEqual(names.toSorted());
    expect(callsOf('clusterscan') - before).toBeLessThan(names.length / 100 + 10);
  });

  test('finds all keys even if shards move between calls', async () => {
    await using client = await open();
    const cluster = proxied.node.cluster ?? assert.fail();
    const { featureVersion } = cluster;
    onTestFinished(() => void (cluster.featureVersion = featureVersion));
    let calls = 0;
    const found = await scanAll(client, async () => {
      if (++calls % 10 !== 0 || calls > 20) return;
      moveAll();
      await untilMoved();
      // In the cursor of earlier versions, one in 32 pairs of nodes has the same mark.
      cluster.featureVersion = 4;
      await client.exchange(names.map((name) => ['SET', name, 'x']));
    });
    expect(new Set(found).size).toBe(names.length);
  });
});

describe('CONFIG SET', () => {
  const valueOf = async (client: WireClient, name: string): Promise<string> =>
    String(await client.ask('CONFIG', 'GET', name)).split('\r\n')[4];

  test('is read back for every parameter, or refused', async () => {
    await using client = await open();
    for (const { name } of PARAMETERS.filter(({ write }) => write !== undefined)) {
      const before = await valueOf(client, name);
      const wanted = String(Number(before) + 7);
      const reply = String(await client.ask('CONFIG', 'SET', name, wanted));
      expect(await valueOf(client, name), name).toBe(reply === OK ? wanted : before);
      expect(String(await client.ask('CONFIG', 'SET', name, before)), name).toBe(OK);
    }
  });

  test("limits the proxy's clients, and not its connections to nodes", async () => {
    await using client = await open();
    expect(String(await client.ask('CONFIG', 'SET', 'maxclients', '1', 'timeout', '1'))).toBe(OK);
    await using late = await open();
    expect(String(await late.ask('PING'))).toMatch(/max number of clients|closed/);
    expect(String(await client.ask('SET', 'a', '1'))).toBe(OK);
    await expect.poll(() => client.isClosed).toBe(true);
    await using next = await open();
    expect(String(await next.ask('CONFIG', 'SET', 'maxclients', '10000', 'timeout', '0'))).toBe(OK);
  });

  test('keeps the proportions of maxmemory while the shard map lags behind @all', async () => {
    await using client = await open();
    for (let change = 0; change < 200; change++) {
      const each = change % 2 === 0 ? 40 : 400;
      expect(String(await client.ask('CONFIG', 'SET', 'maxmemory', `${3 * each}mb`))).toBe(OK);
      expect(nodes.map(({ engine }) => engine.memoryBytes / 1024 ** 2)).toEqual([each, each, each]);
    }
  });

  test('divides maxmemory among the nodes, and changes nothing if one parameter is refused', async () => {
    await using client = await open();
    expect(String(await client.ask('CONFIG', 'SET', 'maxmemory', '300mb'))).toBe(OK);
    expect(nodes.map(({ engine }) => engine.memoryBytes)).toEqual(nodes.map(() => 100 * 1024 ** 2));
    for (const refused of [
      ['requirepass', 'secret'],
      ['no-such-parameter', '1'],
      ['maxclients', 'x'],
    ]) {
      const changes = ['timeout', '99', 'maxmemory', '240mb', ...refused];
      expect(String(await client.ask('CONFIG', 'SET', ...changes))).toMatch(/^-ERR/);
      expect(await valueOf(client, 'timeout')).toBe('0');
      expect(await valueOf(client, 'maxmemory')).toBe(String(300 * 1024 ** 2));
    }
  });
});

test('INFO adds up the memory of the nodes, and its ratios are those of the sums', async () => {
  await using client = await open();
  await client.ask('SET', 'large', 'x'.repeat(900_000));
  const info = String(await client.ask('INFO', 'memory'));
  const field = (name: string): number =>
    Number.parseFloat(new RegExp(`^${name}:(.*)`, 'm').exec(info)?.[1] ?? '');
  const used = field('used_memory');
  const resident = nodes.reduce((sum, node) => sum + node.processFacts().residentBytes, 0);
  expect(field('used_memory_rss')).toBe(resident);
  expect(field('used_memory_peak')).toBeGreaterThanOrEqual(used);
  expect(field('mem_fragmentation_ratio')).toBeCloseTo(resident / used, 1);
  expect(field('used_memory_peak_perc')).toBeCloseTo((100 * used) / field('used_memory_peak'), 1);
  expect(field('used_memory_dataset_perc')).toBeCloseTo(
    (100 * field('used_memory_dataset')) / used,
    1,
  );
});

test('SLOWLOG GET returns as many entries as it is asked for', async () => {
  await using client = await open();
  await client.ask('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
  await client.exchange(range(5).flatMap(() => KEYS.map((key) => ['GET', key])));
  await client.ask('CONFIG', 'SET', 'slowlog-log-slower-than', '10000');
  const headers = (await all(client, ['SLOWLOG', 'GET', '1'], ['SLOWLOG', 'GET'])).map(
    (it) => it.split('\r\n')[0],
  );
  expect(headers).toEqual(['*1', '*10']);
});

test.each([5.2, 6, 7.9])('a value of %d MiB passes through every write path', async (mebibytes) => {
  await using client = await open();
  const value = Buffer.alloc(Math.floor(mebibytes * 1024 ** 2), '$');
  const script = "return redis.call('SET', KEYS[1], ARGV[1])";
  const writes: Request[][] = [
    [['SET', 'a', value]],
    [['MSET', 'b', 'x', 'a', value]],
    [['WATCH', 'a'], ['MULTI'], ['SET', 'a', value], ['EXEC']],
    [['EVAL', script, '1', 'a', value]],
  ];
  for (const requests of writes) {
    expect(await last(client, ['DEL', 'a'], ...requests, ['STRLEN', 'a'])).toBe(
      `:${value.length}\r\n`,
    );
  }
  expect((await client.ask('GET', 'a')).subarray(-value.length - 2, -2).equals(value)).toBe(true);
});
