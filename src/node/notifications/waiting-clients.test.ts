/** The order in which blocked clients are served, and the steps that this takes. */
import { describe, expect, test, vi } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

test('a few blocked readers of a large entry are served in slices', () => {
  const world = new NodeWorld({ tickUs: 700 });
  const read = ['XREAD', 'BLOCK', '0', 'STREAMS', 'stream', '$'];
  const readers = Array.from({ length: 7 }, () => world.connect('node', read));
  world.run(500);
  const hold = vi.spyOn(world.cacheNode.suspensions, 'hold');
  const value = 'x'.repeat(120_000);
  world.send(['XADD', 'stream', '1-1', 'field', value]);
  world.run(1000);
  expect(readers.filter(({ replies }) => replies[0] === `stream,1-1,field,${value}`)).toHaveLength(
    7,
  );
  expect(hold.mock.calls.filter(([, , work]) => work === undefined)).toHaveLength(1);
});

const MANY = Array.from({ length: 5000 }, (_, at) => `{t}none${at}`);

test.each([0, MANY.length])('a client with %d further keys overtakes no earlier one', (count) => {
  const world = new NodeWorld();
  const keys = ['{t}first', '{t}second'];
  const block = (...own: string[]) => {
    const client = world.connect('node', ['BLPOP', ...own, '0']);
    world.run(100);
    return client;
  };
  const late = world.connect('node');
  for (let round = 0; round < 300; round++) {
    const earlier = round === 0 ? keys.map((key) => block(key)) : [];
    if (round === 0) late.ask(['BLPOP', ...keys, ...MANY.slice(0, count), '0']);
    const removals = round === 0 ? [] : keys.map((key) => ['DEL', key]);
    world.send(['MULTI'], ...keys.map((key) => ['RPUSH', key, 'x']), ...removals, ['EXEC']);
    world.run(5);
    for (const [at, { replies }] of earlier.entries()) expect(replies).toEqual([`${keys[at]},x`]);
  }
  expect(late.replies).toEqual([]);
  world.send(['RPUSH', keys[1], 'last']);
  world.run(20);
  expect(late.replies).toEqual([`${keys[1]},last`]);
});

test('a woken client gets its reply before the invalidation of that reply', () => {
  const world = new NodeWorld();
  const reader = world.connect('node');
  reader.ask(['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON']);
  reader.ask(['XREAD', 'BLOCK', '0', 'STREAMS', 's', '$'], ['PING']);
  reader.replies.length = 0;
  world.send(['XADD', 's', '1-1', 'f', 'v'], ['XADD', 's', '2-1', 'f', 'v']);
  world.run(20);
  expect(reader.replies.slice(-3)).toEqual(['other', 'invalidate,s', 'PONG']);
});

test('a woken client gets its reply before the invalidation of a key that is too long to track', () => {
  const world = new NodeWorld();
  const [reader, key] = [world.connect('node'), 's'.repeat(5000)];
  reader.ask(['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON']);
  reader.ask(['XREAD', 'BLOCK', '0', 'STREAMS', key, '$']);
  reader.replies.length = 0;
  world.send(['XADD', key, '1-1', 'f', 'v']);
  world.run(20);
  expect(reader.replies.slice(-2)).toEqual(['other', `invalidate,${key}`]);
});

test.each([
  ['WAIT', ['WAIT', '5', '0']],
  ['BLPOP', ['BLPOP', 'queue', '0']],
  ['BLPOP of many keys', ['BLPOP', ...MANY, '0']],
])('CLIENT UNBLOCK sends no reply to a skipped %s', (_, request) => {
  const world = new NodeWorld({ tickUs: 300 });
  const client = world.connect('node');
  client.ask(['CLIENT', 'ID'], ['CLIENT', 'REPLY', 'SKIP'], request, ['ECHO', 'next']);
  world.run(500);
  expect(world.mainClient.ask(['CLIENT', 'UNBLOCK', client.replies[0]])).toBe(':1\r\n');
  world.run(100);
  expect(client.replies.slice(1)).toEqual(['next']);
});

/** Sends the requests in one pipeline, or in a transaction. */
const TOGETHER = [
  ['a pipeline', (...requests: string[][]) => requests],
  ['a transaction', (...requests: string[][]) => [['MULTI'], ...requests, ['EXEC']]],
] as const;

describe.each(TOGETHER)('in %s', (_, together) => {
  test.each([
    [['BLPOP', 'queue', '0'], 'other'],
    [['WAIT', '5', '0'], '0'],
  ])('CLIENT UNBLOCK ends %j before the next command', (request, reply) => {
    const world = new NodeWorld();
    const client = world.connect('node');
    client.ask(['CLIENT', 'ID'], request);
    const unblock = ['CLIENT', 'UNBLOCK', client.replies[0]];
    const replies = world.mainClient.ask(...together(unblock, unblock, ['RPUSH', 'queue', 'x']));
    expect(replies).toContain(':1\r\n:0\r\n:1\r\n');
    expect(client.replies.slice(1)).toEqual([reply]);
    expect(world.mainClient.ask(['LLEN', 'queue'])).toBe(':1\r\n');
  });
});
