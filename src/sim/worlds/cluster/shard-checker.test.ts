/** Losses that the checker must allow. It once reported each of them. */
import { expect, test } from 'vitest';
import { SimWorld } from '../../../../test/harness/simulated/world.ts';
import { asEpoch, asShardId, nodeIdOfName, type NodeId } from '../../../model/index.ts';
import { BacklogPool } from '../../../node/replication/backlog.ts';
import { bytesOfDel, writeDel } from '../../../node/replication/effects.ts';
import { HeldShard } from '../../../node/replication/held-shard.ts';
import type { Copy } from './copies.ts';
import { ShardChecker, type TrackedWrite } from './shard-checker.ts';

const [A, B, C] = ['a', 'b', 'c'].map(nodeIdOfName);
const SHARD = { id: asShardId(0), slotFirst: 0, slotLast: 16_383, epoch: asEpoch(1), primary: A };
const FAILOVER = { epoch: asEpoch(2), kind: 'failover', oldPrimary: A, bootId: 'b' } as const;

/** The primary `a` has deleted a key. The `holders` have that write, and `b` does not. */
function afterWrite(holders: readonly string[], replicas: NodeId[], learners: NodeId[] = []) {
  const world = new SimWorld();
  for (const name of ['a', 'b', 'c']) world.spawn(name, () => {});
  const shard = { ...SHARD, replicas, learners };
  const held = new HeldShard(shard, 'primary', new BacklogPool(1024, () => {}));
  const { backlog } = held;
  backlog.append(bytesOfDel(1));
  writeDel(backlog.bytes, backlog.at, 0, Buffer.from('k'), 0, 1);
  const copies = holders.map((name): Copy => {
    const process = world.process(name);
    const extent = { parts: [{ epoch: SHARD.epoch, offset: 0 }], end: backlog.end };
    return { ...extent, node: nodeIdOfName(name), process, life: process.life };
  });
  const down = new Set<NodeId>();
  const checker = new ShardChecker(0, {
    nowUs: () => world.nowMs * 1000,
    copiesOf: () => copies,
    isDown: (node) => down.has(node),
    isStopping: () => false,
    isInReach: () => false,
  });
  const serve = (name: string, epoch: number): void => {
    const process = world.process(name);
    const lead = { process, epoch: asEpoch(epoch), extents: [], servedAtUs: undefined };
    checker.began(lead);
    checker.served(lead);
  };
  checker.membersChanged(shard);
  serve('a', 1);
  checker.streams.read(held, 0, 0);
  const acknowledge = (fields: Partial<TrackedWrite> = {}): TrackedWrite => {
    const write: TrackedWrite = {
      ...{ promised: 'quorum', keyId: '0/k', value: undefined, calledAtUs: 0, returnedAtUs: 1 },
      ...{ isRefused: false, place: undefined, loss: undefined, ...fields },
    };
    checker.acknowledged(write, 3);
    return write;
  };
  return { world, held, checker, down, serve, acknowledge };
}

test('a deletion of a missing key may depend on an unobserved part, which needs no quorum', () => {
  const { held, checker, acknowledge } = afterWrite(['a', 'c'], [B, C]);
  const seen = held.backlog.end;
  expect(acknowledge({ calledAtUs: 3 }).place).toMatchObject({ kind: 'before', offset: seen });
  held.backlog.skip(10);
  checker.streams.read(held, seen, 2);
  expect(acknowledge({ calledAtUs: 3 }).place).toMatchObject({ kind: 'unseen', offset: seen + 10 });
});

test.each<[string, NodeId[], NodeId[], NodeId[], RegExp | undefined]>([
  ['a replica', [B, C], [], [B, C], /c is running and has it/],
  ['a learner', [B], [C], [B], undefined],
  ['a replica that left before the reply', [B, C], [], [B], undefined],
])('only members must keep a write: the node that has it is %s', (_, ...row) => {
  const [replicas, learners, later, violation] = row;
  const { checker, serve, acknowledge } = afterWrite(['a', 'c'], replicas, learners);
  checker.membersChanged({ ...SHARD, replicas: later, learners });
  acknowledge();
  checker.handedOver(FAILOVER);
  if (violation === undefined) serve('b', 2);
  else expect(() => serve('b', 2)).toThrow(violation);
  expect(checker.lost).toHaveLength(1);
});

test('a loss belongs to the failover, even if the epoch is renewed before the successor serves', () => {
  const { world, checker, down, serve, acknowledge } = afterWrite(['a', 'c'], [B, C]);
  acknowledge();
  world.process('a').kill();
  down.add(C);
  checker.declaredDead(C);
  world.run(20_000);
  checker.handedOver(FAILOVER);
  down.clear();
  checker.handedOver({ ...FAILOVER, epoch: asEpoch(3), kind: 'renewed', oldPrimary: B });
  serve('b', 3);
  expect(checker.lost).toMatchObject([{ loss: { fault: undefined } }]);
});

test("a receipt's bound counts from when the shard was last served, though its primary runs on", () => {
  const { world, checker, serve, acknowledge } = afterWrite(['a'], [B]);
  acknowledge({ promised: 'default' });
  world.run(5000);
  checker.handedOver({ ...FAILOVER, msAtRisk: 100 });
  serve('b', 2);
  expect(checker.lost).toMatchObject([{ loss: { fault: undefined } }]);
});

test('an unobserved write dates from its call, not from a long script that followed it', () => {
  const { world, held, checker, serve, acknowledge } = afterWrite(['a'], [B]);
  const seen = held.backlog.end;
  world.run(5000);
  held.backlog.skip(10);
  checker.streams.read(held, seen, world.nowMs * 1000);
  acknowledge({ promised: 'default', value: 'unobserved' });
  checker.handedOver(FAILOVER);
  serve('b', 2);
  expect(checker.lost).toMatchObject([{ loss: { fault: undefined } }]);
});
