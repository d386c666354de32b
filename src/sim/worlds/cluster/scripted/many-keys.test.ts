/** Watching or blocking on very many keys takes steps, and misses nothing that happens in between. */
import assert from 'node:assert/strict';
import { describe, expect, test, vi } from 'vitest';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';
import {
  FIRST,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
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
    const world = new World(roomy);
    const { longCommands } = world.node();
    const start = longCommands.start.bind(longCommands);
    /** Sends the request, and calls `act` between two steps, when `LATE` is not indexed yet. */
    const during = (request: Request, act: (client: SimClient) => void): SimClient => {
      const client = world.connect('slow');
      let steps = 0;
      longCommands.start = (call, work) => {
        longCommands.start = start;
        start(call, {
          get isWaiting() {
            return steps === 2;
          },
          step: () => steps !== 2 && ++steps > 0 && work.step(),
          reply: (out) => work.reply(out),
        });
      };
      client.send(request);
      world.cluster.until(() => steps === 2);
      act(client);
      steps++;
      world.cluster.run(50);
      return client;
    };
    const writer = world.connect('slow');
    const write = (...requests: Request[]): string => {
      const reply = world.ask(writer, ...requests);
      world.cluster.run(20);
      return reply;
    };
    return { world, during, write };
  };

  test('takes from the first key that has an element, whenever it arrives', () => {
    const { world, during, write } = begin();
    for (const key of [EARLY, MIDDLE, LATE]) {
      expect(during(BLPOP, () => write(['RPUSH', key, 'a'])).replies).toEqual([`${key},a`]);
    }
    const client = during(BLPOP, () => write(['RPUSH', EARLY, 'a'], ['DEL', EARLY]));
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

  test('tries a client once after a write to many of its keys', () => {
    const { world, during, write } = begin();
    const client = during(BLPOP, () => {});
    const admit = vi.spyOn(world.node().admission, 'admit');
    write(['MSET', ...KEYS.slice(0, 500).flatMap((key) => [key, '1'])]);
    expect(admit.mock.calls.filter(([, { isBlocking }]) => isBlocking)).toHaveLength(1);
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

  test('XREADGROUP, which reads in one step, sends a busy notice first', () => {
    const { world, write } = begin();
    const reports = world.node().cluster?.link?.reports ?? assert.fail();
    const reportBusy = vi.spyOn(reports, 'reportBusy');
    const keys = [...KEYS, ...KEYS];
    write(['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', ...keys, ...keys.map(() => '>')]);
    expect(reportBusy).toHaveBeenCalledWith(world.node().settings.scriptHardMsMax);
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
