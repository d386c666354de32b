import { expect, test } from 'vitest';
import { asRevision, parseHealth } from '../model/index.ts';
import { NodeWorld } from '../../test/harness/simulated/node.ts';

const ask = (world: NodeWorld, ...words: string[]): string => world.mainClient.asker(5)(...words);
const healthOf = (world: NodeWorld) => parseHealth(ask(world, 'HEALTH'));

test('a node whose heartbeats get no reply is not serving, and reports that to the leader', () => {
  const world = new NodeWorld({ shards: 2 });
  expect(healthOf(world)).toMatchObject({ state: 'serving', hasLeader: true, shardsServed: 2 });
  const reports: unknown[] = [];
  world.leader.answerHeartbeat = ({ hasNoLease }) => void reports.push(hasNoLease);
  world.run(3000);
  expect(healthOf(world)).toMatchObject({ state: 'not-serving', shardsUnserved: 2 });
  expect([reports.at(0), reports.at(-1)]).toEqual([undefined, true]);
});

test('a shard frozen for a switchover counts as unserved once there is no leader', () => {
  const world = new NodeWorld({ shards: 2 });
  const { epoch, shards } = world.leader.map;
  const [facts] = world.leader.nodes();
  const witnesses = { version: 1, members: [{ id: facts.id, bootId: facts.bootId }] };
  world.leader.push('map', { map: { epoch, shards: [...shards] }, nodes: [facts], witnesses });
  world.leader.push('freeze', { id: asRevision(1), shard: shards[0].id, epoch });
  world.run(300);
  expect(healthOf(world)?.state).toBe('serving');
  expect(ask(world, 'CLUSTER', 'INFO')).toContain('cluster_state:ok');
  world.leader.answerHeartbeat = () => undefined;
  world.run(3000);
  expect(healthOf(world)).toMatchObject({ state: 'partial', hasLeader: false, shardsServed: 1 });
  expect(ask(world, 'CLUSTER', 'INFO')).toContain('cluster_state:fail');
});
