/** `--split-batches`, and what `doctor` reports without it. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { startCacheNode } from '../../harness/cache-node.ts';
import { EFFORT } from '../../harness/effort.ts';
import { startProxiedCluster } from '../../harness/proxied-cluster.ts';
import { WireClient } from '../../harness/wire-client.ts';
import { send } from '../deployment.ts';
import { startStandalone } from '../shapes.ts';
import { until } from '../../harness/until.ts';
import { shape } from './shared-shape.ts';

const KEYS = [...'abcdefghijkl'.split(''), '{a}1', ''];
const key = fc.constantFrom(...KEYS);
const value = fc.string({ maxLength: 4 });
const write = fc.oneof(
  fc
    .tuple(key, value, fc.constantFrom([], ['EX', '9999'], ['pxat', '1'], ['KEEPTTL']))
    .map(([name, text, options]) => ['SET', name, text, ...options]),
  fc.tuple(fc.constantFrom('SETEX', 'PSETEX'), key, fc.constant('9999999'), value),
  fc.array(fc.tuple(key, value), { minLength: 1 }).map((pairs) => ['MSET', ...pairs.flat()]),
  fc
    .tuple(fc.constantFrom('DEL', 'UNLINK'), fc.array(key, { minLength: 1 }))
    .map(([name, keys]) => [name, ...keys]),
);
const words = (...lines: string[]) => lines.map((line) => line.split(' '));
const exec = async (client: WireClient, ...lines: string[]) =>
  (await send(client, ...words('MULTI', ...lines, 'EXEC'))).at(-1);

/** Pipelined batches have the same replies and effects as on a standalone node. */
async function checkBatches(client: WireClient): Promise<void> {
  await using node = await startCacheNode();
  await using reference = await WireClient.to(node.port);
  const batches = fc.array(fc.array(write, { maxLength: 12 }), { maxLength: 3 });
  const property = fc.asyncProperty(batches, async (all) => {
    const requests = [
      ['DEL', ...KEYS],
      ...all.flatMap((batch) => [['MULTI'], ...batch, ['EXEC'], ['MGET', ...KEYS]]),
    ];
    const [ours, expected] = await Promise.all(
      [client, reference].map(async (it) => send(it, ...requests)),
    );
    assert.deepEqual(ours.slice(1), expected.slice(1));
  });
  await fc.assert(property, { numRuns: 40 * EFFORT });
}

test('batches are split by slot for nodes of an earlier feature version', async () => {
  await using proxy = await startProxiedCluster();
  assert.equal(proxy.node.cluster?.featureVersion, 1);
  Object.assign(proxy.node.cluster.options, { splitBatches: ['default/default'] });
  await using client = await WireClient.to(proxy.port);
  await checkBatches(client);
  expect(proxy.node.proxyHook?.counts.splitBatches).toBeGreaterThan(10);
});

test('a standalone node with several processes splits batches @all', async () => {
  await using node = await startStandalone(2, '--split-batches', '*');
  await using client = await node.connect(node.ports[0], node.operator);
  expect(await exec(client, 'SET a 1', 'SET b 2', 'DEL a b c')).toBe('*3\r\n+OK\r\n+OK\r\n:2\r\n');
});

describe('in the production shape', () => {
  let port: number;
  beforeAll(async () => {
    const proxy = await shape.cluster.startProxy('--split-batches', 'shop, full/default');
    shape.proxies.push(proxy);
    port = proxy.port;
    await shape.settle();
  });

  test('batches work while a shard moves', async () => {
    await using client = await shape.connect(port, shape.account.login);
    await using switching = shape.keepSwitching();
    while (switching.switches < 2) await checkBatches(client);
  });

  test('nothing is written if a command is conditional, invalid or forbidden, or a key is watched', async () => {
    const [limited] = await shape.createUsers(shape.account, ['+@all ~a ~b']);
    await using client = await shape.connect(port, limited);
    await send(client, ['DEL', 'a', 'b']);
    for (const other of [
      'SET b 1 NX',
      'SET b 1 GET',
      'SETEX b 0 1',
      'SET b 1 EX x',
      'MSET b 1 b',
      'INCR b',
      'GET b',
    ]) {
      expect(await exec(client, 'SET a 1', other), other).toMatch(/^-CROSSSLOT .*--one-shard/);
    }
    expect(await exec(client, 'MSET a 1 b 1', 'INCR a')).toMatch(/^-CROSSSLOT/);
    expect(await exec(client, 'SET a 1', 'SET c 1')).toMatch(/^-EXECABORT/);
    await send(client, ['WATCH', 'a']);
    expect(await exec(client, 'SET a 1', 'SET b 1')).toMatch(/^-CROSSSLOT/);
    expect(await send(client, ['EXISTS', 'a', 'b'])).toEqual([':0\r\n']);
  });

  test('a failed part makes EXEC an error that does not claim a rollback', async () => {
    const { owner } = await shape.createAccount({ limits: { maxMemoryBytes: 1024 ** 2 } }, 'full');
    await using client = await shape.connect(port, owner);
    const reply = await exec(client, 'SET a 1', `SET b ${'x'.repeat(4 * 1024 ** 2)}`);
    expect(reply).toMatch(
      /^-ERR [12] of 2 parts of the split batch failed, .* may be applied: OOM /,
    );
  });

  test('other tenants get CROSSSLOT; doctor counts it and suggests the option @all', async () => {
    const { owner } = await shape.createAccount({}, 'blog');
    await using client = await shape.connect(port, owner);
    await using direct = await shape.connect(shape.cluster.nodes[0].port, owner);
    expect(await exec(client, 'SET a 1', 'SET b 1')).toMatch(/^-CROSSSLOT .*--split-batches\r/);
    await exec(client, 'UNLINK a b');
    for (const each of [client, direct]) await send(each, ['RENAME', 'a', 'b']);
    await until('the errors are reported', async () => {
      const { nodes, proxies = [] } = await shape.cluster.ask('cluster.status', {});
      const counts = [...nodes, ...proxies].flatMap(({ crossSlots = [] }) => crossSlots);
      return counts.filter(({ tenant }) => tenant === 'blog').length === 4;
    });
    const { output } = await shape.cluster.cachectl('doctor', '--json');
    expect(output).toMatch(/4 CROSSSLOT errors in blog\/default \(RENAME 2, EXEC 1, UNLINK 1\)/);
    expect(output).toMatch(/--split-batches blog\/default\./);
  });
});
