/** Tenants at their quotas in the production shape: TLS, proxies and an ACL user. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DumpWriter } from '../../src/rdb/index.ts';
import type { WireClient } from '../support/wire-client.ts';
import { startProduction, type ClusterShape } from './shapes.ts';
import { until } from './until.ts';

const MIB = 1024 ** 2;

let shape: ClusterShape;
beforeAll(async () => {
  shape = await startProduction();
}, 120_000);
afterAll(() => shape[Symbol.asyncDispose]());

function listOf(length: number): Buffer {
  const writer = new DumpWriter('list');
  writer.length(length);
  for (let at = 0; at < length; at++) writer.string(Buffer.from(`${at}`.padEnd(128)), 0, 128);
  return writer.end();
}

test('small and large collections are restored at a full memory quota that evicts', async () => {
  const { login } = await shape.createAccount({
    limits: { policy: 'lru', maxMemoryBytes: 24 * MIB },
  });
  await using client = await shape.connect(shape.ports[0], login);
  const value = 'x'.repeat(10_000);
  await client.exchange(Array.from({ length: 4000 }, (_, at) => ['SET', `${at}`, value]));
  expect(Number(String(await client.ask('DBSIZE')).slice(1))).toBeLessThan(4000);
  for (const length of [3, 10_000]) {
    const reply = await client.ask('RESTORE', 'list', '0', listOf(length), 'REPLACE');
    expect(String(reply)).toBe('+OK\r\n');
    expect(String(await client.ask('LLEN', 'list'))).toBe(`:${length}\r\n`);
    expect(String(await client.ask('LINDEX', 'list', '-1'))).toContain(`\n${length - 1} `);
  }
  expect(shape.failures()).toEqual([]);
});

test('a pool that nearly fills the connection quota moves to another proxy and back', async () => {
  const { login } = await shape.createAccount({ limits: { maxConnections: 20 } });
  const [first, second] = shape.ports;
  for (const port of [first, second, first]) {
    await using stack = new AsyncDisposableStack();
    const pool: WireClient[] = [];
    await until(`18 clients have logged in at port ${port}`, async () => {
      const logins = Array.from({ length: 18 - pool.length }, () => shape.connect(port, login));
      for (const result of await Promise.allSettled(logins)) {
        if (result.status === 'fulfilled') pool.push(stack.use(result.value));
      }
      return pool.length === 18;
    });
    const replies = await Promise.all(pool.map((client) => client.ask('SET', 'key', 'value')));
    expect(replies.map(String)).toEqual(pool.map(() => '+OK\r\n'));
  }
});
