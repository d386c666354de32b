import { expect, test } from 'vitest';
import { asEpoch, asShardId, nodeIdOfName, type ShardMap } from '../../model/index.ts';
import { shardSlots } from '../../model/shard-map.ts';
import { finishLostWork } from './shards-lost.ts';

const [PRIMARY, REPLICA] = ['n1', 'n2'].map(nodeIdOfName);

const mapOf = (count: number): ShardMap => ({
  epoch: asEpoch(1),
  shards: shardSlots(count).map((slots, id) => ({
    ...{ id: asShardId(id), ...slots, epoch: asEpoch(1) },
    ...{ primary: PRIMARY, replicas: [REPLICA], learners: [] },
  })),
});

/** The shards whose work a node finishes, and whether it keeps the first slot. */
function finished(before: ShardMap, after: ShardMap, self: typeof PRIMARY) {
  const calls: unknown[] = [];
  const note = (shards: Iterable<number>, isKept?: (slot: number) => boolean): void =>
    void calls.push([shards, isKept?.(0)]);
  finishLostWork({ finishOn: note, finishReads: note }, before, after, self);
  const [writes, reads] = calls;
  return { writes, reads };
}

test('work stays suspended while its shard keeps its slots, epoch and nodes', () => {
  for (const self of [PRIMARY, REPLICA])
    expect(finished(mapOf(2), mapOf(2), self)).toEqual({ writes: [[], true], reads: [[], true] });
});

test("a restored cluster's map ends all work, although its shards have the same ids and epochs", () => {
  const all = [[0, 1], false];
  expect(finished(mapOf(2), mapOf(3), PRIMARY)).toEqual({ writes: all, reads: all });
  expect(finished(mapOf(2), mapOf(3), REPLICA)).toEqual({ writes: [[], false], reads: all });
});
