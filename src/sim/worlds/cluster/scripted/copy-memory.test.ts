/** To other tenants, a long `COPY` takes no more memory than its result, and no less. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { keysOf, MIB, roomy, update } from '../../../../../test/harness/simulated/locked-memory.ts';
import {
  evalOf,
  FIRST,
  SECOND,
  TENANTS,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const COPY = ['COPY', FIRST, SECOND, 'REPLACE'];
const CASES = {
  'to a new key': { exists: false, requests: [COPY] },
  'over a value': { exists: true, requests: [COPY] },
  'in a transaction': { exists: true, requests: [['MULTI'], COPY, ['EXEC']] },
  'after a DEL': { exists: true, requests: [['MULTI'], ['DEL', SECOND], COPY, ['EXEC']] },
  'in a script': {
    exists: true,
    requests: [evalOf("redis.call('DEL', KEYS[2]) return redis.call('COPY', KEYS[1], KEYS[2])")],
  },
};

test.each(Object.entries(CASES))('%s', (_, { exists, requests }) => {
  const world = new World(roomy, 300);
  for (const tenant of TENANTS) update(world, tenant, { policy: 'noeviction' });
  const writer = world.connect('slow');
  world.ask(world.connect('other'), ['SET', FIRST, '1']);
  const items = keysOf(500).map((it) => it.padEnd(1000));
  for (let round = 0; round < 22; round++) world.ask(writer, ['RPUSH', FIRST, ...items]);
  if (exists) world.ask(writer, COPY);
  const { engine, suspensions, cluster = assert.fail() } = world.node();
  const other = cluster.tenants.numbered(2) ?? assert.fail();
  const roomOfOther = (): number =>
    Array.from({ length: 32 }).findIndex((_room, at) => !engine.hasMemoryFor(other, at * MIB));
  world.begin(requests, writer);
  const rooms: number[] = [];
  for (
    ;
    suspensions.isUsed && writer.replies.length < requests.length;
    world.cluster.simulation.queue.runNext()
  )
    if (cluster.tenants.numbered(1)?.isLocked === true) rooms.push(roomOfOther());
  world.untilEnd();
  expect(writer.replies.at(-1)).toMatch(/^(1|1,1)$/);
  expect(rooms.length).toBeGreaterThan(5);
  expect(roomOfOther()).toBeGreaterThan(2);
  expect(rooms.filter((it) => Math.abs(it - roomOfOther()) > 1)).toEqual([]);
  world.untilReplicated();
  world.expectReplicated();
});
