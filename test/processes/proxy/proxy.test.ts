/** A proxy in front of three nodes, which its clients see as a single server. */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CacheNode } from '../../../src/node/index.ts';
import {
  roundRobin,
  startProxiedCluster,
  type ProxiedCluster,
} from '../../harness/proxied-cluster.ts';
import { StringModel } from '../../harness/string-model.ts';
import { until } from '../../harness/until.ts';
import { encodeAll, WireClient } from '../../harness/wire-client.ts';

let proxied: ProxiedCluster;

beforeAll(async () => {
  proxied = await startProxiedCluster();
});

afterAll(async () => {
  await proxied[Symbol.asyncDispose]();
});

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const key = fc.constantFrom(...KEYS);
const keys = fc.array(key, { minLength: 1, maxLength: 6 });
const value = fc.oneof(
  fc.string({ unit: 'grapheme-ascii', maxLength: 40 }),
  // Longer than one forwarded chunk.
  fc.integer({ min: 1, max: 200_000 }).map((length) => 'x'.repeat(length)),
);
const request = fc.oneof(
  { weight: 3, arbitrary: fc.tuple(fc.constant('SET'), key, value) },
  { weight: 3, arbitrary: fc.tuple(fc.constant('GET'), key) },
  fc.tuple(fc.constant('APPEND'), key, fc.constant('x')),
  keys.map((some) => ['MGET', ...some]),
  keys.map((some) => ['DEL', ...some]),
  keys.map((some) => ['EXISTS', ...some]),
  fc
    .array(fc.tuple(key, value), { minLength: 1, maxLength: 4 })
    .map((pairs) => ['MSET', ...pairs.flat()]),
  fc.constant(['ECHO', 'here']),
  fc.constant(['DBSIZE']),
  fc.constantFrom(['SELECT', '0'], ['SELECT', '1']),
);

test('any pipeline gets one reply per request, in order', async () => {
  await using client = await WireClient.to(proxied.port);
  await fc.assert(
    fc.asyncProperty(fc.array(request, { minLength: 1, maxLength: 40 }), async (requests) => {
      const model = new StringModel();
      await client.exchange([['FLUSHALL'], ['SELECT', '0']]);
      const replies = await client.exchange(requests);
      expect(replies.map(String)).toEqual(requests.map((one) => model.reply(one)));
    }),
    { numRuns: 150 },
  );
});

test('a request with malformed key arguments gets ERR, whichever slot they hash to', async () => {
  await using client = await WireClient.to(proxied.port);
  for (const word of KEYS) {
    for (const words of [
      ['XREAD', 'COUNT', '1', 'STREAMS', word],
      ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '1', 'STREAMS', word],
      ['XREAD', 'COUNT', word, 'STREAMS'],
      ['BLMPOP', '1', '0', word, 'LEFT'],
      ['BZMPOP', '1', '5', word, 'MIN'],
      ['LMPOP', word, word, 'LEFT'],
      ['ZUNIONSTORE', word, '3', word],
      ['SINTERCARD', '-1', word],
    ]) {
      expect(String(await client.ask(...words)), words.join(' ')).toMatch(/^-ERR /);
    }
  }
});

test('requests that arrive before the proxy has a map wait for it', async () => {
  const early: string[] = [];
  await using late = await startProxiedCluster(3, {}, undefined, async (port) => {
    const client = await WireClient.to(port);
    const written = client.exchange(KEYS.map((name) => ['SET', name, name]));
    void written.then((replies) => early.push(...replies.map(String)));
  });
  await expect.poll(() => early).toEqual(KEYS.map(() => '+OK\r\n'));
  await using client = await WireClient.to(late.port);
  expect(String(await client.ask('DBSIZE'))).toBe(`:${KEYS.length}\r\n`);
});

