import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const PAUSE = ['CLIENT', 'PAUSE', '300', 'WRITE'];

test.each([
  ['a pipeline', [['CLIENT', 'UNPAUSE'], PAUSE]],
  ['a transaction', [['MULTI'], ['CLIENT', 'UNPAUSE'], PAUSE, ['EXEC']]],
])('CLIENT UNPAUSE does not end a pause that follows it in %s', (_, requests) => {
  const world = new NodeWorld();
  const client = world.connect('node');
  world.mainClient.ask(...requests);
  expect(client.ask(['SET', 'k', 'v'])).toBe('');
  expect(client.take(500)).toBe('+OK\r\n');
});

test.each([
  ['before WATCH is no change', 100, 500, '*1\r\n$-1\r\n'],
  ['after WATCH is a change', 0, 100, '*-1\r\n'],
])('in a pause, an expiry %s', (_, beforeMs, afterMs, reply) => {
  const world = new NodeWorld();
  const client = world.mainClient;
  client.ask(['SET', 'k', 'v', 'PX', '80'], PAUSE);
  world.run(beforeMs);
  client.ask(['WATCH', 'k']);
  world.run(afterMs);
  expect(client.ask(['MULTI'], ['GET', 'k'], ['EXEC'])).toBe(`+OK\r\n+QUEUED\r\n${reply}`);
});
