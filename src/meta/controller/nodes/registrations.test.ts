import { expect, test } from 'vitest';
import { SimWorld } from '../../../../test/harness/simulated/world.ts';
import {
  asShardId,
  LEASE_TIMES,
  METADATA_KEYS,
  nodeIdOfName,
  shardSlots,
} from '../../../model/index.ts';
import { nodeRecord, putNode, TestStore, watchOf } from '../../fleet/test-support.ts';
import { CONTROLLER_RULES } from '../../rules.ts';
import { put } from '../../store/test-support.ts';
import { Registrations } from './registrations.ts';

const [primary, replica] = ['p', 'r'].map(nodeIdOfName);

test.each([
  ['is silent, but not declared dead', 'up', []],
  ['returns in the same batch', 'down', [nodeRecord('r')]],
])('a restarted primary waits for the failover if its replica %s', (_, state, returning) => {
  const store = new TestStore();
  const shard = {
    id: 0,
    ...shardSlots(1)[0],
    primary,
    replicas: [replica],
    learners: [],
    epoch: 1,
  };
  store.commit([
    put(METADATA_KEYS.epoch, 1),
    put(METADATA_KEYS.settings, { id: 'c', shardCount: 1, replicas: 1, createdAtMs: 0 }),
    put(METADATA_KEYS.shard(asShardId(0)), shard),
    putNode('p', { state: 'down' }),
    putNode('r', { state }),
  ]);
  const watch = watchOf(store.state, { isAlive: () => false, hasLeft: () => true });
  const context = { rules: CONTROLLER_RULES, times: LEASE_TIMES, wallMs: 0 };
  const refusals: Array<string | undefined> = [];
  const world = new SimWorld();
  world.spawn('leader', (runtime) => {
    const registrations = new Registrations(
      {
        runtime,
        view: () => ({ ...context, fleet: watch.tick(0) }),
        notLeading: expect.unreachable,
      },
      {
        commit(change, done) {
          const { changes, compares } = change.transaction();
          done(store.commit(changes, compares) ? 'committed' : 'conflict');
        },
      },
    );
    for (const facts of [...returning, nodeRecord('p', { bootId: '1'.repeat(16), port: 7401 })]) {
      registrations.add({ facts }, (error) => refusals.push(error?.message));
    }
  });
  world.run(10);
  expect(refusals.at(-1)).toMatch(/are failing over to their replicas/);
  expect(store.state.map.shards).toEqual([shard]);
});
