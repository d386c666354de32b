/** Writes that a proxy holds: how often it retries them, and that each is executed once. */
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

test('writes that lack replicas back off, delay no read, and count as no refusal', () => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'], nodes: ['n1', 'n2'], ack: 'replica' });
  const primary = cluster.nodes.get(cluster.nodeOf('a'));
  const replica = cluster.process(cluster.nodeOf('a', 'replica'));
  replica.kill();
  cluster.run(13_000);
  const [writer, reader] = [cluster.connect('x1'), cluster.connect('x1')];
  writer.send(['RPUSH', 'a', '1'], ['LLEN', 'a']);
  for (let read = 0; read < 100; read++) expect(reader.asker(20)('LLEN', 'a')).toBe(':0\r\n');
  const attempts = primary?.table.all().find(({ fullName }) => fullName === 'rpush')?.rejected;
  expect(attempts).toBeGreaterThan(10);
  expect(attempts).toBeLessThan(50);
  expect(JSON.stringify(cluster.call('cluster.status', {}))).not.toContain('NOREPLICAS');
  replica.start();
  cluster.until(() => writer.replies.length === 2);
  expect(writer.replies).toEqual(['1', '1']);
});

test.each([
  ['has no connection yet', false],
  ['has a connection', true],
])('a write to all primaries waits for one that is cut off from a proxy which %s', (_, isWarm) => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'] });
  const [client, other] = [cluster.connect('x1'), cluster.connect('x1')];
  client.ask(['SET', 'a', '1'], ...(isWarm ? [['DBSIZE']] : []));
  client.replies.length = 0;
  const heal = cluster.cutOff('x1', [cluster.nodeOf('a')]);
  client.send(['FLUSHDB']);
  cluster.run(1500);
  expect(client.replies).toEqual([]);
  heal();
  cluster.until(() => client.replies.length > 0);
  expect([client.replies, other.ask(['DBSIZE'])]).toEqual([['OK'], ':0\r\n']);
});

test('a write to all primaries waits for one that has died, and for missing replicas', () => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'], nodes: ['n1', 'n2'], ack: 'replica' });
  const client = cluster.connect('x1');
  const flushes = (): number[] =>
    [...cluster.nodes.values()].map(
      ({ table }) => table.all().find(({ fullName }) => fullName === 'flushdb')?.calls ?? NaN,
    );
  cluster.process('n2').kill();
  client.send(['FLUSHDB']);
  cluster.run(1500);
  cluster.process('n2').start();
  cluster.until(() => client.replies.length > 0);
  expect([client.replies, flushes()[0]]).toEqual([['OK'], 1]);

  cluster.run(5000);
  cluster.process('n2').kill();
  cluster.run(13_000);
  client.send(['FLUSHDB']);
  cluster.run(1000);
  cluster.process('n2').start();
  cluster.until(() => client.replies.length > 1);
  expect([client.replies, flushes()[0]]).toEqual([['OK', 'OK'], 2]);
});
