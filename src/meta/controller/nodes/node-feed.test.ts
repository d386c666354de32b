import { expect, test } from 'vitest';
import {
  asEpoch,
  asNodeId,
  asShardId,
  changeShards,
  METADATA_KEYS,
  nodeIdOfName,
  shardSlots,
} from '../../../model/index.ts';
import type { RpcSession } from '../../../rpc/index.ts';
import { ClusterState } from '../../fleet/index.ts';
import { applyTo, heartbeatFrom } from '../../fleet/test-support.ts';
import { put } from '../../store/test-support.ts';
import { EncodedMaps, feedAll, firstToHear, NodeFeed } from './node-feed.ts';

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

test('large changes of the map take several turns, but precede the reply to a heartbeat', () => {
  const [state, maps] = [new ClusterState(), new EncodedMaps()];
  const nodes = Array.from({ length: 100 }, (_, at) => nodeIdOfName(`n${at}`));
  const changeAll = (epoch: number): void =>
    applyTo(state, [
      put(METADATA_KEYS.epoch, epoch),
      ...shardSlots(1000).map((slots, id) => {
        const shard = { id, ...slots, epoch, primary: nodes[epoch], replicas: [], learners: [] };
        return put(METADATA_KEYS.shard(asShardId(id)), shard);
      }),
    ]);
  changeAll(1);
  const sent: string[] = [];
  const feeds = new Map(
    nodes.map((node) => {
      const session: RpcSession = {
        ...{ id: 0, remote: { host: node, port: 1 }, unsentBytes: 0 },
        ...{ push: () => {}, expectSilence: () => {}, close: () => {} },
        pushEncoded: () => void sent.push(node),
      };
      const feed = new NodeFeed(session, 'boot', maps);
      feed.heard(heartbeatFrom(node, { mapEpoch: 1, nodesDigest: maps.nodesDigest(state) }));
      return [node, feed];
    }),
  );
  feedAll(feeds, [], state, 0);
  expect(sent).toEqual([]);
  changeAll(2);
  feedAll(feeds, [nodes[90]], state, 0);
  expect(sent.slice(0, 2)).toEqual([nodes[90], nodes[0]]);
  expect(sent.length).toBeLessThan(50);
  feeds.get(nodes[99])?.feed(state, 0);
  expect(sent.at(-1)).toBe(nodes[99]);
  for (let turn = 0; turn < 4; turn++) feedAll(feeds, [], state, 0);
  expect(sent.toSorted()).toEqual(nodes.toSorted());
});