test('a transaction sent before the first map runs in the entry namespace', async () => {
  const early: string[] = [];
  const beforeMap = async (port: number): Promise<void> => {
    const client = await WireClient.to(port);
    const sets = KEYS.map((name) => ['SET', name, name]);
    const written = client.exchange([['MULTI'], ...sets, ['EXEC']]);
    void written.then((replies) => early.push(...replies.map(String)));
    await using other = await WireClient.to(port);
    await other.ask('CLIENT', 'ID');
  };
  const entry = { tenant: 'default', name: 'jobs' };
  await using _late = await startProxiedCluster(3, {}, undefined, beforeMap, entry);
  await expect.poll(() => early.at(-1)).toBe(`*${KEYS.length}\r\n${'+OK\r\n'.repeat(KEYS.length)}`);
});

test("no client gets another client's replies", async () => {
  const clients = await Promise.all(
    Array.from({ length: 20 }, async () => WireClient.to(proxied.port)),
  );
  await Promise.all(
    clients.map(async (client, number) => {
      for (let round = 0; round < 30; round++) {
        const own = KEYS.map(
          (name) => [`${number}:${name}`, `${number}-${round}-${name}`] as const,
        );
        const replies = await client.exchange([
          ...own.map((pair) => ['SET', ...pair]),
          ...own.map(([name]) => ['GET', name]),
        ]);
        const read = replies.slice(KEYS.length).map((reply) => String(reply).split('\r\n')[1]);
        expect(read).toEqual(own.map(([, written]) => written));
      }
    }),
  );
  await Promise.all(clients.map(async (client) => client[Symbol.asyncDispose]()));
});

let epoch = 2;
/** Moves all shards to other nodes. */
function moveAll(): void {
  epoch++;
  proxied.cluster.leader.pushMap(roundRobin(proxied.cluster, epoch, epoch));
}

test('requests for a moving shard wait, and none fails or is reordered', async () => {
  await using client = await WireClient.to(proxied.port);
  const counters = KEYS.map((name) => `counter:${name}`);
  const ask = async (round: number): Promise<void> => {
    const replies = await client.exchange([
      ...counters.map((name) => ['SET', name, `${round}`]),
      ...counters.map((name) => ['INCR', name]),
    ]);
    // If a shard starts empty on its new primary, its counter restarts too.
    const words = replies.map(String);
    expect(words.filter((word) => word.startsWith('-'))).toEqual([]);
    expect(
      words.slice(KEYS.length).every((word) => [`:${round + 1}\r\n`, ':1\r\n'].includes(word)),
    ).toBe(true);
  };
  for (let round = 0; round < 150; round++) {
    if (round % 3 === 0) moveAll();
    await ask(round);
  }
});

