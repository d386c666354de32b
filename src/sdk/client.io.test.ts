import { once } from 'node:events';
import { createServer } from 'node:net';
import fc from 'fast-check';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  freePort,
  redisServerIsMissing,
  startRedisServer,
  type RedisServer,
} from '../../test/harness/redis-server.ts';
import { slotOfKey } from '../model/index.ts';
import { clientRuntime } from '../base/runtime/node/client.ts';
import { connect } from './connect.ts';
import { CacheClient, type CacheOptions, DEFAULTS } from './index.ts';
import { startNode } from '../../test/harness/cachectl.ts';
import { CALM, SERVERS, type Server } from '../../test/harness/sdk-servers.ts';
import { until } from '../../test/harness/until.ts';

describe.each(SERVERS)('a client of %s', (_, start) => {
  let server: Server;
  let cache: CacheClient;
  beforeAll(async () => {
    server = await start();
    cache = await connect({ seeds: [`127.0.0.1:${server.port}`], ...CALM });
  });
  afterAll(async () => {
    await cache.close();
    await server[Symbol.asyncDispose]();
  });

  test('gets what was set, byte for byte', async () => {
    const bytes = fc.uint8Array({ maxLength: 200 });
    await fc.assert(
      fc.asyncProperty(
        fc.array(fc.tuple(bytes, bytes), { minLength: 1, maxLength: 20 }),
        async (entries) => {
          await cache.setMany(entries);
          const last = new Map(
            entries.map(([key, value]) => [Buffer.from(key).toString('hex'), value]),
          );
          const keys = entries.map(([key]) => key);
          const found = await cache.getMany(keys);
          expect(found.map((value) => value && Buffer.from(value))).toEqual(
            keys.map((key) => Buffer.from(last.get(Buffer.from(key).toString('hex')) ?? [])),
          );
        },
      ),
      { numRuns: 50 },
    );
  });

  test('round-trips a 1 MB value and UTF-8 text', async () => {
    const value = Buffer.alloc(1024 * 1024, 'abc');
    expect(await cache.set('big', value)).toBe(true);
    expect(value.equals((await cache.get('big')) ?? Buffer.alloc(0))).toBe(true);
    await cache.set('schlüssel', 'wört €');
    expect(Buffer.from((await cache.get('schlüssel')) ?? []).toString()).toBe('wört €');
  });

  test('returns undefined for a missing key, and whether delete removed a key', async () => {
    expect(await cache.get('missing')).toBeUndefined();
    expect(await cache.ttl('missing')).toBeUndefined();
    await cache.set('there', '1');
    expect(await cache.delete('there')).toBe(true);
    expect(await cache.delete('there')).toBe(false);
    expect(await cache.get('there')).toBeUndefined();
  });

  test('supports conditional sets with onlyIf', async () => {
    expect(await cache.set('once', '1', { onlyIf: 'present' })).toBe(false);
    expect(await cache.set('once', '1', { onlyIf: 'absent' })).toBe(true);
    expect(await cache.set('once', '2', { onlyIf: 'absent' })).toBe(false);
    expect(await cache.set('once', '3', { onlyIf: 'present' })).toBe(true);
    expect(String.fromCharCode(...((await cache.get('once')) ?? []))).toBe('3');
  });

  test('applies TTLs, and rejects invalid ones', async () => {
    await cache.set('short', 'x', { ttl: 30 });
    await cache.set('long', 'x', { ttl: '10m' });
    await cache.set('endless', 'x');
    expect(await cache.ttl('long')).toBeGreaterThan(500_000);
    expect(await cache.ttl('long')).toBeLessThanOrEqual(600_000);
    expect(await cache.ttl('endless')).toBe(Infinity);
    await expect.poll(() => cache.get('short')).toBeUndefined();
    for (const ttl of [0, -1, NaN, '10', 'soon', Infinity]) {
      await expect(cache.set('bad', 'x', { ttl })).rejects.toMatchObject({
        code: 'ERR_CACHECTL_VALUE',
        message: expect.stringContaining(
          `ttl is ${typeof ttl === 'string' ? `'${ttl}'` : JSON.stringify(ttl)}`,
        ),
      });
    }
    expect(await cache.get('bad')).toBeUndefined();
  });

  test('increments counters', async () => {
    const sums = await Promise.all(Array.from({ length: 100 }, () => cache.incr('hits')));
    expect(sums).toEqual(Array.from({ length: 100 }, (_one, index) => index + 1));
    expect(await cache.incr('hits', { by: -40 })).toBe(60);
    await expect(cache.incr('hits', { by: 0.5 })).rejects.toMatchObject({
      code: 'ERR_CACHECTL_VALUE',
    });
  });

  test('reports server errors and unsafe integer results', async () => {
    await cache.set('word', 'abc');
    await expect(cache.incr('word')).rejects.toMatchObject({
      code: 'ERR_CACHECTL_SERVER',
      message: expect.stringContaining('not an integer'),
    });
    await cache.set('huge', '9007199254740992');
    await expect(cache.incr('huge')).rejects.toMatchObject({
      code: 'ERR_CACHECTL_VALUE',
      message: expect.stringContaining('the sum is stored'),
    });
    expect(String(await cache.get('huge'))).toBe('9007199254740993');
  });

  test('accepts a batch that is larger than the in-flight limit', async () => {
    const seeds = [`127.0.0.1:${server.port}`];
    await using own = await connect({ seeds, ...CALM, callsPerNodeMax: 7 });
    const keys = Array.from({ length: 100 }, (_one, index) => `batch:${index}`);
    await own.setMany(keys.map((key) => [key, key]));
    expect((await own.getMany(keys)).map(String)).toEqual(keys);
  });

  test.each([5, true, null, undefined, {}, new Date(0), ['a'], 5n, new ArrayBuffer(1)])(
    'rejects %o as a key and as a value, and stays usable',
    async (mistake) => {
      const wrong = mistake as string;
      const refused = (name: string) => ({
        code: 'ERR_CACHECTL_VALUE',
        message: expect.stringMatching(new RegExp(`^${name} is .*text or a Uint8Array$`)),
      });
      await expect(cache.set('wrong', wrong)).rejects.toMatchObject(refused('value'));
      await expect(
        cache.setMany([
          ['wrong', 'x'],
          ['b', wrong],
        ]),
      ).rejects.toMatchObject(refused('value'));
      for (const call of [
        cache.set(wrong, 'x'),
        cache.get(wrong),
        cache.delete(wrong),
        cache.incr(wrong),
        cache.ttl(wrong),
        cache.getMany(['a', wrong]),
      ]) {
        await expect(call).rejects.toMatchObject(refused('key'));
      }
      expect(await cache.get('wrong')).toBeUndefined();
    },
  );

  test.each([
    [{ onlyIf: 'nx' }, "onlyIf is 'nx', which is not 'absent' or 'present'"],
    [{ EX: 5 }, "set has no option 'EX'; it has ttl, onlyIf, timeout, signal"],
    [60, 'the argument of set is 60'],
    [null, 'the argument of set is null'],
  ])('rejects options that would have no effect: %j', async (options, message) => {
    const call = cache.set('unstored', 'x', options as object);
    await expect(call).rejects.toMatchObject({
      code: 'ERR_CACHECTL_VALUE',
      message: expect.stringContaining(message),
    });
    expect(await cache.get('unstored')).toBeUndefined();
  });

  test('rejects a value that is too long for the node, and stays usable', async () => {
    const long = cache.set('too long', Buffer.alloc(600 * 1024 * 1024));
    await expect(long).rejects.toMatchObject({
      code: 'ERR_CACHECTL_VALUE',
      message: expect.stringMatching(/^value has 629145600 bytes, and the limit is \d+$/),
    });
    expect(await cache.get('too long')).toBeUndefined();
  });

  test('never reads the wall clock, so clock steps do not affect it', async () => {
    const wallUs = (): number => {
      throw new Error('the time of day was asked for');
    };
    const runtime = { ...clientRuntime, clock: { ...clientRuntime.clock, wallUs } };
    const seeds = [`127.0.0.1:${server.port}`];
    const own = await CacheClient.connect(runtime, { seeds, ...CALM, near: { maxBytes: '1mb' } });
    const read = { key: 'timeless', load: () => 1, ttl: '1m', grace: '1m', tags: ['t'] };
    for (let turn = 0; turn < 3; turn++) expect(await own.getOrSet(read)).toBe(1);
    const store = own.store<number>({ load: () => 1, save: () => {}, write: 'behind' });
    await store.set('timeless', 2);
    expect(await store.get('timeless')).toBe(2);
    expect(await own.ttl('timeless')).toBeGreaterThan(1_000);
    await own.close();
  });

  test('has methods that ignore the extra arguments from map and forEach', async () => {
    await cache.setMany([
      ['m1', '1'],
      ['m2', '2'],
    ]);
    const get: (key: string) => Promise<Uint8Array | undefined> = cache.get;
    const found = await Promise.all(['m1', 'm2'].map(get, cache));
    expect(found.map(String)).toEqual(['1', '2']);
    const removed: Array<Promise<boolean>> = [];
    new Set(['m1', 'm2']).forEach((...each) =>
      removed.push(Reflect.apply(cache.delete, cache, each)),
    );
    expect(await Promise.all(removed)).toEqual([true, true]);
  });

  test('fails to connect with a wrong secret', async () => {
    const seeds = [`127.0.0.1:${server.port}`];
    await expect(connect({ seeds, ...CALM, tenant: 'shop', secret: 'no' })).rejects.toMatchObject({
      code: 'ERR_CACHECTL_AUTH',
      message: expect.stringContaining("tenant 'shop'"),
    });
  });

  test('rejects calls once it is closed, and can be closed twice', async () => {
    const own = await connect({ seeds: [`127.0.0.1:${server.port}`], ...CALM });
    const last = own.set('last', 'x');
    await Promise.all([own.close(), own.close()]);
    expect(await last).toBe(true);
    await expect(own.get('last')).rejects.toMatchObject({ code: 'ERR_CACHECTL_CLOSED' });
  });
});

