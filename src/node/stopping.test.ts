import { expect, test } from 'vitest';
import { mapOf } from './cluster/test-support.ts';
import { NodeWorld, OTHER } from '../../test/harness/simulated/node.ts';

const SHARDS = 4;

test('a stopping node keeps serving clients while its shards move, however slowly', () => {
  const world = new NodeWorld({ shards: SHARDS, isReplicated: true });
  const [{ id }] = world.leader.nodes();
  world.leader.beginsSwitches = true;
  let hasEnded = false;
  world.cacheNode.stop(() => (hasEnded = true));
  for (let left = 1; left <= SHARDS; left++) {
    world.run(2000);
    world.received.length = 0;
    world.request('PING');
    world.run(10);
    expect(world.received).toEqual(['+PONG\r\n']);
    const primaries = Array.from({ length: SHARDS }, (_, shard) => (shard < left ? OTHER : id));
    world.push(mapOf(2 + left, primaries, [OTHER]));
  }
  world.run(10_000);
  expect(hasEnded).toBe(true);
});
