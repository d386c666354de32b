/** A long reply of any shape reaches a script intact, and other tenants are served meanwhile. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { keptKeyOf, loadRequests, type Words } from '../../../test/conformance/costs.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { LuaMachine } from '../../base/lua/machine.ts';

const SIZE = 40_000;

/** The lines of the last reply. They are sorted, because Lua reorders maps and sets. */
function linesOf(world: NodeWorld, requests: readonly Words[]): string[] {
  const { replies, received } = world.mainClient;
  for (const some of [requests.slice(0, -1), requests.slice(-1)]) {
    replies.length = received.length = 0;
    world.send(...some);
    world.until(() => replies.length === some.length, 120_000);
  }
  return received.join('').split('\r\n').toSorted();
}

test.each([
  ['an array', 'list', 2, 'LRANGE key 0 -1'],
  ['an array in an array @all', 'list', 2, `LMPOP 1 key LEFT COUNT ${SIZE}`],
  ['arrays in an array in an array', 'sorted-set', 3, `ZMPOP 1 key MIN COUNT ${SIZE}`],
  ['a map', 'hash', 3, 'HGETALL key'],
  ['a set @all', 'set', 3, 'SMEMBERS key'],
  ['arrays in a map @all', 'stream', 3, 'XREAD STREAMS key 0'],
])('a script converts in several turns %s', (_shape, type, version, command) => {
  const world = new NodeWorld({ tickUs: 1000 });
  const key = keptKeyOf(type);
  const request = command.replace('key', key).split(' ');
  const prepare = [['HELLO', `${version}`], ...loadRequests(type, SIZE)];
  const expected = linesOf(world, [...prepare, request]);
  expect(expected.length).toBeGreaterThan(SIZE);

  // Each string of the reply is copied through the scratch memory.
  const { mock, mockRestore } = vi.spyOn(LuaMachine.prototype, 'scratchFor');
  onTestFinished(mockRestore);
  const totals = [0];
  const beginBatch = world.cacheNode.beginBatch.bind(world.cacheNode);
  world.cacheNode.beginBatch = () => {
    if (mock.calls.length !== totals.at(-1)) totals.push(mock.calls.length);
    beginBatch();
  };
  const script = `redis.setresp(${version}) return redis.call(unpack(ARGV))`;
  const lines = linesOf(world, [...prepare, ['EVAL', script, '1', key, ...request]]);
  expect(lines.join()).toBe(expected.join());
  const strings = mock.calls.length;
  const perTurn = totals.map((total, at) => (totals[at + 1] ?? strings) - total);
  expect(Math.max(...perTurn)).toBeLessThan(strings / 2);
});
