/** Watching or blocking on very many keys takes steps, and misses nothing that happens in between. */
import assert from 'node:assert/strict';
import { describe, expect, test, vi } from 'vitest';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';
import {
  FIRST,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import { WAYS } from '../../../../node/exec/ways.ts';
import type { NodeOptions } from '../../../../node/index.ts';

const KEYS = Array.from({ length: 9000 }, (_, at) => `{t}${at}`);
const [EARLY, MIDDLE, LATE] = [KEYS[0], KEYS[1500], KEYS[8999]];
const TRANSACTION = [['MULTI'], ['SET', FIRST, '1'], ['EXEC']];
/** How the simulated client shows a null reply. */
const NULL = 'other';

const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: { ...options.settings, memoryBytes: 128 * 1024 ** 2 },
});

describe('WATCH of very many keys @all', () => {
  const begin = () => {
    const world = new World(undefined, 500);
    return { world, client: world.connect('slow'), writer: world.connect('slow') };
  };

  test('aborts a transaction exactly if a key changes, during its steps or later', () => {
    const { world, client, writer } = begin();
    const neighbor = world.connect('other');
    for (const key of [EARLY, MIDDLE, LATE, '{t}unwatched']) {
      world.begin([['WATCH', ...KEYS]], client);
      world.ask(writer, ['SET', key, '1']);
      world.untilEnd();
      expect(client.replies.splice(0)).toEqual(['OK']);
      expect(world.ask(client, ...TRANSACTION)).toBe(KEYS.includes(key) ? NULL : 'OK');
      expect(world.node().watches.isUsed).toBe(false);
    }
    world.ask(client, ['WATCH', ...KEYS]);
    world.ask(neighbor, ['SET', LATE, '1']);
    expect(world.ask(client, ...TRANSACTION)).toBe('OK');
    world.ask(client, ['WATCH', ...KEYS]);
    world.ask(writer, ['FLUSHALL']);
    expect(world.ask(client, ...TRANSACTION)).toBe(NULL);
  });

  test('aborts it after an expiry, even if the key has not been removed', () => {
    const { world, client, writer } = begin();
    world.node().engine.sweep.isPaused = true;
    const expiring = (ms: string): Request[][] => [
      [['SET', LATE, '1', 'PX', ms]],
      [
        ['DEL', LATE],
        ['HSET', LATE, 'f', 'v'],
        ['HPEXPIRE', LATE, ms, 'FIELDS', '1', 'f'],
      ],
    ];
    for (const [ms, reply] of [
      ['500', NULL],
      ['60000', 'OK'],
    ]) {
      for (const requests of expiring(ms)) {
        world.ask(writer, ...requests);
        world.ask(client, ['WATCH', ...KEYS]);
        world.cluster.run(500);
        expect(world.ask(client, ...TRANSACTION)).toBe(reply);
      }
    }
  });

  test('aborts it after a switchover of a shard that has only later keys', () => {
    const { world, client } = begin();
    const { cluster } = world;
    cluster.call('shard.split', { shard: cluster.shardOf(FIRST).id });
    cluster.run(300);
    const here =
      KEYS.map((_, at) => `k${at}`).find(
        (key) =>
          cluster.nodeOf(key) === world.primary &&
          cluster.shardOf(key).id !== cluster.shardOf(FIRST).id,
      ) ?? assert.fail();
    world.ask(client, ['WATCH', ...KEYS], ['WATCH', here]);
    expect(cluster.call('shard.failover', { shard: cluster.shardOf(here).id })).toMatchObject({
      ok: true,
    });
    cluster.run(1000);
    expect(world.ask(client, ...TRANSACTION)).toBe(NULL);
  });

  test('is released by UNWATCH, and by a disconnection between steps', () => {
    const { world, client } = begin();
    world.ask(client, ['WATCH', ...KEYS], ['UNWATCH']);
    expect(world.node().watches.isUsed).toBe(false);
    world.begin([['WATCH', ...KEYS]], client).use((connection) => connection.close());
    world.untilEnd();
    expect(world.node().watches.isUsed).toBe(false);
  });
});