describe('stateful and multi-step commands', () => {
  test('a transaction runs on the node with its keys, and is refused across slots', async () => {
    await using client = await WireClient.to(proxied.port);
    const replies = await client.exchange([
      ['MULTI'],
      ['SET', '{t}a', '1'],
      ['INCR', '{t}a'],
      ['EXEC'],
      ['MULTI'],
      ['SET', 'a', '1'],
      ['SET', 'b', '1'],
      ['EXEC'],
      ['GET', '{t}a'],
    ]);
    const words = replies.map(String);
    expect(words[3]).toBe('*2\r\n+OK\r\n:2\r\n');
    expect(words[7]).toMatch(/^-CROSSSLOT .*hash tag/);
    expect(words[8]).toBe('$1\r\n2\r\n');
  });

  test('a transaction fails if a watched key has changed, and only then', async () => {
    await using client = await WireClient.to(proxied.port);
    await using other = await WireClient.to(proxied.port);
    const transaction = [['MULTI'], ['SET', '{w}b', 'mine'], ['EXEC']];
    await client.exchange([
      ['SET', '{w}a', '1'],
      ['WATCH', '{w}a'],
      ['GET', '{w}a'],
    ]);
    await other.ask('SET', '{w}a', '2');
    expect(String((await client.exchange(transaction)).at(-1))).toBe('*-1\r\n');
    await client.exchange([['WATCH', '{w}a'], ['UNWATCH'], ['WATCH', '{w}a']]);
    expect(String((await client.exchange(transaction)).at(-1))).toBe('*1\r\n+OK\r\n');
    await client.exchange([['WATCH', '{w}a'], ['UNWATCH']]);
    await other.ask('SET', '{w}a', '3');
    expect(String((await client.exchange(transaction)).at(-1))).toBe('*1\r\n+OK\r\n');
  });

  test('a transaction aborts if its watched key has moved, and a retry succeeds', async () => {
    await using client = await WireClient.to(proxied.port);
    const transaction = [['MULTI'], ['SET', '{w}b', 'mine'], ['EXEC']];
    for (let round = 0; round < 3; round++) {
      await client.exchange([['WATCH', '{w}a']]);
      moveAll();
      const isThere = ({ cluster }: CacheNode): boolean => cluster?.routing.map.epoch === epoch;
      await until('all nodes have the map', () => proxied.cluster.nodes.every(isThere));
      expect(String((await client.exchange(transaction)).at(-1))).toBe('*-1\r\n');
      expect(String((await client.exchange(transaction)).at(-1))).toBe('*1\r\n+OK\r\n');
    }
  });

  test('requests are answered even if the client then half-closes', async () => {
    const requests = [['SET', 'fin', '1'], ['DBSIZE'], ...KEYS.map((name) => ['SET', name, 'fin'])];
    const bytes = encodeAll(Array.from({ length: 200 }, () => requests).flat());
    const socket = connect({ host: '127.0.0.1', port: proxied.port, allowHalfOpen: true });
    socket.end(bytes);
    const replies = await text(socket);
    expect(replies.match(/\r\n/g)).toHaveLength(200 * requests.length);
  });

  test('a client blocked in WAIT does not stall others', async () => {
    await using patient = await WireClient.to(proxied.port);
    await using client = await WireClient.to(proxied.port);
    const waited = patient.ask('WAIT', '9', '0');
    expect(String(await client.ask('DBSIZE'))).toMatch(/^:/);
    await patient[Symbol.asyncDispose]();
    await waited;
    expect(String(await client.ask('WAIT', '0', '10'))).toBe(':0\r\n');
  });

  test('clients blocked in BLPOP do not stall others, and get their elements', async () => {
    const waiting = await Promise.all(KEYS.map(async () => WireClient.to(proxied.port)));
    const popped = waiting.map(async (it, index) => it.ask('BLPOP', `list:${KEYS[index]}`, '0'));
    await using client = await WireClient.to(proxied.port);
    for (const name of KEYS) {
      expect(String(await client.ask('RPUSH', `list:${name}`, name))).toBe(':1\r\n');
    }
    const replies = await Promise.all(popped);
    expect(replies.map(String)).toEqual(
      KEYS.map((name) => `*2\r\n$6\r\nlist:${name}\r\n$1\r\n${name}\r\n`),
    );
    const queued = [['MULTI'], ['BLPOP', 'list:a', '0'], ['EXEC']];
    expect(String((await client.exchange(queued)).at(-1))).toBe('*1\r\n*-1\r\n');
    await Promise.all(waiting.map(async (it) => it[Symbol.asyncDispose]()));
  });

  test('a client that disconnects during BLPOP consumes no element', async () => {
    await using client = await WireClient.to(proxied.port);
    const worker = await WireClient.to(proxied.port);
    await worker.ask('CLIENT', 'SETNAME', 'worker');
    const waited = worker.ask('BLPOP', 'jobs', '0');
    await client.ask('PING');
    await worker[Symbol.asyncDispose]();
    await waited;
    await until(
      'the worker is gone',
      async () => !String(await client.ask('CLIENT', 'LIST')).includes('name=worker'),
    );
    // The node learns of the disconnect on a different connection.
    await expect
      .poll(async () =>
        String(
          (
            await client.exchange([
              ['RPUSH', 'jobs', '1'],
              ['LPOP', 'jobs'],
            ])
          )[1],
        ),
      )
      .toBe('$1\r\n1\r\n');
  });

  test('a script that returns a retryable error is executed only once', async () => {
    await using client = await WireClient.to(proxied.port);
    const script = "redis.call('INCR', KEYS[1]) return redis.error_reply('TRYAGAIN later')";
    expect(String(await client.ask('EVAL', script, '1', 'once'))).toMatch(/^-TRYAGAIN later/);
    expect(String(await client.ask('GET', 'once'))).toBe('$1\r\n1\r\n');
  });

  test('requests keep their order with CLIENT REPLY OFF', async () => {
    await using client = await WireClient.to(proxied.port);
    for (let round = 0; round < 20; round++) {
      const replies = await client.exchangeBytes(
        encodeAll([
          ['CLIENT', 'REPLY', 'OFF'],
          ...[['FLUSHALL'], ['SET', 'kept', `${round}`], ['WATCH', 'kept'], ['FLUSHALL']],
          ...[
            ['SET', 'kept', 'yes'],
            ['CLIENT', 'REPLY', 'ON'],
            ['GET', 'kept'],
          ],
        ]),
        2,
      );
      expect(replies.map(String)).toEqual(['+OK\r\n', '$3\r\nyes\r\n']);
    }
  });

  test('a client may ask for the leases of several keys', async () => {
    await using client = await WireClient.to(proxied.port);
    await client.ask('DEL', ...KEYS);
    for (const name of KEYS)
      expect(String(await client.ask('LEASE.GET', name))).toMatch('miss-won');
    await using other = await WireClient.to(proxied.port);
    expect(String(await other.ask('LEASE.GET', 'a', 'WAIT', '50'))).toMatch('miss-wait');
    expect(String((await client.exchange([['MULTI'], ['SET', 'b', '1'], ['EXEC']])).at(-1))).toBe(
      '*1\r\n+OK\r\n',
    );
  });

  test('a script is found by its digest on all nodes', async () => {
    await using client = await WireClient.to(proxied.port);
    const loaded = await client.ask('SCRIPT', 'LOAD', "return redis.call('INCR', KEYS[1])");
    const digest = String(loaded).split('\r\n')[1];
    const names = KEYS.map((name) => `script:${name}`);
    const replies = await client.exchange(names.map((name) => ['EVALSHA', digest, '1', name]));
    expect(replies.map(String)).toEqual(names.map(() => ':1\r\n'));
  });

  test("PUBSUB counts client patterns, but not the proxy's own subscriptions", async () => {
    await using listener = await WireClient.to(proxied.port);
    await using client = await WireClient.to(proxied.port);
    await listener.askAll('PSUBSCRIBE', '__key*__:*', 'other*');
    expect(String(await client.ask('PUBSUB', 'NUMPAT'))).toBe(':2\r\n');
    expect(String(await client.ask('PUBSUB', 'CHANNELS'))).toBe('*0\r\n');
  });

  test('a message reaches subscribers at the proxy and at the nodes', async () => {
    await using here = await WireClient.to(proxied.port);
    await using there = await WireClient.to(proxied.cluster.nodes[1].address.port);
    await using client = await WireClient.to(proxied.port);
    for (const subscriber of [here, there]) {
      await subscriber.ask('HELLO', '3');
      await subscriber.askAll('SUBSCRIBE', 'news');
    }
    await client.ask('PUBLISH', 'news', 'one');
    for (const subscriber of [here, there]) {
      await expect
        .poll(async () => {
          await subscriber.ask('PING');
          return subscriber.pushes.map(String).join('');
        })
        .toContain('one');
    }
  });

  test('SCAN finds all keys when no shard moves', async () => {
    await using client = await WireClient.to(proxied.port);
    const names = Array.from({ length: 500 }, (_, index) => `scanned:${index}`);
    await client.exchange(names.map((name) => ['SET', name, 'x']));
    const found = new Set<string>();
    let cursor = '0';
    do {
      const reply = String(await client.ask('SCAN', cursor, 'MATCH', 'scanned:*', 'COUNT', '50'));
      cursor = reply.split('\r\n')[2];
      expect(Number.isSafeInteger(Number(cursor))).toBe(true);
      for (const name of reply.match(/scanned:\d+/g) ?? []) found.add(name);
    } while (cursor !== '0');
    expect(found.size).toBe(names.length);
  });
});
