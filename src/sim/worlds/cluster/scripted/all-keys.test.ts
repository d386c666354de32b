/** Commands on all keys, from a client or proxy that has not learnt of a switchover. */
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { FIRST, World } from '../../../../../test/harness/simulated/suspended-work.ts';
import { slotOfText } from '../parts.ts';

const PROXY = 'x1';
const READS = [
  [['DBSIZE'], '1'],
  [['KEYS', '*'], FIRST],
  [['RANDOMKEY'], FIRST],
  [['SCAN', '0', 'COUNT', '10000'], `0,${FIRST}`],
] as const;

function switchOver(cluster: ScriptedCluster): void {
  const { id, primary } = cluster.shardOf(FIRST);
  expect(cluster.call('shard.failover', { shard: id })?.ok).toBe(true);
  cluster.until(() => cluster.shardOf(FIRST).primary !== primary);
  cluster.run(50);
}

test("a one-shard tenant's keys are not reported missing by the former primary", () => {
  const world = new World(undefined, undefined, { slot: slotOfText(FIRST) });
  const { cluster } = world;
  const user = world.connect('slow');
  world.ask(user, ['SET', FIRST, 'value']);
  const proxied = READS.map(() => world.connect('slow', PROXY));
  const heal = cluster.cutOff(PROXY, ['m1']);
  switchOver(cluster);
  for (const [at, [request]] of READS.entries()) {
    expect(world.ask(world.connect('slow'), request)).toMatch(/^MOVED /);
    proxied[at].send(request);
  }
  cluster.run(50);
  heal();
  cluster.until(() => proxied.every(({ replies }) => replies.length > 0));
  expect(proxied.map(({ replies }) => replies[0])).toEqual(READS.map(([, reply]) => reply));
  cluster.run(30_000);
  expect(world.ask(user, ['DBSIZE'])).toMatch(/^MOVED /);
  expect(world.ask(world.connect('slow'), ['DBSIZE'])).toBe('0');
});

test.each([...READS, [['FLUSHDB'], 'OK'], [['FLUSHALL'], 'OK']] as const)(
  "%j covers a shard whose new primary leads none in the proxy's map",
  (request, reply) => {
    const cluster = new ScriptedCluster({ metaPeers: ['m1'] });
    const client = cluster.connect(PROXY);
    expect(client.ask(['SET', FIRST, 'value'])).toBe('+OK\r\n');
    switchOver(cluster);
    cluster.run(1000);
    const heal = cluster.cutOff(PROXY, ['m1']);
    switchOver(cluster);
    client.replies.length = 0;
    client.send(request, ['EXISTS', FIRST]);
    cluster.run(50);
    heal();
    cluster.until(() => client.replies.length >= 2);
    expect(client.replies).toEqual([reply, reply === 'OK' ? '0' : '1']);
  },
);

test.each(READS)(
  '%j in a transaction or script sees the replica that serves it',
  (request, reply) => {
    const world = new World(undefined, undefined, { slot: slotOfText(FIRST) });
    world.ask(world.connect('slow'), ['SET', FIRST, 'value'], ['WAIT', '1', '0']);
    const reader = world.connect('slow', world.cluster.nodeOf(FIRST, 'replica'));
    world.ask(reader, ['READONLY']);
    const script = ['EVAL_RO', 'return redis.call(unpack(ARGV))', '0', ...request];
    expect(world.ask(reader, script)).toBe(reply);
    expect(world.ask(reader, ['MULTI'], ['GET', FIRST], request, ['EXEC'])).toBe(`value,${reply}`);
  },
);