describe('blocking on very many keys @all', () => {
  const BLPOP = ['BLPOP', ...KEYS, '0'];
  const xread = (ids: readonly string[]) => ['XREAD', 'BLOCK', '0', 'STREAMS', ...KEYS, ...ids];
  const begin = () => {
    const world = new World(roomy, 500);
    /** Sends the request, and calls `act` while it is suspended. */
    const during = (request: Request, act: (client: SimClient) => void): SimClient => {
      const client = world.begin([request]);
      expect(world.node().suspensions.isUsed).toBe(true);
      act(client);
      world.untilEnd();
      return client;
    };
    const writer = world.connect('slow');
    const write = (...requests: Request[]): string => {
      const reply = world.ask(writer, ...requests);
      world.untilEnd();
      return reply;
    };
    return { world, during, write };
  };

  test('takes from the first key that has an element, whenever it arrives', () => {
    const { world, during, write } = begin();
    for (const key of [EARLY, MIDDLE, LATE]) {
      expect(during(BLPOP, () => write(['RPUSH', key, 'a'])).replies).toEqual([`${key},a`]);
    }
    const client = during(BLPOP, () =>
      write(['MULTI'], ['RPUSH', EARLY, 'a'], ['DEL', EARLY], ['EXEC']),
    );
    write(['SET', EARLY, 'string']);
    expect(client.replies).toEqual([]);
    write(['MULTI'], ['RPUSH', LATE, 'b'], ['RPUSH', MIDDLE, 'c'], ['EXEC']);
    expect(client.replies).toEqual([`${MIDDLE},c`]);
    expect(write(BLPOP)).toMatch(/^WRONGTYPE/);
    write(['DEL', EARLY]);
    expect(write(['MULTI'], BLPOP, BLPOP, ['EXEC'])).toBe(`${LATE},b,${NULL}`);
    const bzmpop = ['BZMPOP', '0', `${KEYS.length}`, ...KEYS, 'MIN'];
    expect(during(bzmpop, () => write(['ZADD', MIDDLE, '1', 'm'])).replies).toEqual([
      `${MIDDLE},m,1`,
    ]);
    expect(write(['MULTI'], ['ZADD', LATE, '1', 'm'], bzmpop, ['EXEC'])).toBe(`1,${LATE},m,1`);
    expect(world.node().waiting.isUsed).toBe(false);
    world.expectReplicated();
  });

  test('does not try a client after writes of another type to many of its keys', () => {
    const { world, during, write } = begin();
    const client = during(BLPOP, () => {});
    const admit = vi.spyOn(world.node().admission, 'admit');
    write(['MSET', ...KEYS.slice(0, 500).flatMap((key) => [key, '1'])]);
    expect(admit.mock.calls.filter(([, { isBlocking }]) => isBlocking)).toHaveLength(0);
    write(['RPUSH', LATE, 'a']);
    expect(client.replies).toEqual([`${LATE},a`]);
  });

  test('serves clients in the order of their arrival', () => {
    const { world, during, write } = begin();
    const small = (): SimClient => {
      const client = world.connect('slow');
      client.ask(['BLPOP', LATE, '0']);
      return client;
    };
    const clients = [small()];
    clients.splice(
      1,
      0,
      during(BLPOP, () => clients.push(small())),
    );
    clients.push(
      during(BLPOP, () => {}),
      small(),
    );
    write(['RPUSH', LATE, '0', '1']);
    write(['RPUSH', LATE, '2', '3', '4']);
    expect(clients.map(({ replies }) => replies)).toEqual(
      clients.map((_, at) => [`${LATE},${at}`]),
    );
  });

  test('gives nothing to a client that has left between steps', () => {
    const { world, during, write } = begin();
    for (const key of [EARLY, LATE]) {
      during(BLPOP, (client) => {
        client.use((connection) => connection.close());
        world.cluster.run(20);
        write(['RPUSH', key, 'a']);
      });
      expect(write(['LPOP', key])).toBe('a');
      expect(world.node().waiting.isUsed).toBe(false);
    }
  });

  test('follows a shard that moves between steps, through a proxy too', () => {
    const { world, during } = begin();
    const { cluster } = world;
    const proxied = world.connect('slow', 'x1');
    proxied.send(xread(KEYS.map(() => '0')));
    cluster.until(() => world.node().waiting.keyCounts.all === KEYS.length);
    const client = during(BLPOP, () => {
      expect(cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id })).toMatchObject({
        ok: true,
      });
      cluster.run(1000);
    });
    expect(client.replies).toEqual([expect.stringMatching(/^MOVED/)]);
    expect(world.node().waiting.isUsed).toBe(false);
    world.ask(world.connect('slow', 'x1'), ['XADD', LATE, '1-1', 'f', 'v']);
    cluster.run(200);
    expect(proxied.replies).toEqual([`${LATE},1-1,f,v`]);
  });

  test('XREAD returns the entries after the id of each stream', () => {
    const { during, write } = begin();
    const add = (key: string, id: string): Request => ['XADD', key, id, 'f', 'v'];
    expect(write(xread(KEYS.map((key) => (key === LATE ? 'x' : '0'))))).toMatch(/^ERR Invalid/);
    const early = during(xread(KEYS.map(() => '0')), () => write(add(EARLY, '1-1')));
    expect(early.replies).toEqual([`${EARLY},1-1,f,v`]);
    const client = during(xread(KEYS.map((key) => (key === MIDDLE ? '5' : '$'))), () => {});
    write(add(MIDDLE, '4-0'));
    expect(client.replies).toEqual([]);
    write(['MULTI'], add(LATE, '1-1'), add(MIDDLE, '6-0'), add(EARLY, '2-0'), ['EXEC']);
    expect(client.replies).toEqual([`${EARLY},2-0,f,v,${MIDDLE},6-0,f,v,${LATE},1-1,f,v`]);
    const repeated = [
      'XREAD',
      'BLOCK',
      '0',
      'STREAMS',
      FIRST,
      ...KEYS,
      FIRST,
      '0',
      ...KEYS.map(() => '$'),
      '1',
    ];
    const twice = during(repeated, () => {});
    write(add(FIRST, '2-0'));
    expect(twice.replies).toEqual([`${FIRST},2-0,f,v,${FIRST},2-0,f,v`]);
  });

  test('INFO counts a key once, however many clients block on it', () => {
    const { world, during } = begin();
    during(BLPOP, () => {});
    during(BLPOP, () => {});
    during(['BLPOP', ...KEYS.slice(100), FIRST, '0'], () => {});
    world.connect('slow').ask(['BLPOP', EARLY, FIRST, '{t}own', '0']);
    world.connect('other').ask(['BLPOP', EARLY, '0']);
    expect(world.node().waiting.keyCounts.all).toBe(KEYS.length + 3);
  });

  test('serves a client once, in its place, after more pushes than it joins queues for', () => {
    const { world, during, write } = begin();
    const pushed = KEYS.slice(0, 600);
    // These find the first keys empty again, which makes the node skip later clients of those keys.
    const earlier = world.connect('slow');
    earlier.ask(['BLPOP', ...pushed.slice(0, -1), '0']);
    const client = during(BLPOP, () => {});
    write(
      ['MULTI'],
      ...pushed.map((key) => ['RPUSH', key, 'a']),
      ['DEL', ...pushed.slice(0, -1)],
      ['EXEC'],
    );
    expect([earlier.replies, client.replies]).toEqual([[], [`${KEYS[599]},a`]]);
  });

  test('XREADGROUP is woken by an entry and by a deletion', () => {
    const { during, write } = begin();
    const keys = KEYS.slice(0, 4200);
    write(...keys.map((key) => ['XGROUP', 'CREATE', key, 'g', '$', 'MKSTREAM']));
    const request = [
      'XREADGROUP',
      'GROUP',
      'g',
      'c',
      'BLOCK',
      '0',
      'STREAMS',
      ...keys,
      ...keys.map(() => '>'),
    ];
    const first = during(request, () => {});
    write(['XADD', MIDDLE, '1-1', 'f', 'v']);
    expect(first.replies).toEqual([`${MIDDLE},1-1,f,v`]);
    const second = during(request, () => {});
    write(['DEL', MIDDLE]);
    expect(second.replies).toEqual([expect.stringMatching(/^NOGROUP/)]);
  });
});