describe('a cache failure', () => {
  test('is a miss for reads and an error for writes, and is counted', async () => {
    await using server = await startNode();
    await using cache = await connect({ seeds: [`127.0.0.1:${server.port}`], timeout: '10s' });
    await server[Symbol.asyncDispose]();
    await expect.poll(() => cache.get('k').then(() => cache.stats().failures)).toBeGreaterThan(0);
    expect(await cache.getMany(['a', 'b'])).toEqual([undefined, undefined]);
    await expect(cache.set('k', 'v')).rejects.toMatchObject({ code: 'ERR_CACHECTL_CONNECT' });
    const { calls, failures, readsFailedAsMiss } = cache.stats();
    expect(calls).toBe(failures);
    expect(readsFailedAsMiss).toBe(failures - 1);
  });

  test("is reported within the call's timeout if the server does not respond", async () => {
    const all = '*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$0\r\n\r\n:';
    const server = createServer((socket) => {
      socket.once('data', () => socket.write(`${all}${socket.localPort}\r\n`));
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('no port');
    const silent = `127.0.0.1:${address.port}`;
    await using cache = await connect({ seeds: [silent], onReadError: 'throw' });
    await expect(cache.get('k', { timeout: 50 })).rejects.toMatchObject({
      code: 'ERR_CACHECTL_TIMEOUT',
      message: `${silent} has not answered in time`,
    });
    server.close();
  });

  test('while connecting names the address', async () => {
    const port = await freePort();
    await expect(connect({ seeds: [`127.0.0.1:${port}`] })).rejects.toMatchObject({
      code: 'ERR_CACHECTL_CONNECT',
      message: `127.0.0.1:${port}: cannot connect: ECONNREFUSED`,
    });
  });

  test.each([
    [undefined, 'the argument of connect is undefined'],
    [{}, 'seeds is undefined'],
    [{ seeds: [] }, 'seeds is []'],
    [{ seeds: '127.0.0.1:7400' }, "seeds is '127.0.0.1:7400'"],
    [{ seeds: [7400] }, 'seeds is 7400'],
    [{ seeds: ['h:1'], host: 'h' }, "connect has no option 'host'"],
    [{ seeds: ['h:1'], secret: 12345 }, 'secret is a number, but must be a string'],
    [{ seeds: ['h:1'], onReadError: 'null' }, "onReadError is 'null'"],
    [{ seeds: ['nowhere'] }, "seeds is 'nowhere'"],
    [{ seeds: ['h:1'], timeout: 0 }, 'timeout is 0'],
    [{ seeds: ['h:1'], timeout: '5 parsecs' }, "timeout is '5 parsecs'"],
    [{ seeds: ['h:1'], tenant: 'shop' }, "tenant 'shop' is given without its secret"],
    [{ seeds: ['h:1'], callsPerNodeMax: 0 }, 'callsPerNodeMax is 0'],
  ])('from invalid options is reported by connect: %j', async (options, message) => {
    await expect(connect(options as CacheOptions)).rejects.toMatchObject({
      code: 'ERR_CACHECTL_VALUE',
      message: expect.stringContaining(message),
    });
  });
});

describe.skipIf(redisServerIsMissing())('a client of a two-node Redis Cluster', () => {
  let servers: RedisServer[];
  let admins: Redis[];
  let cache: CacheClient;

  beforeAll(async () => {
    servers = await Promise.all([startClusterMember(), startClusterMember()]);
    admins = servers.map(({ port }) => new Redis(port, '127.0.0.1'));
    await admins[0].call('CLUSTER', 'ADDSLOTSRANGE', 0, 8191);
    await admins[1].call('CLUSTER', 'ADDSLOTSRANGE', 8192, 16383);
    const bus = /@(\d+)/.exec(String(await admins[1].call('CLUSTER', 'NODES')))?.[1] ?? '';
    await admins[0].call('CLUSTER', 'MEET', '127.0.0.1', servers[1].port, bus);
    for (const admin of admins) {
      const isDone = (info: string) => /state:ok[^]*known_nodes:2/.test(info);
      await until('the nodes have met', async () => admin.cluster('INFO'), { isDone });
    }
    cache = await connect({ seeds: [`127.0.0.1:${servers[1].port}`], ...CALM });
  }, 60_000);
  afterAll(async () => {
    await cache.close();
    for (const admin of admins) admin.disconnect();
    await Promise.all(servers.map((server) => server.stop()));
  });

  test('sends each key to the node that serves its slot, without being redirected', async () => {
    const keys = Array.from({ length: 200 }, (_, index) => `key:${index}`);
    await cache.setMany(keys.map((key) => [key, key]));
    const found = await cache.getMany(keys);
    expect(found.map((value) => String.fromCharCode(...(value ?? [])))).toEqual(keys);
    const sizes = await Promise.all(admins.map((admin) => admin.dbsize()));
    const lower = keys.filter((key) => slotOf(key) < 8192).length;
    expect(sizes).toEqual([lower, 200 - lower]);
    expect(cache.stats().redirections).toBe(0);
  });

  test('follows a MOVED redirect, and updates its slot map', async () => {
    const key = 'moving';
    const from = slotOf(key) < 8192 ? 0 : 1;
    const [source, target] = [admins[from], admins[1 - from]];
    // Only an import raises the target's epoch. Without it, gossip could hand the slot back.
    await target.cluster('SETSLOT', slotOf(key), 'IMPORTING', await source.cluster('MYID'));
    for (const admin of [target, source]) {
      await admin.cluster('SETSLOT', slotOf(key), 'NODE', await target.cluster('MYID'));
    }
    const before = cache.stats().redirections;
    expect(await cache.set(key, 'v')).toBe(true);
    expect(await target.get(key)).toBe('v');
    for (let call = 0; call < 10; call++) await cache.get(key);
    expect(cache.stats().redirections - before).toBe(1);
  });
});

function slotOf(key: string): number {
  return slotOfKey(Buffer.from(key), 0, Buffer.byteLength(key));
}

async function startClusterMember(): Promise<RedisServer> {
  const bus = await freePort();
  return startRedisServer('--cluster-enabled', 'yes', '--cluster-port', `${bus}`);
}

test('the defaults have the expected values', () => {
  expect(DEFAULTS).toEqual({
    timeout: 250,
    connectTimeout: 2_000,
    optional: false,
    onReadError: 'miss',
    callsPerNodeMax: 10_000,
    loadQueueMax: 1_000,
    hedge: false,
  });
});
