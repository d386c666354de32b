/** Transfer guards that `matrix/` does not reach, and that they allow legitimate traffic. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { describe, expect, test } from 'vitest';
import { cachectl } from '../../harness/cachectl.ts';
import { until } from '../../harness/until.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import {
  freePort,
  redisServerIsMissing,
  startRedisProgram,
  startRedisServer,
} from '../../harness/redis-server.ts';
import { clientOf, collectionOf, FAR_MS, itemsOf, send, type Words } from './data.ts';
import { at, startLive, urlOf } from './run.ts';

const MIB = 1024 ** 2;

const each = (count: number, command: (index: number) => Words): Words[] =>
  Array.from({ length: count }, (_, index) => command(index));

/** Counts the client's writes, and passes the server's replies through `edit`. */
async function startRelay(server: { port: number }, edit = (text: string): string => text) {
  const state = { port: await freePort(), writes: 0 };
  const relay = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ port: server.port, host: '127.0.0.1', noDelay: true });
    for (const socket of [client, upstream]) socket.on('error', () => {});
    client
      .on('data', () => state.writes++)
      .on('close', () => upstream.destroy())
      .pipe(upstream);
    upstream.on('data', (bytes) => client.write(edit(bytes.toString('latin1')), 'latin1'));
  });
  await once(relay.listen(state.port, '127.0.0.1'), 'listening');
  return Object.assign(state, { [Symbol.dispose]: () => void relay.close() });
}

