/** What a node keeps of its tenants' scripts. */
import { createHash } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { WireClient } from '../../../test/harness/wire-client.ts';
import { LuaMachine } from '../../base/lua/machine.ts';
import { tenantOf } from '../cluster/test-support.ts';
import { Machines } from './machines.ts';

const MIB = 1024 ** 2;

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

function bytesOfArrays(): number {
  collectGarbage();
  collectGarbage();
  return process.memoryUsage().arrayBuffers;
}

/** Each makes 24 MiB outside the machine, from one string within it. */
test.each([
  "return #redis.call('MGET', unpack(keys))",
  "return redis.call('EXISTS', unpack(values))",
  "return redis.acl_check_cmd('EXISTS', unpack(values))",
  'values[25] = pcall return pcall(cjson.encode, values)',
])('an idle machine keeps no large array after: %s', async (script) => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  await client.ask('SET', 'k', Buffer.alloc(MIB, 'x'));
  const prepare = `local keys, values = {}, {}
    for i = 1, 24 do keys[i], values[i] = 'k', redis.call('GET', 'k') end`;
  await client.ask('EVAL', prepare, '0');
  const before = bytesOfArrays();
  expect(String(await client.ask('EVAL', `${prepare} ${script}`, '0'))).not.toContain('script');
  await client.ask('PING');
  await expect.poll(() => bytesOfArrays() - before).toBeLessThan(12 * MIB);
});

function countReleases(): () => number {
  const { mock, mockRestore } = vi.spyOn(LuaMachine.prototype, 'release');
  onTestFinished(mockRestore);
  return () => mock.calls.length;
}

test('machines are kept by their total size, and the least recently used go first', () => {
  const machines = new Machines(new NodeWorld().cacheNode);
  const releases = countReleases();
  const use = (key: number) => {
    const machine = machines.take(key);
    machines.giveBack(machine);
    return machine;
  };
  const [first, second] = [use(1), use(2)];
  const fitting = Math.floor((512 * MIB) / first.sandbox.lua.memoryBytes);
  expect(fitting).toBeGreaterThanOrEqual(100);
  for (let key = 3; key <= fitting; key++) use(key);
  expect(use(1) === first).toBe(true);
  expect(releases()).toBe(0);
  use(fitting + 1);
  expect(releases()).toBe(1);
  expect([use(1) === first, use(2) === second]).toEqual([true, false]);
});

test("a deleted tenant's machines are released", () => {
  const world = new NodeWorld();
  const [own, other] = [tenantOf('default', 0), tenantOf('shop', 1)];
  world.pushTenants(2, [own, other]);
  world.run(50);
  const client = world.connect('node', ['AUTH', 'shop', 'any']);
  world.run(50);
  expect(client.replies).toEqual(['OK']);
  for (const each of [client, world.mainClient])
    expect(each.ask(['EVAL', 'return 7', '0'])).toContain(':7');
  const releases = countReleases();
  world.pushTenants(3, [own]);
  world.run(10);
  expect(releases()).toBe(1);
  expect(world.mainClient.ask(['EVAL', 'return 7', '0'])).toContain(':7');
  expect(releases()).toBe(1);
});

test('a long string is hashed whole', () => {
  const script = "return redis.sha1hex(string.rep(string.rep('0123456789', 1e3), 300))";
  const world = new NodeWorld({ tickUs: 1000 });
  const sha = createHash('sha1').update('0123456789'.repeat(3e5)).digest('hex');
  world.request('EVAL', script, '0');
  world.until(() => world.mainClient.replies.length > 0, 60_000);
  expect(world.mainClient.replies).toEqual([sha]);
});

test.each([
  [1, '*2\r\n:7\r\n+OK'],
  [8, 'took longer than 200 ms'],
])(
  "only the first starts of machines are exempt from a transaction's timeout: %i",
  (starts, reply) => {
    const world = new NodeWorld({ tickUs: 100 });
    const { runtime, settings } = world.cacheNode;
    settings.scriptMsMax = 200;
    const { nameOf } = LuaMachine.prototype;
    using start = vi.spyOn(LuaMachine.prototype, 'nameOf');
    start.mockImplementation(function (this: LuaMachine, name) {
      if (name === 'ARGV') for (let ticks = 0; ticks < 4000; ticks++) runtime.clock.monotonicUs();
      return nameOf.call(this, name);
    });
    const pair = [
      ['EVAL', 'for _ = 1, 2e4 do end return 7', '0'],
      ['SCRIPT', 'FLUSH'],
    ];
    const client = world.mainClient;
    client.ask(['MULTI'], ...Array.from({ length: starts }, () => pair).flat());
    expect(client.asker(10_000)('EXEC')).toContain(reply);
    expect(start.mock.calls.filter(([name]) => name === 'ARGV')).toHaveLength(Math.min(starts, 3));
  },
);
