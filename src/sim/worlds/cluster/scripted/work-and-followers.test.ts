/** Requests that overlap or follow each other neither outlast a handover nor starve others. */
import assert from 'node:assert/strict';
import { expect, test, vi } from 'vitest';
import { SimClient } from '../../../../../test/harness/simulated/client.ts';
import {
  FIRST,
  spin,
  TENANTS,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import type { NodeOptions } from '../../../../node/index.ts';

const MIB = 1024 ** 2;
const REPLICA_PORT = 7777;

const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: { ...options.settings, memoryBytes: 256 * MIB, scriptMsMax: 60_000 },
  cluster: {
    ...(options.cluster ?? assert.fail()),
    ...{ backlogBytesMax: 64 * MIB, replicaPort: REPLICA_PORT, replicaLagMsMax: 60_000 },
  },
});

test.each([50, 100])('a woken client pops only on the primary, at %d µs a step', (stepUs) => {
  const world = new World(roomy, stepUs, { settings: { ack: 'replica' } });
  const { cluster, primary } = world;
  const whole = cluster.shardOf(FIRST);
  cluster.atLeader((it) => it.call('shard.split', { shard: whole.id }, 20_000, () => {}));
  cluster.until(() => cluster.shardOf(FIRST).epoch > whole.epoch);
  cluster.run(500);
  const queue = Array.from({ length: 100 }, (_, at) => `queue${at}`).find(
    (key) =>
      cluster.nodeOf(key) === primary && cluster.shardOf(key).id !== cluster.shardOf(FIRST).id,
  );
  assert(queue);
  const [writer, slow, worker] = [0, 1, 2].map(() => world.connect('slow'));
  const elements = Array.from({ length: 4000 }, (_, at) => `e${at}`);
  for (let round = 0; round < 50; round++) world.ask(writer, ['RPUSH', '{t}source', ...elements]);
  // Its pop takes the lock again, on the other shard, before the worker is served.
  slow.send(['BLMPOP', '0', '1', '{t}large', 'LEFT', 'COUNT', '200000']);
  worker.send(['BLPOP', queue, '0']);
  cluster.run(100);
  const fill = `redis.call('RENAME', '{t}source', '{t}large') redis.call('RPUSH', '${queue}', 'job')`;
  world.begin([['EVAL', `${fill} ${spin(300)}`, '0']], writer);
  const shard = cluster.shardOf(queue).id;
  cluster.atLeader((it) => it.call('shard.failover', { shard }, 20_000, () => {}));
  cluster.until(() => worker.replies.length > 0 && cluster.nodeOf(queue) !== primary);
  cluster.run(200);
  const left = world.ask(world.connect('slow', cluster.nodeOf(queue)), ['LRANGE', queue, '0', '0']);
  expect([...worker.replies, left].filter((reply) => reply.endsWith('job'))).toHaveLength(1);
});

test('overlapping scripts on a replica delay a change of both namespaces only until they end', () => {
  const world = new World(roomy);
  const { cluster } = world;
  const replica = cluster.nodeOf(FIRST, 'replica');
  const writers = TENANTS.map((tenant) => world.connect(tenant));
  world.ask(writers[0], ['RPUSH', '{t}list', ...Array(100).fill('y'.repeat(1000))]);
  cluster.run(300);
  const readers = TENANTS.map((tenant, at) => {
    const reader = new SimClient(cluster, `reader${at}`, { host: replica, port: REPLICA_PORT });
    world.ask(reader, ['AUTH', tenant, 'any']);
    const script = `${spin(310 + 160 * at)} return redis.call('DBSIZE') >= 0`;
    reader.send(...Array.from({ length: 12 }, () => ['EVAL_RO', script, '0']));
    return reader;
  });
  cluster.run(200);
  for (let round = 0; round < 20; round++, cluster.run(2)) {
    if (round === 10) writers[0].send(['RENAME', '{t}list', '{t}renamed']);
    for (const writer of writers) writer.send(['SET', FIRST, '1']);
  }
  const endOf = (name: string) =>
    world.node(name).cluster?.replication.held(cluster.shardOf(FIRST).id)?.backlog.end;
  cluster.run(20);
  expect(endOf(replica)).not.toBe(endOf(world.primary));
  expect(cluster.until(() => endOf(replica) === endOf(world.primary))).toBeLessThan(1000);
  cluster.until(() => readers.every(({ replies }) => replies.length === 12));
  expect(new Set(readers.flatMap(({ replies }) => replies))).toEqual(new Set(['1']));
});

test('short requests with large effects do not prolong the wait for a replica that is behind', () => {
  const world = new World(roomy);
  const { cluster } = world;
  const [mover, client] = [world.connect('slow'), world.connect('slow')];
  world.ask(mover, ['RPUSH', '{t}a', ...Array(20).fill('x'.repeat(200_000))]);
  cluster.run(1500);
  vi.spyOn(world.node().cluster?.replication ?? assert.fail(), 'hasFollowerBehind').mockReturnValue(
    true,
  );
  const move = ['LMOVE', '{t}a', '{t}b', 'LEFT', 'LEFT'];
  world.ask(mover, move);
  client.send(['MULTI'], ['GET', FIRST], ['EXEC']);
  let waitedMs = 0;
  for (; client.replies.length < 3 && waitedMs < 4000; waitedMs += 400) {
    mover.send(move);
    cluster.run(400);
  }
  expect(waitedMs).toBe(1200);
});

test("a frame that waits for one tenant's script delays no short read of another", () => {
  const world = new World(roomy);
  const { cluster } = world;
  const host = cluster.nodeOf(FIRST, 'replica');
  const writers = TENANTS.map((tenant) => world.connect(tenant));
  world.ask(writers[0], ['RPUSH', '{t}list', ...Array(100).fill('y'.repeat(1000))]);
  const [slow, other] = TENANTS.map((tenant) => {
    const reader = new SimClient(cluster, `reader-${tenant}`, { host, port: REPLICA_PORT });
    world.ask(reader, ['AUTH', tenant, 'any']);
    return reader;
  });
  slow.send(['EVAL_RO', spin(2000), '0']);
  cluster.run(200);
  const held = world.node(host).cluster?.replication.held(cluster.shardOf(FIRST).id);
  for (let round = 0; round < 20; round++, cluster.run(0.2)) {
    if (round === 10) writers[0].send(['RENAME', '{t}list', '{t}renamed']);
    writers[1].send(['SET', FIRST, '1']);
  }
  cluster.run(50);
  expect(held?.comingTo?.size).toBe(2);
  other.send(['DBSIZE'], ['SCAN', '0']);
  expect(cluster.until(() => other.replies.length === 2)).toBeLessThan(100);
});
