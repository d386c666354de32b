/** Serving blocked clients takes steps by the size of their replies too. */
import { expect, test, vi } from 'vitest';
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
