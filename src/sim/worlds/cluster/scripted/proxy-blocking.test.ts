/** Blocking commands, transactions and failovers, as the clients of a proxy see them. */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { CLOSED, type SimClient } from '../../../../../test/harness/simulated/client.ts';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { EFFORT, runs } from '../../../../../test/harness/effort.ts';

const NULL = 'other';
const newCluster = (): ScriptedCluster => new ScriptedCluster({ metaPeers: ['m1'] });
const clientsOf = (cluster: ScriptedCluster, count: number): SimClient[] =>
  Array.from({ length: count }, () => cluster.connect('x1'));

test('idle workers poll without the node, and their timeouts are kept', () => {
  const cluster = newCluster();
  const workers = clientsOf(cluster, 40);
  const primary = cluster.connect(cluster.nodeOf('queue'));
  const counter = (name: string): number =>
    Number(new RegExp(`${name}(\\d+)`).exec(primary.ask(['INFO', 'all']))?.[1]);
  const round = (): void => {
    for (const worker of workers) worker.send(['BRPOP', 'queue', '1']);
    cluster.run(990);
    expect(workers.flatMap(({ replies }) => replies)).toEqual([]);
    cluster.run(80);
    for (const { replies } of workers) assert.deepEqual(replies.splice(0), [NULL]);
  };
  round();
  const connections = counter('total_connections_received:');
  const calls = counter('cmdstat_brpop:calls=');
  round();
  round();
  expect(counter('total_connections_received:')).toBe(connections);
  expect(counter('cmdstat_brpop:calls=') - calls).toBeLessThan(workers.length);
});

test('many blocked clients are counted, and served in the order of their arrival @all', () => {
  const cluster = newCluster();
  const [producer, ...workers] = clientsOf(cluster, 41);
  for (const worker of workers) worker.asker(2)('BLPOP', 'queue', '30');
  expect(producer.ask(['INFO', 'clients'])).toContain('blocked_clients:40');
  const [gone] = workers.splice(20, 1);
  gone.use((connection) => connection.close());
  cluster.run(20);
  for (const index of workers.keys()) producer.ask(['RPUSH', 'queue', `${index}`]);
  expect(workers.map(({ replies }) => replies)).toEqual(workers.map((_, at) => [`queue,${at}`]));
});

test('each element is popped once, and no client times out while there is one for it', () => {
  const cluster = newCluster();
  const [producer, ...workers] = clientsOf(cluster, 31);
  const step = fc.record({
    pollers: fc.nat(workers.length),
    timeout: fc.constantFrom('0.001', '0.1', '0.3'),
    pushed: fc.oneof(fc.constant(0), fc.nat(40)),
    pauseMs: fc.constantFrom(0, 1, 30, 120),
  });
  let next = 0;
  const property = fc.property(fc.array(step, { maxLength: 8 }), (steps) => {
    const sent = workers.map(() => 0);
    const pushed: string[] = [];
    const push = (count: number): void => {
      const elements = Array.from({ length: count }, () => `${next++}`);
      pushed.push(...elements);
      if (count > 0) producer.send(['RPUSH', 'queue', ...elements]);
    };
    const poll = (count: number, timeout: string): void => {
      for (let at = 0; at < count; at++) {
        if (sent[at] > workers[at].replies.length) continue;
        sent[at]++;
        workers[at].send(['BLPOP', 'queue', timeout]);
      }
    };
    for (const { pollers, timeout, pushed: count, pauseMs } of steps) {
      poll(pollers, timeout);
      push(count);
      cluster.run(pauseMs);
    }
    cluster.run(400);
    assert.deepEqual(
      workers.map(({ replies }) => replies.length),
      sent,
    );
    push(workers.length);
    cluster.run(5);
    poll(workers.length, '0.001');
    cluster.run(100);
    assert(workers.every(({ replies }) => replies.at(-1) !== NULL));
    producer.ask(['LPOP', 'queue', '1000']);
    const popped = [
      ...workers.flatMap(({ replies }) => replies.splice(0)),
      producer.replies.at(-1),
    ];
    const elements = popped
      .join()
      .split(',')
      .filter((text) => /^\d+$/.test(text));
    assert.deepEqual(elements.toSorted(), pushed.toSorted());
  });
  fc.assert(property, { numRuns: runs(10) * EFFORT });
});

test('a timeout does not restart when the shard moves @all', () => {
  const cluster = newCluster();
  const requests = [
    ['BLPOP', '{a}', '4'],
    ['BLMOVE', '{a}', '{a}2', 'LEFT', 'LEFT', '4.0'],
    ['BZMPOP', '4', '1', '{a}', 'MIN'],
    ['XREAD', 'BLOCK', '4000', 'STREAMS', '{a}', '$'],
  ];
  const clients = clientsOf(cluster, requests.length);
  for (const [at, client] of clients.entries()) client.send(requests[at]);
  const endMs = cluster.nowMs + 4000;
  cluster.run(1500);
  const { id, primary } = cluster.shardOf('a');
  assert(cluster.call('shard.failover', { shard: id })?.ok);
  cluster.until(() => cluster.shardOf('a').primary !== primary, 2000);
  cluster.run(endMs - cluster.nowMs - 10);
  expect(clients.flatMap(({ replies }) => replies)).toEqual([]);
  cluster.run(100);
  expect(clients.map(({ replies }) => replies)).toEqual(requests.map(() => [NULL]));
});

