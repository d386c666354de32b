/** A step ends by its bytes, however few elements it has handled. */
import assert from 'node:assert/strict';
import { expect, test, vi } from 'vitest';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';
import { Journal } from '../../../engine/index.ts';
import { BYTES_AT_ONCE } from '../../exec/work.ts';

const [COUNT, LENGTH] = [24, 600_000];
const KEY = Buffer.from('k');
const elementOf = (at: number): string => `${at}`.padEnd(LENGTH, 'x');

const ADDS = {
  list: (at: number) => ['RPUSH', 'k', elementOf(at)],
  set: (at: number) => ['SADD', 'k', elementOf(at)],
  hash: (at: number) => ['HSET', 'k', `${at}`, elementOf(at)],
  zset: (at: number) => ['ZADD', 'k', `${at}`, elementOf(at)],
  stream: (at: number) => ['XADD', 'k', `${at + 1}-1`, 'f', elementOf(at)],
};

function filled(add: (at: number) => string[], options = {}) {
  const world = new NodeWorld(options);
  const ask = world.mainClient.asker(2000);
  for (let at = 0; at < COUNT; at++) ask(...add(at));
  return { world, ask };
}

test.each(Object.entries(ADDS))(
  'a %s is described in pieces of one or two large elements',
  (_, add) => {
    const { engine, databases } = filled(add).world.cacheNode;
    const domain = databases.of({ namespace: undefined }).get(0) ?? assert.fail();
    const ref = engine.find(domain, KEY, 0, KEY.length);
    const journal = Object.assign(new Journal(), { isOn: true });
    const sizes: number[] = [];
    for (let cursor = 0; sizes.length === 0 || cursor !== 0; journal.out.clear()) {
      cursor = engine.collections.describeSome(ref, cursor, journal, 64 * 1024);
      sizes.push(journal.out.length);
    }
    expect(Math.max(...sizes)).toBeLessThan(3 * LENGTH);
    expect(sizes.reduce((sum, size) => sum + size)).toBeGreaterThan(COUNT * LENGTH);
  },
);

test.each([
  ['SSCAN', ADDS.set],
  ['HSCAN', ADDS.hash],
  ['ZSCAN', ADDS.zset],
])('%s returns large elements in short pages', (scan, add) => {
  const { ask } = filled(add);
  let [cursor, count] = ['0', 0];
  do {
    const reply = ask(scan, 'k', cursor, 'COUNT', '1000');
    expect(reply.length).toBeLessThan(BYTES_AT_ONCE + 3 * LENGTH);
    [, , cursor] = reply.split('\r\n');
    count += reply.split(`$${LENGTH}\r\n`).length - 1;
  } while (cursor !== '0');
  expect(count).toBe(COUNT);
});

test.each(['XREAD STREAMS k 0', 'XRANGE k - +', 'DUMP k'])(
  '%s of large entries takes several turns',
  (request) => {
    const { world } = filled(ADDS.stream, { tickUs: 200 });
    const { snapshots } = world.cacheNode.engine.collections.store;
    world.request(...request.split(' '));
    for (let left = 1000; left > 0 && !snapshots.areTaken; left--) world.simulation.queue.runNext();
    expect(snapshots.areTaken).toBe(true);
  },
);

const NUMBERS = Array.from({ length: COUNT }, (_, at) => at);
const FIELDS = `FIELDS ${COUNT} ${NUMBERS.join(' ')}`;
const READ = 'XREADGROUP GROUP g c STREAMS k';
const DELIVERED = ['XGROUP CREATE k g 0', `${READ} >`];

test.each([
  ['HGETEX', ADDS.hash, [], `HGETEX k EX 100 ${FIELDS}`],
  ['HGETDEL', ADDS.hash, [], `HGETDEL k ${FIELDS}`],
  ['XREADGROUP', ADDS.stream, DELIVERED.slice(0, 1), `${READ} >`],
  ['XREADGROUP of the history', ADDS.stream, DELIVERED, `${READ} 0`],
  [
    'XCLAIM',
    ADDS.stream,
    DELIVERED,
    `XCLAIM k g d 0 ${NUMBERS.map((at) => `${at + 1}-1`).join(' ')}`,
  ],
  ['XAUTOCLAIM', ADDS.stream, DELIVERED, 'XAUTOCLAIM k g d 0 0'],
])('%s of large elements is suspended, and returns each once', (_, add, before, request) => {
  const { world, ask } = filled(add, { tickUs: 200 });
  for (const each of before) ask(...each.split(' '));
  const suspend = vi.spyOn(world.cacheNode.suspensions, 'add');
  const elements = ask(...request.split(' ')).split(`$${LENGTH}\r\n`);
  expect(suspend).toHaveBeenCalledOnce();
  expect(elements.slice(1).map((it) => Number.parseInt(it, 10))).toEqual(NUMBERS);
});
