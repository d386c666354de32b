/** Which nodes count as unreachable, based on the reports of the others. */
import { expect, test } from 'vitest';
import { nodeIdOfName, type NodeId } from '../../model/index.ts';
import { unreachedNodes } from './unreached.ts';
import { heartbeatFrom } from './test-support.ts';

const [a, b, c] = ['a', 'b', 'c'].map(nodeIdOfName);

/** @param said the nodes that each node cannot reach; undefined: no report yet */
function found(
  said: Readonly<Record<NodeId, readonly NodeId[] | undefined>>,
  dead: readonly NodeId[] = [],
): readonly NodeId[] {
  const heartbeatOf = (id: NodeId) => {
    const unreached = said[id];
    if (unreached === undefined) return undefined;
    return heartbeatFrom(id, unreached.length === 0 ? {} : { unreached });
  };
  return [...unreachedNodes([a, b, c], { isAlive: (id) => !dead.includes(id), heartbeatOf })];
}

test('a node is unreachable if all other live nodes report so', () => {
  expect(found({ [a]: [c], [b]: [c], [c]: [] })).toEqual([c]);
  expect(found({ [a]: [c], [b]: [], [c]: [] })).toEqual([]);
  expect(found({ [a]: [c], [b]: undefined, [c]: [] })).toEqual([]);
  expect(found({ [a]: [c], [b]: [], [c]: [] }, [b])).toEqual([c]);
});

test('a node that reaches no other node does not make them unreachable', () => {
  expect(found({ [a]: [c], [b]: [c], [c]: [a, b] })).toEqual([c]);
});

test('neither a dead node nor the only live node is unreachable', () => {
  expect(found({ [a]: [c], [b]: [c], [c]: [] }, [c])).toEqual([]);
  expect(found({ [a]: [], [b]: [], [c]: [] }, [b, c])).toEqual([]);
});