test('requests are held through a failover with a long lease @all', () => {
  const cluster = newCluster();
  const [client] = clientsOf(cluster, 1);
  assert(cluster.call('meta.set-lease', { leaseMs: 5000 })?.ok);
  cluster.run(2000);
  cluster.process(cluster.nodeOf('a')).kill();
  cluster.run(50);
  client.send(['SET', 'a', '1']);
  expect(cluster.until(() => client.replies.length > 0)).toBeGreaterThan(3000);
  expect(client.replies).toEqual(['OK']);
});

test('a one-shard tenant combines any keys, and loses a node as it would lose a Redis', () => {
  const cluster = newCluster();
  const outcome = cluster.call('tenant.create', { name: 'app', oneShard: true });
  assert(outcome?.ok === true);
  const { secret } = z.object({ secret: z.string() }).parse(outcome.body);
  cluster.run(500);
  const [writer, worker] = clientsOf(cluster, 2);
  for (const client of [writer, worker]) client.send(['AUTH', 'app', secret], ['SELECT', '3']);
  cluster.until(() => writer.replies.length + worker.replies.length === 4);
  const queued = [
    ['MSETNX', 'a', '1', 'b', '2'],
    ['EVAL', "return redis.call('RENAME', 'a', 'c')", '0'],
    ['MOVE', 'b', '4'],
    ['SCRIPT', 'EXISTS', 'f'.repeat(40)],
    ['INFO', 'keyspace'],
  ];
  writer.asker(200)('PING');
  writer.ask(['MULTI'], ...queued, ['EXEC']);
  cluster.run(200);
  expect(writer.replies.at(-1)).toMatch(/^1,OK,1,0,# Keyspace\s+db3:keys=1.*\s+db4:keys=1/);

  const [stranger] = clientsOf(cluster, 1);
  expect(writer.ask(['CLIENT', 'LIST']).match(/user=\S+/g)).toEqual(['user=app', 'user=app']);
  expect(writer.ask(['CLIENT', 'KILL', 'USER', 'default'])).toContain('No such user');
  const id = stranger.ask(['CLIENT', 'ID']).slice(1, -2);
  expect(writer.ask(['CLIENT', 'KILL', 'ID', id])).toBe(':0\r\n');
  writer.ask(['CONFIG', 'GET', 'databases', 'require*', 'bind']);
  expect(writer.replies.at(-1)).toBe('databases,16');
  expect(writer.ask(['CONFIG', 'SET', 'timeout', '1'])).toContain('NOPERM');

  const primary = cluster.nodeOf('app/default');
  worker.asker(20)('BLPOP', 'jobs', '0');
  cluster.cutOff(primary, ['m1', 'x1', ...NODES]);
  writer.send(['INCR', 'n']);
  cluster.untilFailover('app/default');
  cluster.run(500);
  expect([writer.replies.at(-1), worker.replies.at(-1)]).toEqual([CLOSED, CLOSED]);
});

test('MONITOR shows scripts and transactions, and INFO in one covers all nodes @all', () => {
  const cluster = newCluster();
  const [monitor, client] = clientsOf(cluster, 2);
  const atNode = cluster.connect(cluster.nodeOf('a'), ['MONITOR']);
  client.ask(['MSET', ...'a 1 b 2 c 3 d 4'.split(' ')]);
  monitor.ask(['MONITOR']);
  client.asker(200)('EVAL', 'return 1', '1', 'a');
  client.ask(['EVALSHA', 'f'.repeat(40), '1', 'a']);
  client.ask(['MULTI'], ['GET', 'a'], ['INFO', 'keyspace'], ['EXEC']);
  expect(client.replies.at(-1)).toMatch(/^1,# Keyspace\s+db0:keys=4,/);
  const namesIn = ({ replies }: SimClient) =>
    replies.flatMap((it) => /] "(\w+)"/.exec(it)?.[1] ?? []);
  expect(namesIn(monitor)).toEqual(['EVAL', 'EVALSHA', 'MULTI', 'GET', 'INFO', 'EXEC']);
  expect(namesIn(atNode)).toContain('EVALSHA');
});

test('a pipeline ends at a request that cannot be served, after the replies before it', () => {
  const cluster = newCluster();
  const [client, witness] = clientsOf(cluster, 2);
  const other =
    ['b', 'c', 'd', 'e'].find((key) => cluster.nodeOf(key) !== cluster.nodeOf('a')) ?? '';
  const heal = cluster.cutOff('x1', [cluster.nodeOf('a')]);
  witness.asker(1500)('GET', 'a');
  client.send(['INCR', other], ['PING'], ['INCR', 'a'], ['PING']);
  cluster.until(() => client.replies.includes(CLOSED));
  heal();
  cluster.run(3000);
  expect(client.replies).toEqual(['1', 'PONG', CLOSED]);
  expect(cluster.connect('x1').asker(1500)('EXISTS', 'a')).toBe(':0\r\n');
});

test('without replicas, writes wait and are then disconnected, while reads go on', () => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'], nodes: ['n1', 'n2'], ack: 'replica' });
  const replica = cluster.process(cluster.nodeOf('a', 'replica'));
  replica.kill();
  cluster.run(13_000);
  const [writer, worker, reader, patient] = clientsOf(cluster, 4);
  writer.send(['RPUSH', 'a', '1'], ['LLEN', 'a'], ['RPUSH', 'a', '2']);
  worker.send(['BLPOP', 'a', '0']);
  cluster.run(100);
  expect(reader.asker(50)('LLEN', 'a')).toBe(':0\r\n');
  cluster.run(3500);
  expect([writer.replies, worker.replies]).toEqual([[CLOSED], [CLOSED]]);
  // The shipped alert depends on this count.
  expect(cluster.nodes.get('x1')?.stats.errorsByCode.get('CLUSTERDOWN')).toBe(4);
  patient.send(['RPUSH', 'a', '3']);
  replica.start();
  cluster.until(() => patient.replies.length > 0);
  expect(patient.replies).toEqual(['1']);
});

