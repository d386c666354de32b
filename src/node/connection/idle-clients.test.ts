import { expect, test } from 'vitest';
import { FIRST_EPOCH, NodeWorld } from '../../../test/harness/simulated/node.ts';

test('a client is not idle for as long as the wall clock was set forward', () => {
  const world = new NodeWorld();
  world.mainClient.sendRaw('*1\r\n$4\r\nPI');
  world.run(50);
  // While a machine sleeps its wall clock goes on, and the monotonic one stands still.
  world.node.sleep(true);
  world.run(100_000);
  world.node.wake();
  world.run(1000);
  world.mainClient.sendRaw('NG\r\n');
  world.run(50);
  expect(world.received).toEqual(['+PONG\r\n']);
});

test('a client is not late whose request came while the node stood still', () => {
  const world = new NodeWorld();
  // What has come meanwhile is read in any order, and timers may be first.
  const rounds = 20;
  for (let round = 0; round < rounds; round++) {
    world.mainClient.sendRaw('*1\r\n$4\r\nPI');
    world.run(50);
    world.node.pause();
    world.mainClient.sendRaw('NG\r\n');
    world.run(100_000);
    world.node.resume();
    world.run(1000);
  }
  expect(world.received).toEqual(Array.from({ length: rounds }, () => '+PONG\r\n'));
});

test('a client is not late whose requests wait for replicas', () => {
  const world = new NodeWorld({ isReplicated: true, ack: 'replica' });
  world.follow([0], FIRST_EPOCH);
  world.request('CONFIG', 'SET', 'request-timeout', '1');
  world.run(50);
  world.request('SET', 'k', 'v');
  world.run(5);
  world.request('GET', 'k');
  world.run(1500);
  expect(world.received.splice(0)).toEqual(['+OK\r\n']);
  for (const data of world.sent('DATA')) world.ack(data);
  world.run(50);
  expect(world.received.join('')).toBe('+OK\r\n$1\r\nv\r\n');
});