describe.skipIf(redisServerIsMissing())('a transfer', () => {
  test('reads within the memory and the buffer limit of its source, or skips the value @all', async () => {
    await using redis = await startRedisServer('--maxmemory-policy', 'allkeys-lru');
    await using node = await startCacheNode();
    using source = clientOf(redis.port);
    const page = itemsOf(200).join('');
    const fields = Array.from({ length: 100 }, (_, index) => index);
    for (const words of each(40, (index) => ['HSET', index, ...fields, 'body', page])) {
      await send(source, [words]);
    }
    // Enough small keys that the scan starts from the average size.
    await send(
      source,
      each(6000, (index) => ['SET', `small:${index}`, 1]),
    );
    await source.config('SET', 'client-output-buffer-limit', 'normal 1mb 0 0');
    expect(await cachectl(['import', urlOf(redis)], at(node))).toMatchObject({ exit: 0 });

    await source.config('SET', 'client-output-buffer-limit', 'normal 0 0 0');
    await send(
      source,
      each(20, () => ['APPEND', 'huge', page]),
    );
    const used = Number(/^used_memory:(\d+)/m.exec(await source.info())?.[1]);
    await source.config('SET', 'maxmemory', used + MIB);
    const { exit, output } = await cachectl(['import', urlOf(redis), '--yes'], at(node));
    expect([exit, output]).toEqual([
      5,
      expect.stringMatching(/Copied 6,040 keys[^]*evicting.*\n +huge/),
    ]);
    expect(await source.dbsize()).toBe(6041);
    expect(
      await cachectl(['import', urlOf(redis), '--yes', '--allow-eviction'], at(node)),
    ).toMatchObject({ exit: 0 });
  });

  test('finds the databases without INFO, and fails if keys or libraries are missed @all', async () => {
    await using redis = await startRedisServer();
    await using node = await startCacheNode();
    using source = clientOf(redis.port);
    await send(source, [
      ...each(100, (index) => ['SET', index, 1]),
      ['SELECT', 7],
      ['SET', 'a', 1],
    ]);
    using reduced = await startRelay(redis, (text) =>
      text.replaceAll(/# Keyspace|^db\d/gm, (it) => 'x'.repeat(it.length)),
    );
    expect((await cachectl(['import', urlOf(reduced)], at(node))).output).toContain(
      'Copied 101 keys',
    );
    using partial = await startRelay(redis, (text) => text.replace('db0:keys=100', 'db0:keys=101'));
    const short = await cachectl(['import', urlOf(partial), '--verify'], at(node));
    expect([short.exit, short.output]).toEqual([
      1,
      expect.stringContaining('SCAN returns only 100'),
    ]);

    await source.call(
      'FUNCTION',
      'LOAD',
      "#!lua name=a\nredis.register_function('a', function() end)",
    );
    await source.call('ACL', 'SETUSER', 'default', '-function');
    const { exit, output } = await cachectl(['import', urlOf(redis), '--verify'], at(node));
    expect([exit, output]).toEqual([5, expect.stringMatching(/left out[^]*function libraries/)]);
  });

  test('follows a queue, expiry and flushes of other databases, but not the loss of its selection @all', async () => {
    await using redis = await startRedisServer();
    await using node = await startCacheNode();
    using source = clientOf(redis.port);
    using other = clientOf(redis.port);
    using target = clientOf(node.port);
    const untilCopied = (key: string) =>
      until(`${key} is copied`, async () => (await target.exists(key)) === 1);
    await other.select(1);
    await send(
      source,
      each(5000, (index) => ['SET', `blog:${index}`, 1]),
    );
    await send(
      source,
      each(200, (index) => ['SET', `shop:0:${index}`, 1]),
    );
    const args = ['import', `${urlOf(redis)}/0`, '--match', 'shop:*', '--yes'];
    await using live = startLive(args, at(node));
    await live.untilInSync();
    for (let turn = 1; turn <= 3; turn++) {
      await send(other, [['SET', 'cached', 1], ['FLUSHDB']]);
      await send(source, [
        ['MULTI'],
        ...each(200, (index) => ['RENAME', `shop:${turn - 1}:${index}`, `shop:${turn}:${index}`]),
        ['EXEC'],
      ]);
      await untilCopied(`shop:${turn}:199`);
    }
    await send(
      source,
      each(500, (index) => ['SET', `shop:brief:${index}`, 1, 'PX', 1000]),
    );
    await until('they have expired', async () => (await source.keys('shop:brief:*')).length === 0);
    const followed = await live.cutOver();
    expect([followed.exit, await target.dbsize()], followed.output).toEqual([0, 200]);

    await using again = startLive(args, at(node));
    await again.untilInSync();
    await source.del(await source.keys('shop:3:1*'));
    const stopped = await again.ended();
    expect([stopped.exit, stopped.output]).toEqual([7, expect.stringContaining('111 of 200 keys')]);
    expect(await cachectl([...args, '--live'], at(node))).toMatchObject({ exit: 7 });
    expect(await target.dbsize()).toBe(200);
    await using allowed = startLive([...args, '--allow-deletion'], at(node));
    await allowed.untilInSync();
    expect([(await allowed.cutOver()).exit, await target.dbsize()]).toEqual([0, 89]);
  });

  test('reports a skipped key as outdated, and a reverse export overwrites it only after a write @all', async () => {
    await using redis = await startRedisServer();
    await using node = await startCacheNode({ valueBytesMax: 2048 });
    using old = clientOf(redis.port);
    using cache = clientOf(node.port);
    const names = ['doc', 'expiring', 'written', 'deleted'];
    const large = 'x'.repeat(3000);
    for (const name of [...names, 'plain']) await old.set(name, 'stale');
    await using live = startLive(['import', urlOf(redis)], at(node));
    await live.untilInSync();
    for (const name of [...names, 'new']) await old.set(name, large);
    const imported = await live.cutOver();
    expect([imported.exit, imported.output, await cache.get('doc')]).toEqual([
      5,
      expect.stringMatching(/Outdated on the target:\n.*: 4\n +doc/),
      'stale',
    ]);

    await cache.set('plain', 'changed');
    const copied = await cachectl(['export', urlOf(redis), '--yes'], at(node));
    expect([copied.exit, copied.output]).toEqual([
      5,
      expect.stringMatching(/not overwritten.*: 4\n/),
    ]);
    await using back = startLive(['export', urlOf(redis), '--yes'], at(node));
    await back.untilInSync();
    expect(await old.mget(...names, 'plain')).toEqual([...names.map(() => large), 'changed']);
    await cache.pexpire('expiring', 1000);
    await send(cache, [
      ['SET', 'written', 'fresh'],
      ['DEL', 'deleted'],
      ['EXPIRE', 'doc', 3600],
    ]);
    await until('the key has expired', async () => (await cache.exists('expiring')) === 0);
    const { exit, output } = await back.cutOver();
    expect([exit, output]).toEqual([5, expect.stringMatching(/not overwritten.*: 2\n/)]);
    expect(await old.mget(names)).toEqual([large, large, 'fresh', null]);
  });

  test('on the way back deletes only the keys that the last import has recorded', async () => {
    await using redis = await startRedisServer();
    await using node = await startCacheNode();
    using old = clientOf(redis.port);
    using cache = clientOf(node.port);
    await send(old, [
      ['SELECT', 3],
      ['MSET', 'stays', 1, 'deleted', 1],
    ]);
    expect(await cachectl(['import', urlOf(redis), '--map-db', '3=0'], at(node))).toMatchObject({
      exit: 0,
    });
    await old.set('never-copied', 1);
    await cache.del('deleted');
    const keysAfter = async (variables: Readonly<Record<string, string>>) => {
      await using back = startLive(['export', urlOf(redis), '--map-db', '0=3', '--yes'], {
        ...at(node),
        ...variables,
      });
      await back.untilInSync();
      return [(await back.cutOver()).exit, (await old.keys('*')).toSorted()];
    };
    expect(await keysAfter({ XDG_STATE_HOME: '/dev/null' })).toEqual([
      5,
      ['deleted', 'never-copied', 'stays'],
    ]);
    expect(await keysAfter({})).toEqual([5, ['never-copied', 'stays']]);
  });

  test('tolerates expiry, a queue and an empty flush together, but not a mass deletion @all', async () => {
    await using redis = await startRedisServer();
    await using node = await startCacheNode();
    using source = clientOf(redis.port);
    using target = clientOf(node.port);
    await send(source, [
      ...each(200, (index) => ['SET', `kept:${index}`, 1]),
      ...each(400, (index) => ['SET', `session:${index}`, 1, 'EX', 3600]),
    ]);
    await using live = startLive(['import', urlOf(redis)], at(node));
    await live.untilInSync();
    await send(
      source,
      each(400, (index) => ['PEXPIRE', `session:${index}`, 1000]),
    );
    await until('they have expired', async () => (await source.dbsize()) === 200);
    await send(source, [['SELECT', 5], ['FLUSHDB'], ['SELECT', 0]]);
    for (let turn = 0; turn < 6; turn++) {
      await send(source, [
        ...each(50, (index) => ['SET', `job:${turn}:${index}`, 1, 'EX', 3600]),
        ...each(50, (index) => ['DEL', `job:${turn - 1}:${index}`]),
      ]);
      await until(
        'the jobs are copied',
        async () => live.process.exitCode !== null || (await target.exists(`job:${turn}:49`)) === 1,
      );
    }
    await source.del(await source.keys('*:*'));
    const { exit, output } = await live.ended();
    expect([exit, output]).toEqual([7, expect.stringMatching(/2\d\d of 600 keys/)]);
    expect(await target.keys('kept:*')).toHaveLength(200);
  });

  test('follows one of the primaries of a Sentinel that has its own password', async () => {
    await using redis = await startRedisServer('--requirepass', 'data');
    await using node = await startCacheNode();
    using source = clientOf(redis.port, { password: 'data' });
    await source.set('key', 1);
    const config = `requirepass watch\nsentinel monitor main 127.0.0.1 ${redis.port} 1\nsentinel monitor other 127.0.0.1 ${await freePort()} 1\n`;
    await using sentinel = await startRedisProgram({ config }, ['--sentinel']);
    const args = ['import', `redis://:data@127.0.0.1:${sentinel.port}`];
    const variables = { ...at(node), CACHECTL_SENTINEL_PASSWORD: 'watch' };
    const unnamed = await cachectl(args, variables);
    expect([unnamed.exit, unnamed.output]).toEqual([2, expect.stringContaining('main, other')]);
    const named = await cachectl([...args, '--sentinel-primary', 'main'], variables);
    expect([named.exit, named.output]).toEqual([0, expect.stringContaining('Copied 1 key')]);
  });

  test('into a tenant stays pipelined at its quota, and a reverse export keeps skipped keys @all', async () => {
    await using redis = await startRedisServer();
    await using cluster = await ClusterProcesses.start({ nodes: 1, replicas: 0, metaPeers: 1 });
    const proxy = await cluster.startProxy();
    const { secret } = await cluster.ask('tenant.create', { name: 'shop', maxQps: 1000 });
    await cluster.data(
      'tenant',
      'guardrail',
      'set',
      'shop',
      'max-value-size=2kb',
      'max-key-size=50',
      '--mode',
      'enforce',
    );
    const login = { CACHECTL_TENANT: 'shop', CACHECTL_SECRET: secret, CACHECTL_TIMEOUT: '1m' };
    using cache = clientOf(proxy.port, { username: 'shop', password: secret });
    using old = clientOf(redis.port);
    await until('the guardrails apply', async () =>
      (await cache.info()).includes('max_key_size:50'),
    );
    const refused = ['large', 'k'.repeat(51)];
    await send(old, [
      ...collectionOf('stream', 'events', itemsOf(1500)),
      ['MSET', refused[0], 'x'.repeat(3000), refused[1], 1, 'deleted', 1, 'cold', 1],
      ['HSET', 'timed', 'field', 'old'],
      ...([
        ['SELECT', 1],
        ['SET', 'elsewhere', 1],
        ['SELECT', 0],
      ] satisfies Words[]),
    ]);
    using relay = await startRelay(proxy);
    const imported = await cachectl(['import', `${urlOf(redis)}/0`], { ...login, ...at(relay) });
    expect([imported.exit, await cache.xlen('events')], imported.output).toEqual([5, 1500]);
    expect(relay.writes).toBeLessThan(750);

    await send(cache, [
      ['DEL', 'deleted', 'events'],
      ['HPEXPIREAT', 'timed', FAR_MS, 'FIELDS', 1, 'field'],
    ]);
    const idleSeconds = async () => Number(await cache.object('IDLETIME', 'cold'));
    await until('the key is idle', async () => (await idleSeconds()) >= 2);
    const [idle, startMs] = [await idleSeconds(), performance.now()];
    await using back = startLive(['export', urlOf(redis), '--yes'], { ...login, ...at(proxy) });
    await back.untilInSync();
    const { exit, output } = await back.cutOver();
    expect(await idleSeconds()).toBeGreaterThanOrEqual(
      idle + Math.floor((performance.now() - startMs) / 1000) - 1,
    );
    expect([exit, output]).toEqual([5, expect.stringContaining('Kept 3 keys')]);
    const kept = await old.exists(...refused, 'timed');
    expect([kept, await old.exists('deleted', 'events')]).toEqual([3, 0]);
  });
});
