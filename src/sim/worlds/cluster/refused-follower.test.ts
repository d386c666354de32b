import { expect, test } from 'vitest';
import { idOf, ReplicationWorld } from '../../../../test/harness/simulated/replication.ts';
import { changeShards } from '../../../model/index.ts';

test.each([200, 325, 450, 575])(
  'a follower that is refused for %i ms asks with each poll',
  (ms) => {
    const world = new ReplicationWorld(1, {});
    const { id, primary } = world.shardOf(Buffer.from('key:1'));
    const learner = world.running('d');
    // The learner gets the map first.
    world.map = changeShards(world.map, [{ id, learners: [idOf('d')] }]);
    world.node(idOf('d'))?.learn();
    world.run(ms);
    expect(learner.replication.held(id)?.isWhole).toBe(false);
    world.node(primary)?.learn();
    world.run(130);
    expect(learner.replication.held(id)?.isWhole).toBe(true);
  },
);