test('before feature version 4, a write without replicas is refused at once @all', () => {
  const shape = { metaPeers: ['m1'], nodes: ['n1', 'n2'], meta: { featureVersion: 3 } };
  const cluster = new ScriptedCluster({ ...shape, ack: 'replica' });
  cluster.process(cluster.nodeOf('a', 'replica')).kill();
  cluster.run(13_000);
  expect(cluster.connect('x1').asker(50)('RPUSH', 'a', '1')).toMatch(/^-NOREPLICAS/);
});

test("a queue's requests wait for 45 seconds, but not those of a client that has left @all", () => {
  const cluster = newCluster();
  const outcome = cluster.call('tenant.create', {
    name: 'app',
    oneShard: true,
    policy: 'noeviction',
  });
  const { secret } = z.object({ secret: z.string() }).parse(outcome?.ok === true && outcome.body);
  cluster.run(500);
  const [patient, gone, worker, late] = clientsOf(cluster, 4);
  for (const client of [patient, gone, worker, late]) client.asker(200)('AUTH', 'app', secret);
  const heal = cluster.cutOff('x1', NODES);
  patient.send(['INCRBY', 'n', '1']);
  gone.send(['INCRBY', 'n', '10']);
  cluster.run(5000);
  gone.use((connection) => connection.close());
  cluster.run(25_000);
  heal();
  cluster.until(() => patient.replies.length === 2);
  patient.ask(['GET', 'n']);
  expect(patient.replies).toEqual(['OK', '1', '1']);
  cluster.cutOff('x1', NODES);
  late.send(['GET', 'n']);
  worker.send(['BLPOP', 'jobs', '0']);
  cluster.run(44_000);
  expect([late.replies, worker.replies]).toEqual([['OK'], ['OK']]);
  cluster.run(8000);
  expect([late.replies.at(-1), worker.replies.at(-1)]).toEqual([CLOSED, CLOSED]);
});

test.each(['proxy', 'node'])('a client that closes during WAIT at a %s takes no job', (at) => {
  const cluster = newCluster();
  const address = at === 'proxy' ? 'x1' : cluster.nodeOf('queue');
  const producer = cluster.connect(address);
  for (const timeout of ['1200', '0']) {
    const gone = cluster.connect(address);
    gone.ask(['CLIENT', 'SETNAME', 'gone']);
    gone.send(['SET', '{queue}a', '1'], ['WAIT', '9', timeout], ['BLPOP', 'queue', '0']);
    gone.use((connection) => connection.close());
    cluster.run(700);
    expect(producer.ask(['RPUSH', 'queue', 'job'])).toBe(':1\r\n');
    cluster.run(timeout === '0' ? 33_000 : 1000);
    expect(producer.ask(['LPOP', 'queue'])).toContain('job');
    expect(producer.ask(['CLIENT', 'LIST'])).not.toContain('name=gone');
  }
});

test.each(['proxy', 'node'])('a connected client stays in WAIT at a %s', (at) => {
  const cluster = newCluster();
  const client = cluster.connect(at === 'proxy' ? 'x1' : cluster.nodeOf('queue'));
  client.send(['WAIT', '9', '33000'], ['PING']);
  cluster.run(34_000);
  expect(client.replies).toEqual([expect.stringMatching(/^\d$/), 'PONG']);
});
