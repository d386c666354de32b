/** Durability and the lease hold at the end of a request, whatever has changed since it was admitted. */
import { expect, test } from 'vitest';
import { MIB, roomy } from '../../../../../test/harness/simulated/locked-memory.ts';
import {
  evalOf,
  FIRST,
  SECOND,
  spin,
  WORK,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const cutOffReplica = ({ cluster, primary }: World) =>
  cluster.cutOff(primary, [cluster.nodeOf(FIRST, 'replica')]);

const WRITES = { SET: () => [['SET', FIRST, '1']], ...WORK };

test.each(
  Object.entries(WRITES).flatMap(([name, write]) =>
    [['RESET'], ['AUTH', 'default', 'any']].map((next) => ({ name, write, next })),
  ),
)('a $name before $next waits for the replica of its own tenant', ({ write, next }) => {
  const world = new World(roomy, undefined, { settings: { ack: 'replica' } });
  const client = world.connect('slow');
  const requests = [...write(50), next];
  const heal = cutOffReplica(world);
  client.send(...requests);
  world.cluster.run(300);
  expect(client.replies.length).toBeLessThan(requests.length - 1);
  heal();
  world.cluster.until(() => client.replies.length === requests.length);
  expect(client.replies).not.toContain('closed');
});

test.each([false, true])(
  'a script beyond the unreplicated time waits for a replica: %s',
  (isLate) => {
    const world = new World(roomy, undefined, { settings: { maxUnreplicated: { ms: 200 } } });
    const other = world.connect('other');
    const client = world.begin(WORK.script(700));
    const heal = cutOffReplica(world);
    if (isLate) world.ask(other, ['SET', FIRST, '1']);
    world.untilEnd();
    expect(client.replies).toEqual(isLate ? [] : ['1']);
    heal();
    world.cluster.until(() => client.replies.length > 0);
    expect(client.replies).toEqual(['1']);
  },
);

test('changes that are too large for a frame count as unreplicated bytes', () => {
  const world = new World(
    (options) => ({
      ...options,
      settings: { ...roomy(options).settings, memoryBytes: 1024 * MIB },
    }),
    undefined,
    { settings: { maxUnreplicated: { bytes: 260 * MIB } } },
  );
  const client = world.connect('slow');
  cutOffReplica(world);
  const script = `local value = ('x'):rep(${MIB - 1000})
    for i = 1, 270 do redis.call('SET', KEYS[1] .. i, value) end`;
  expect(world.ask(client, evalOf(script), ['SET', FIRST, '1'])).toMatch(/^NOREPLICAS/);
});

test('a client that a script wakes after the lease has ended takes no element', () => {
  const world = new World(roomy, undefined, { settings: { ack: 'replica' } });
  const { cluster, primary } = world;
  const [client, worker] = [world.connect('slow'), world.connect('slow')];
  world.ask(client, ['RPUSH', FIRST, 'job']);
  worker.send(['BLPOP', SECOND, '0']);
  cluster.run(50);
  world.begin([evalOf(`${spin(5000)} redis.call('RPOPLPUSH', KEYS[1], KEYS[2])`)], client);
  cluster.process('m1').kill();
  const heal = cluster.cutOff(primary, ['m1', 'n1', 'n2', 'n3']);
  cluster.run(13_000);
  heal();
  cluster.process('m1').start();
  cluster.until(() => cluster.hasLeader);
  cluster.run(8000);
  expect(worker.replies).toEqual([expect.stringMatching(/^CLUSTERDOWN/)]);
  expect(world.ask(world.connect('slow', 'x1'), ['LPOP', SECOND])).toBe('job');
});

test('a switchover that has waited for a script freezes nothing once the leader is gone', () => {
  const world = new World(roomy);
  const { cluster } = world;
  const [shard, other] = [cluster.shardOf(FIRST).id, world.connect('other')];
  world.begin(WORK.script(8000));
  cluster.atLeader((it) => it.call('shard.failover', { shard }, 20_000, () => {}));
  cluster.run(500);
  cluster.process('m1').kill();
  cluster.run(12_000);
  expect(world.ask(other, ['SET', FIRST, '1'])).toBe('OK');
});

test("a read through a proxy outlasts another client's write that no replica acknowledges", () => {
  const world = new World(roomy, undefined, { settings: { ack: 'replica' } });
  const [writer, reader] = [world.connect('slow', 'x1'), world.connect('slow', 'x1')];
  world.ask(writer, ['SET', SECOND, 'v']);
  cutOffReplica(world);
  writer.send(['SET', FIRST, '1']);
  world.cluster.run(20);
  expect(world.ask(reader, ['GET', SECOND])).toBe('v');
});
