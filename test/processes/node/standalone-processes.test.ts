/**
 * A standalone node with three processes has two proxies on one port. Clients see one server.
 * Its certificate is an ordinary server certificate, not that of a cluster member.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { testFiles } from '../../../src/base/runtime/node/tls/test-support.ts';
import { startCachectl, type Started } from '../../harness/cachectl.ts';
import { freePort, freeStandalonePort } from '../../harness/redis-server.ts';
import { WireClient } from '../../harness/wire-client.ts';

const host = '127.0.0.1';
let node: Started;
let port: number;
let tlsPort: number;
let ca: Buffer;
/** One client of each proxy. */
let one: WireClient;
let other: WireClient;

const idOf = async (client: WireClient): Promise<number> =>
  Number(String(await client.ask('CLIENT', 'ID')).slice(1));
const proxyOf = async (client: WireClient): Promise<number> =>
  Math.floor((await idOf(client)) / 2 ** 32);

/** The kernel picks the proxy, so this retries until it differs from that of `client`. */
async function clientElsewhere(client: WireClient): Promise<WireClient> {
  const taken = await proxyOf(client);
  for (let attempt = 0; attempt < 100; attempt++) {
    const next = await WireClient.to(port);
    if ((await proxyOf(next)) !== taken) return next;
    await next[Symbol.asyncDispose]();
  }
  throw new Error('one proxy accepts all connections');
}

beforeAll(async () => {
  const files = await testFiles({ hosts: [host] });
  ca = readFileSync(files.ca);
  [port, tlsPort] = [await freeStandalonePort(3), await freePort()];
  node = startCachectl([
    ...['node', 'start', '--listen', `${host}:${port}`, '--memory', '96mb', '--processes', '3'],
    ...['--tls-listen', `${host}:${tlsPort}`, '--tls-cert', files.cert, '--tls-key', files.key],
    ...['--tls-ca', files.ca, '--tls-mode', 'require'],
  ]);
  await node.line(/ with 3 processes$/);
  one = await WireClient.to(port);
  other = await clientElsewhere(one);
});

afterAll(async () => {
  await Promise.all([one, other].map(async (client) => client[Symbol.asyncDispose]()));
  await node[Symbol.asyncDispose]();
});

// This comes first: a proxy learns of a later sibling up to a quarter of a second after it joins.
test('each proxy knows the other as soon as the node serves', async () => {
  await using far = await clientElsewhere(one);
  await using near = await clientElsewhere(other);
  await Promise.all([far, near].map(async (client) => client.ask('SUBSCRIBE', 'early')));
  const counts = [one, other].map(async (client) => client.ask('PUBSUB', 'NUMSUB', 'early'));
  for (const count of await Promise.all(counts)) expect(String(count)).toMatch(/:2\r\n$/);
});

test('every proxy serves, in plain text and over TLS', async () => {
  expect(String(await one.ask('SET', 'shared', 'value'))).toBe('+OK\r\n');
  expect(String(await other.ask('GET', 'shared'))).toBe('$5\r\nvalue\r\n');
  const secure = new Redis({ host, port: tlsPort, tls: { ca } });
  expect(await secure.get('shared')).toBe('value');
  secure.disconnect();
});

test('a message reaches subscribers at both proxies', async () => {
  await using far = await clientElsewhere(one);
  await using near = await clientElsewhere(other);
  for (const subscriber of [far, near]) await subscriber.ask('SUBSCRIBE', 'news');
  expect(String(await one.ask('PUBSUB', 'NUMSUB', 'news'))).toMatch(/:2\r\n$/);
  const publish = ['PUBLISH', 'news', 'first'];
  expect((await one.exchange([publish, publish])).join('')).toBe(':2\r\n:2\r\n');
  const transaction = [['MULTI'], ['SET', 'a', '1'], publish, ['EXEC']];
  expect(String((await one.exchange(transaction)).at(-1))).toBe('*2\r\n+OK\r\n:2\r\n');
  for (const subscriber of [far, near]) {
    expect(String(await subscriber.exchangeBytes(new Uint8Array(0), 1))).toContain('first');
  }
});

