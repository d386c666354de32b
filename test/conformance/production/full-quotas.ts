/** Tenants at their quotas in the production shape: TLS, proxies and an ACL user. */
import { expect, test } from 'vitest';
import { DumpWriter } from '../../../src/base/rdb/index.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { clientOf, collectionOf, itemsOf, send } from '../../processes/transfer/data.ts';
import { urlOf } from '../../processes/transfer/run.ts';
import { cachectl } from '../../harness/cachectl.ts';
import { until } from '../../harness/until.ts';
import { shape } from './shared-shape.ts';

const MIB = 1024 ** 2;

function listOf(length: number): Buffer {
  const writer = new DumpWriter('list');
  writer.length(length);
  for (let at = 0; at < length; at++) writer.string(Buffer.from(`${at}`.padEnd(128)), 0, 128);
  return writer.end();
}

test('small and large collections are restored at a full memory quota that evicts @all', async () => {
  const { login } = await shape.createAccount({
    limits: { policy: 'lru', maxMemoryBytes: 24 * MIB },
  });
  await using client = await shape.connect(shape.ports[0], login);
  const value = 'x'.repeat(10_000);
  await client.exchange(Array.from({ length: 4000 }, (_, at) => ['SET', `${at}`, value]));
  // Until the leader has divided the quota, each node allows all of it.
  await until('the tenant is down to its quota', async () => {
    const keys = Number(String(await client.ask('DBSIZE')).slice(1));
    return keys * value.length <= 24 * MIB;
  });
  for (const length of [3, 10_000]) {
    const reply = await client.ask('RESTORE', 'list', '0', listOf(length), 'REPLACE');
    expect(String(reply)).toBe('+OK\r\n');
    expect(String(await client.ask('LLEN', 'list'))).toBe(`:${length}\r\n`);
    expect(String(await client.ask('LINDEX', 'list', '-1'))).toContain(`\n${length - 1} `);
  }
});

test('an import keeps the old value of a key whose new one exceeds the quota, and copies one that fits @all', async () => {
  const { login } = await shape.createAccount({
    limits: { policy: 'noeviction', maxMemoryBytes: 8 * MIB },
  });
  await using client = await shape.connect(shape.ports[0], login);
  await using node = await startCacheNode();
  using source = clientOf(node.port);
  await send(source, collectionOf('list', 'list', itemsOf(12_000)));
  expect(String(await client.ask('RPUSH', 'list', 'old'))).toBe(':1\r\n');
  const importing = () =>
    cachectl(['import', urlOf(node), '--yes', '--address', `127.0.0.1:${shape.ports[0]}`], {
      ...shape.cluster.credentials,
      CACHECTL_TENANT: login.username,
      CACHECTL_SECRET: login.password,
      CACHECTL_TIMEOUT: '60s',
    });
  const { exit, output } = await importing();
  expect([exit, output]).toEqual([1, expect.stringContaining('is full')]);
  expect(String(await client.ask('LRANGE', 'list', '0', '-1'))).toBe('*1\r\n$3\r\nold\r\n');
  expect(String(await client.ask('DBSIZE'))).toBe(':1\r\n');

  await source.ltrim('list', 0, 1299);
  expect(await importing()).toMatchObject({ exit: 0 });
  expect(String(await client.ask('LLEN', 'list'))).toBe(':1300\r\n');
});

test('a pool that nearly fills the connection quota moves to another proxy and back', async () => {
  const { login } = await shape.createAccount({ limits: { maxConnections: 20 } });
  const [first, second] = shape.ports;
  for (const port of [first, second, first]) {
    // On a busy machine a login can time out, so the whole pool retries.
    const replies = await until(`all of 18 clients log in at port ${port}`, async () => {
      await using stack = new AsyncDisposableStack();
      const logins = Array.from({ length: 18 }, () => shape.connect(port, login));
      const pool = (await Promise.allSettled(logins)).flatMap((result) =>
        result.status === 'fulfilled' ? [stack.use(result.value)] : [],
      );
      if (pool.length < logins.length) return false;
      return await Promise.all(pool.map((client) => client.ask('SET', 'key', 'value')));
    });
    expect(new Set(replies.map(String))).toEqual(new Set(['+OK\r\n']));
  }
});
