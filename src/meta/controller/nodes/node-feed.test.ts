import { expect, test } from 'vitest';
import { asEpoch, asNodeId, asShardId, changeShards, shardSlots } from '../../../model/index.ts';
import { firstToHear } from './node-feed.ts';

test('only the new primary, then the old one, get a new map ahead of other nodes', () => {
  const [n1, n2, n3, n4] = ['1', '2', '3', '4'].map((digit) => asNodeId(digit.repeat(40)));
  const shards = shardSlots(3).map((slots, index) => ({
    id: asShardId(index),
    ...slots,
    replicas: [],
    learners: [],
    epoch: asEpoch(1),
    primary: [n1, n2, n3][index],
  }));
  const first = { epoch: asEpoch(1), shards };
  const copying = changeShards(first, [{ id: asShardId(1), learners: [n4] }]);
  expect([...firstToHear(copying)]).toEqual([]);
  const switched = changeShards(copying, [{ id: asShardId(1), primary: n4, learners: [n2] }]);
  expect([...firstToHear(switched)]).toEqual([n4, n2]);
});
