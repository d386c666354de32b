/**
 * Files of each format version still load. A standalone node saved `format-N.warm` after `WRITES`.
 * Never replace one: if it no longer loads, the format has changed and needs a new version.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DATA_FILE } from '../../../node/index.ts';
import { STANDALONE, WarmWorld } from '../../../../test/harness/simulated/warm-restart.ts';

const IN_2100 = '4102444800000';
const LIBRARY = "#!lua name=sample\nredis.register_function('answer', function() return 42 end)";
/** Enough for a list that is saved in pieces. */
const ELEMENTS = Array.from({ length: 400 }, (_, at) => `${at}`.padEnd(90, '.'));

const WRITES = [
  ['FUNCTION', 'LOAD', LIBRARY],
  ['SET', 'string', 'value', 'PXAT', IN_2100],
  ['RPUSH', 'list', ...ELEMENTS],
  ['SADD', 'set', 'a', 'b'],
  ['ZADD', 'zset', '-1.5', 'a', 'inf', 'b'],
  ['HSET', 'hash', 'a', '1', 'b', '2'],
  ['HPEXPIREAT', 'hash', IN_2100, 'FIELDS', '1', 'b'],
  ['XADD', 'stream', '1-1', 'a', '1'],
  ['XADD', 'stream', '2-1', 'b', '2'],
  ['XGROUP', 'CREATE', 'stream', 'group', '0'],
  ['XREADGROUP', 'GROUP', 'group', 'consumer', 'COUNT', '1', 'STREAMS', 'stream', '>'],
  ['SELECT', '7'],
  ['SET', 'string', 'seventh'],
];

const READS = [
  ['FCALL', 'answer', '0'],
  ['GET', 'string'],
  ['PEXPIRETIME', 'string'],
  ['LRANGE', 'list', '0', '-1'],
  ['SORT_RO', 'set', 'ALPHA'],
  ['ZRANGE', 'zset', '0', '-1', 'WITHSCORES'],
  ['HMGET', 'hash', 'a', 'b'],
  ['HPEXPIRETIME', 'hash', 'FIELDS', '2', 'a', 'b'],
  ['XRANGE', 'stream', '-', '+'],
  ['XPENDING', 'stream', 'group'],
  ['SELECT', '7'],
  ['GET', 'string'],
];

test('a file of format version 1 loads', () => {
  const world = new WarmWorld({ nodes: ['n1'] });
  world.cluster.addNode(STANDALONE);
  world.cluster.run(100);
  // The sample was saved within the first minute.
  world.cluster.process(STANDALONE).clock.stepWall(60_000_000);
  world.ask(STANDALONE, ...WRITES);
  const expected = world.ask(STANDALONE, ...READS);
  expect(expected.slice(0, 3)).toEqual(['42', 'value', IN_2100]);
  const process = world.cluster.process(STANDALONE);
  process.kill();
  const file = readFileSync(join(import.meta.dirname, 'format-1.warm'));
  process.disk.restart({ ...process.disk.image(), files: new Map([[DATA_FILE, file]]) });
  world.start(STANDALONE);
  expect(world.ask(STANDALONE, ...READS)).toEqual(expected);
});
