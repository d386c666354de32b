/** Which nodes count as reached, by what the others say of them. */
import { expect, test } from 'vitest';
import { nodeIdOfName, type NodeId } from '../../model/index.ts';
import { unreachedNodes } from './unreached.ts';
import { heartbeatFrom } from './test-support.ts';

const [a, b, c] = ['a', 'b', 'c'].map(nodeIdOfName);

/** @param said by node: whom it does not reach; undefined: it has said nothing yet */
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

test('a node is unreached where all the others that live say so', () => {
  expect(found({ [a]: [c], [b]: [c], [c]: [] })).toEqual([c]);
  expect(found({ [a]: [c], [b]: [], [c]: [] })).toEqual([]);
  expect(found({ [a]: [c], [b]: undefined, [c]: [] })).toEqual([]);
  expect(found({ [a]: [c], [b]: [], [c]: [] }, [b])).toEqual([c]);
});

test('one that reaches nobody says nothing about the others', () => {
  expect(found({ [a]: [c], [b]: [c], [c]: [a, b] })).toEqual([c]);
});

test('the dead are not unreached, nor is who is alone', () => {
  expect(found({ [a]: [c], [b]: [c], [c]: [] }, [c])).toEqual([]);
  expect(found({ [a]: [], [b]: [], [c]: [] }, [b, c])).toEqual([]);
});
