import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { tenantOf } from '../cluster/test-support.ts';

const KIB = 1024;
const LIBRARY = "#!lua name=l\nredis.register_function('f', function() end) --";

function limited(bytesPerSecond: number): NodeWorld {
  const world = new NodeWorld();
  // Half of the quota is this node's.
  world.pushTenants(2, [tenantOf('default', 0, { maxBandwidthBytes: 2 * bytesPerSecond })]);
  world.run(4000);
  return world;
}

function exhausted(): NodeWorld {
  const world = limited(KIB);
  expect(world.mainClient.ask(['SET', 'key', 'v'.repeat(1024 * KIB)])).toBe('+OK\r\n');
  return world;
}

test('once bandwidth is exhausted, no command transfers more than a handshake would', () => {
  const world = exhausted();
  const padding = 'x'.repeat(20 * KIB);
  const commands = [...world.cacheNode.table.all()].flatMap((command) => [
    command,
    ...command.subcommands.values(),
  ]);
  const requests = commands.map(({ fullName, arity }) => {
    const words = fullName.split('|');
    const length = Math.max(1, Math.abs(arity) - words.length);
    return [...words, padding, ...Array.from({ length: length - 1 }, () => '0')];
  });
  expect(requests.length).toBeGreaterThan(250);
  for (const request of [...requests, ['nonesuch', padding]]) {
    const client = world.connect('node', request, request, request, request);
    world.run(10);
    const passed = client.replies.filter((reply) => !/^(QUOTA|closed)/.test(reply));
    assert.ok(passed.length <= 2, `${request[0]} ${request[1].slice(0, 20)}: ${passed.length}`);
    client.use((connection) => connection.close());
  }
});

test.each([
  [['FUNCTION', 'LIST', 'WITHCODE']],
  [['FUNCTION', 'DUMP']],
  [['COMMAND']],
  [['CLIENT', 'GETNAME']],
])('replies to %j are limited by the quota', (request) => {
  const world = limited(200 * KIB);
  const client = world.mainClient;
  const code = LIBRARY.padEnd(20 * KIB);
  world.cacheNode.functions.replace(0, [{ name: 'l', code, functions: [] }]);
  client.ask(['CLIENT', 'SETNAME', 'n'.repeat(900)]);
  let bytes = 0;
  for (let step = 0; step < 100; step++) {
    client.send(...Array.from({ length: request[0] === 'CLIENT' ? 100 : 2 }, () => request));
    bytes += client.take(20).replaceAll(/-QUOTA.*\r\n/g, '').length;
  }
  expect(bytes).toBeGreaterThan(300 * KIB);
  expect(bytes).toBeLessThan(1024 * KIB);
});

test('a client can connect while bandwidth is exhausted, and the debt is bounded', () => {
  const world = exhausted();
  const handshake = [['HELLO', '3'], ['CLIENT', 'SETNAME', 'a'], ['SELECT', '0'], ['INFO']];
  const client = world.connect('node', ...handshake, ['CLUSTER', 'SLOTS'], ['GET', 'other']);
  world.run(20);
  expect(client.replies.map((reply) => reply.startsWith('QUOTA')).indexOf(true)).toBe(5);
  client.take();
  world.run(45_000);
  expect(client.ask(['GET', 'other'])).toBe('_\r\n');
});