describe('XREADGROUP of very many streams @all', () => {
  const STREAMS = KEYS.slice(0, 4200);
  const LAST = STREAMS[4199];
  const read = (...options: string[]): Request => [
    ...['XREADGROUP', 'GROUP', 'g', 'c', ...options],
    ...['STREAMS', ...STREAMS, ...STREAMS.map(() => '>')],
  ];
  const add = (key: string, id = '1-1'): Request => ['XADD', key, id, 'f', 'v'];
  const begin = () => {
    const world = new World(roomy, 100);
    const writer = world.connect('slow');
    const write = (...requests: Request[]): string => world.ask(writer, ...requests);
    write(...STREAMS.map((key) => ['XGROUP', 'CREATE', key, 'g', '$', 'MKSTREAM']));
    return { world, write, waiting: world.node().waiting };
  };

  test('lets other tenants run, and shows its own tenant only the result', () => {
    const { world, write } = begin();
    const neighbor = world.connect('other');
    write(add(EARLY), add(LAST));
    const client = world.begin([read(), ['PING']]);
    expect(world.ask(neighbor, ['SET', EARLY, '1'])).toBe('OK');
    expect(client.replies).toEqual([]);
    expect(write(['XPENDING', LAST, 'g'])).toBe('1,1-1,1-1,c,1');
    world.untilEnd();
    expect(client.replies.splice(0)).toEqual([`${EARLY},1-1,f,v,${LAST},1-1,f,v`, 'PONG']);
    expect(write(read())).toBe(NULL);
    write(add(MIDDLE));
    expect(write(['MULTI'], read('BLOCK', '0'), read('BLOCK', '0'), ['EXEC'])).toBe(
      `${MIDDLE},1-1,f,v,${NULL}`,
    );
    world.untilEnd();
    world.expectReplicated();
  });

  test('delivers nothing if a late stream has no group', () => {
    const { write } = begin();
    write(add(EARLY), ['DEL', LAST]);
    expect(write(read())).toMatch(/^NOGROUP/);
    write(['SET', LAST, '1']);
    expect(write(read())).toMatch(/^WRONGTYPE/);
    expect(write(['XPENDING', EARLY, 'g'])).toMatch(/^0,/);
  });

  test('blocks after its steps, and misses no write that waited for them', () => {
    const { world, write, waiting } = begin();
    const client = world.begin([read('BLOCK', '0'), ['PING']]);
    write(add(MIDDLE));
    world.cluster.until(() => client.replies.length === 2);
    expect(client.replies.splice(0)).toEqual([`${MIDDLE},1-1,f,v`, 'PONG']);
    expect(write(['XINFO', 'CONSUMERS', LAST, 'g'])).toMatch(/^name,c,/);
    world.begin([read('BLOCK', '0')], client);
    write(['DEL', LAST]);
    world.cluster.until(() => client.replies.length === 1);
    expect(client.replies.splice(0)).toEqual([expect.stringMatching(/^NOGROUP/)]);
    write(['XGROUP', 'CREATE', LAST, 'g', '$', 'MKSTREAM']);
    expect(world.ask(client, read('BLOCK', '50'))).toBe(NULL);
    world.begin([read('BLOCK', '0')], client);
    world.cluster.until(() => waiting.keyCounts.all > 0);
    write(['FLUSHALL']);
    world.cluster.until(() => client.replies.length === 1);
    expect(client.replies).toEqual([expect.stringMatching(/^NOGROUP/)]);
    world.cluster.run(200);
    expect(waiting.isUsed).toBe(false);
    world.expectReplicated();
  });

  test('is woken in steps by a transaction that adds to all, and so is XREAD', () => {
    const { world, write, waiting } = begin();
    const xread = ['XREAD', 'BLOCK', '0', 'STREAMS', ...STREAMS, ...STREAMS.map(() => '$')];
    const clients = [read('BLOCK', '0'), xread].map((request) => {
      const client = world.begin([request]);
      world.untilEnd();
      return client;
    });
    const admit = vi.spyOn(world.node().admission, 'admit');
    write(['MULTI'], ...STREAMS.map((key) => add(key)), ['EXEC']);
    world.cluster.until(() => clients.every(({ replies }) => replies.length > 0));
    const reply = STREAMS.map((key) => `${key},1-1,f,v`).join();
    expect(clients.map(({ replies }) => replies)).toEqual([[reply], [reply]]);
    expect(admit.mock.calls.some(([, , way]) => way === WAYS.woken)).toBe(false);
    world.cluster.run(200);
    expect(waiting.isUsed).toBe(false);
    world.expectReplicated();
  });

  test('XREAD too misses no write that waited for its steps', () => {
    const { world, write, waiting } = begin();
    write(add(MIDDLE));
    const client = world.begin([
      ['XREAD', 'BLOCK', '0', 'STREAMS', ...STREAMS, ...STREAMS.map(() => '$')],
    ]);
    write(add(MIDDLE, '2-1'));
    world.cluster.until(() => client.replies.length === 1);
    expect(client.replies).toEqual([`${MIDDLE},2-1,f,v`]);
    world.cluster.run(200);
    expect(waiting.isUsed).toBe(false);
  });

  test('gives nothing to a client that has left during its steps', () => {
    const { world, write, waiting } = begin();
    world.begin([read('BLOCK', '0', 'NOACK')]).use((connection) => connection.close());
    write(add(MIDDLE));
    world.cluster.run(200);
    expect(waiting.isUsed).toBe(false);
    expect(write(read())).toBe(`${MIDDLE},1-1,f,v`);
  });
});
