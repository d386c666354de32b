import { expect, it } from 'vitest';
import { EMPTY_SHARD_MAP, type MapNode, type NodeId } from '../../model/index.ts';
import { factsOf, idOf, mapOf } from './test-support.ts';
import { FullReplication } from './full-replication.ts';

const [A, B, C] = ['a', 'b', 'c'].map(idOf);

function nodesOf(states: Readonly<Record<string, 'up' | 'down'>>): ReadonlyMap<NodeId, MapNode> {
  return new Map(
    Object.entries(states).map(([digit, state]) => [
      idOf(digit),
      { ...factsOf(digit, 7400), state },
    ]),
  );
}

it('waits for as many replicas as the nodes allow, and ignores later losses', () => {
  const copies = new FullReplication();
  const all = nodesOf({ a: 'up', b: 'up', c: 'up' });
  copies.mapChanged({ map: EMPTY_SHARD_MAP, nodes: all }, 2);
  copies.mapChanged({ map: mapOf(1, [A, B], [A]), nodes: all }, 2);
  copies.mapChanged({ map: mapOf(2, [A, null], [C]), nodes: all }, 2);
  const late = nodesOf({ a: 'up', b: 'up', c: 'down' });
  copies.mapChanged({ map: mapOf(2, [A, B], [C]), nodes: late }, 2);
  expect(copies.haveBeen).toBe(false);
  copies.mapChanged({ map: mapOf(3, [A, B], [C]), nodes: all }, 2);
  copies.mapChanged({ map: mapOf(4, [A, B]), nodes: all }, 2);
  expect(copies.haveBeen).toBe(true);

  const alone = new FullReplication();
  alone.mapChanged({ map: mapOf(1, [A]), nodes: nodesOf({ a: 'up', b: 'down' }) }, 2);
  expect(alone.haveBeen).toBe(true);
});
