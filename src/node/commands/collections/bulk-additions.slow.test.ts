/** A very large `ZADD` or `GEOADD` runs in steps, with the same result as small batches. */
import { expect, test } from 'vitest';
import { sampled } from '../../../../test/harness/effort.ts';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';

const MEMBERS = 10_000;
const BATCH = 5000;
const SCORES: Readonly<Record<string, (number: number) => string[]>> = {
  ZADD: (number) => [`${number % 13}`],
  GEOADD: (number) => [`${number % 13}`, '1'],
};

/** Members repeat within the request, and some exist before it. */
const membersOf = (name: string, from: number, count: number): string[] =>
  Array.from({ length: count }, (_, at) => [
    ...SCORES[name](from + at),
    `m${((from + at) * 7) % 6007}`,
  ]).flat();

function worldWith(name: string) {
  const world = new NodeWorld();
  const ask = world.mainClient.asker(20);
  for (const key of ['bulk', 'batches']) {
    ask(name, key, ...membersOf(name, 20_000, 2000));
    ask('EXPIREAT', key, '4102444800');
  }
  return { world, ask };
}

const REQUESTS = ['ZADD CH', 'ZADD', 'GEOADD NX', 'ZADD XX CH', 'ZADD GT CH', 'GEOADD XX CH'];

test.each(sampled(REQUESTS, 2))('%s', (request) => {
  const [name, ...options] = request.split(' ');
  const { world, ask } = worldWith(name);
  const { memory } = world.cacheNode.longCommands;
  let expected = 0;
  for (let from = 0; from < MEMBERS; from += BATCH) {
    expected += Number(ask(name, 'batches', ...options, ...membersOf(name, from, BATCH)).slice(1));
  }
  expect(memory.bytesPeak).toBe(0);
  expect(ask(name, 'bulk', ...options, ...membersOf(name, 0, MEMBERS))).toBe(`:${expected}\r\n`);
  expect(memory.bytesPeak).toBeGreaterThan(0);
  const contentOf = (key: string): string => ask('ZRANGE', key, '0', '-1', 'WITHSCORES');
  expect(contentOf('bulk') === contentOf('batches')).toBe(true);
  expect(ask('EXPIRETIME', 'bulk')).toBe(':4102444800\r\n');
});

test('an invalid score, or a request without effect, leaves the key untouched', () => {
  const { world, ask } = worldWith('ZADD');
  const watcher = world.connect('node', ['WATCH', 'bulk']);
  const invalid = ask('ZADD', 'bulk', ...membersOf('ZADD', 0, MEMBERS), 'nan', 'last');
  expect(invalid).toBe('-ERR value is not a valid float\r\n');
  const absent = Array.from({ length: MEMBERS }, (_, at) => ['1', `absent${at}`]).flat();
  expect(ask('ZADD', 'bulk', 'XX', ...absent)).toBe(':0\r\n');
  expect(watcher.ask(['MULTI'], ['ZCARD', 'bulk'], ['EXEC'])).toContain('*1\r\n:2000\r\n');
});
