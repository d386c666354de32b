import { expect, test } from 'vitest';
import { idOf, StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

const [a, b] = ['a', 'b'].map(idOf);

/** Two nodes that hold all shards; one is the primary of all of them. */
function lopsided(): AdminWorld {
  const world = new AdminWorld();
  const nodes = ['a', 'b'].map((name) => new StubNode(world, name));
  world.until('all register', () => nodes.every(({ registered }) => registered !== undefined));
  world.placeShards(Array.from({ length: 4 }, () => ({ primary: a, replicas: [b] })));
  world.until('the map is known', () => nodes.every(({ map }) => map !== undefined));
  return world;
}

test('a switch names the old primary, both in the plan and once started', () => {
  const world = lopsided();
  const { plan, moves: planned } = world.call('rebalance.plan', {});
  const begun = world.call('rebalance.apply', { plan }).moves;
  expect(planned).toHaveLength(2);
  for (const moves of [planned, begun]) {
    for (const move of moves) {
      expect(move).toMatchObject({
        reason: 'switch',
        from: null,
        fromName: null,
        to: b,
        toName: 'b',
        oldPrimary: a,
        oldPrimaryName: 'a',
      });
    }
  }
  const listed = world.call('move.list', { all: true }).moves;
  expect(listed.map(({ oldPrimaryName }) => oldPrimaryName)).toEqual(['a', 'a']);
});

test('a plan is rejected if the nodes have changed, even if no shard has', () => {
  const world = lopsided();
  const { plan } = world.call('rebalance.plan', {});
  const late = new StubNode(world, 'c');
  world.until('it registers', () => late.registered !== undefined);
  expect(() => world.call('rebalance.apply', { plan })).toThrow('have changed since');
  expect(world.call('rebalance.plan', {}).plan).toBe(plan);
  expect(world.call('rebalance.apply', { plan }).moves.length).toBeGreaterThan(0);
});

test('a drain names the old primary, both in its plan and in its moves', () => {
  const world = lopsided();
  const { moves: planned } = world.call('node.plan-drain', { node: 'a' });
  expect(planned.map(({ oldPrimaryName }) => oldPrimaryName)).toEqual(['a', 'a', 'a', 'a']);
  world.call('node.drain', { node: 'a' });
  const listed = () => world.call('move.list', { all: true }).moves;
  world.until('the moves are begun', () => listed().length > 0);
  expect(listed()).toHaveLength(4);
  for (const move of listed()) {
    expect(move).toMatchObject({ reason: 'switch', from: null, toName: 'b', oldPrimaryName: 'a' });
  }
});