test('CLIENT LIST, CLIENT KILL and INFO cover the clients of both proxies', async () => {
  await using far = await clientElsewhere(one);
  await far.ask('CLIENT', 'SETNAME', 'far');
  const id = String(await idOf(far));
  const count = async (): Promise<unknown> => {
    const [list, info] = await one.exchange([
      ['CLIENT', 'LIST'],
      ['INFO', 'clients'],
    ]);
    return [
      String(list).match(/\bid=/g)?.length,
      /connected_clients:(\d+)/.exec(String(info))?.[1],
    ];
  };
  await expect.poll(count).toEqual([3, '3']);
  expect(String(await one.ask('CLIENT', 'LIST', 'ID', id))).toContain('name=far');
  expect(String(await one.ask('CLIENT', 'KILL', 'ID', id))).toBe(':1\r\n');
  await expect.poll(() => far.isClosed).toBe(true);
});

test('invalidations are redirected to a client of the other proxy', async () => {
  await using reader = await WireClient.to(port);
  const listener = await clientElsewhere(reader);
  const id = await idOf(listener);
  await listener.ask('SUBSCRIBE', '__redis__:invalidate');
  await reader.ask('HELLO', '3');
  const track = async (to: number) =>
    String(await reader.ask('CLIENT', 'TRACKING', 'ON', 'REDIRECT', String(to)));
  expect(await track(id + 1000)).toContain('does not exist');
  expect(await track(id)).toBe('+OK\r\n');
  const change = [
    ['GET', 'cached'],
    ['INCR', 'cached'],
  ];
  await reader.exchange(change);
  expect(String(await listener.exchangeBytes(new Uint8Array(0), 1))).toContain('cached');
  await listener[Symbol.asyncDispose]();
  await expect
    .poll(async () => {
      await reader.exchange(change);
      return reader.pushes.join('');
    })
    .toContain('tracking-redir-broken');
});

test('a script that one proxy has seen is known to the other, until it is flushed', async () => {
  const script = 'return 7';
  const digest = createHash('sha1').update(script).digest('hex');
  const calls = ['a', 'b', 'c', 'd', 'e', 'f'].map((key) => ['EVALSHA', digest, '1', key]);
  await one.ask('EVAL', script, '1', 'a');
  await expect.poll(async () => (await other.exchange(calls)).join('')).toBe(':7\r\n'.repeat(6));
  await one.ask('SCRIPT', 'FLUSH');
  for (const reply of await other.exchange(calls)) expect(String(reply)).toMatch(/^-NOSCRIPT/);
});

test('MONITOR and CONFIG SET reach both proxies', async () => {
  await using monitor = await clientElsewhere(one);
  await monitor.ask('MONITOR');
  await one.ask('SET', 'monitored', 'é');
  expect(String(await monitor.exchangeBytes(new Uint8Array(0), 1))).toContain('"monitored"');
  expect(String(await one.ask('CONFIG', 'SET', 'timeout', '1234'))).toBe('+OK\r\n');
  expect(String(await other.ask('CONFIG', 'GET', 'timeout'))).toContain('1234');
});

test('SIGHUP loses no key and no connection', async () => {
  await one.ask('SET', 'kept', 'yes');
  let log = '';
  node.process.stderr?.on('data', (chunk) => (log += String(chunk)));
  node.process.kill('SIGHUP');
  // Three nodes and two proxies have the certificate.
  await expect.poll(() => log.match(/certificates/g)?.length).toBe(5);
  expect(String(await other.ask('GET', 'kept'))).toBe('$3\r\nyes\r\n');
});

test('SHUTDOWN stops all processes', async () => {
  await one.ask('SHUTDOWN', 'NOSAVE');
  expect((await node.ended()).exit).toBe(0);
});
