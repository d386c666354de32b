import { expect, test } from 'vitest';
import { FIRST_EPOCH, NodeWorld } from '../../../test/harness/simulated/node.ts';

test('a forward jump of the wall clock does not count as client idle time', () => {
  const world = new NodeWorld();
  world.mainClient.sendRaw('*1\r\n$4\r\nPI');
  world.run(50);
  // During a system suspend the wall clock advances, but the monotonic clock does not.
  world.node.sleep(true);
  world.run(100_000);
  world.node.wake();
  world.run(1000);
  world.mainClient.sendRaw('NG\r\n');
  world.run(50);
  expect(world.received).toEqual(['+PONG\r\n']);
});

test('a request that arrives while the node is paused does not time out', () => {
  const world = new NodeWorld();
  // After the pause, events are handled in any order, and timers may fire first.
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

test('a client whose requests wait for replicas does not time out', () => {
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

test('the idle timeout spares a monitor', () => {
  const world = new NodeWorld();
  world.mainClient.ask(['CONFIG', 'SET', 'timeout', '1'], ['MONITOR']);
  world.run(5000);
  expect(world.mainClient.replies).toEqual(['OK', 'OK']);
});
