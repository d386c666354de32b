/** A node that has just handed over a shard forwards pipelined requests transparently. */
import fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { asEpoch, asRevision, type NodeId, type ShardMap } from '../../../src/model/index.ts';
import { mapOf } from '../../../src/node/cluster/test-support.ts';
import { startClusterNodes, untilServing, type ClusterNodes } from '../../harness/cluster-nodes.ts';
import { StringModel } from '../../harness/string-model.ts';
import { until } from '../../harness/until.ts';
import { encodeAll, WireClient } from '../../harness/wire-client.ts';

/** The second of two shards has moved to the other node. */
const STAYS = '{two}';
const MOVED = '{one}';
const KEYS = [STAYS, MOVED].flatMap((tag) => ['a', 'b', 'c'].map((name) => `${tag}${name}`));

let cluster: ClusterNodes;
let old: WireClient;
let mapEpoch = 3;

/** The first shard stays with the first node, in its first epoch. */
function mapWith(epoch: number, secondPrimary: NodeId): ShardMap {
  const { shards, ...map } = mapOf(epoch, [cluster.ids[0], secondPrimary]);
  return { ...map, shards: [{ ...shards[0], epoch: asEpoch(2) }, shards[1]] };
}

/** A map in which the other node is the second shard's primary, after a handover or not. */
function mapAfter(epoch: number, handedOver: number | undefined): ShardMap {
  const { shards, ...map } = mapWith(epoch, cluster.ids[1]);
  const [first, second] = shards;
  return {
    ...map,
    shards: [
      first,
      handedOver === undefined ? second : { ...second, handedOver: asEpoch(handedOver) },
    ],
  };
}

async function push(map: ShardMap): Promise<void> {
  cluster.leader.pushMap(map);
  await untilServing(cluster.nodes, map.epoch);
}

beforeAll(async () => {
  cluster = await startClusterNodes(2);
  const [one] = cluster.ids;
  await push(mapOf(2, [one, one]));
  await push(mapAfter(3, 2));
  old = await WireClient.to(cluster.nodes[0].address.port);
});

afterAll(async () => {
  await old[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

const key = fc.constantFrom(...KEYS);
const sameSlot = fc
  .tuple(fc.constantFrom(STAYS, MOVED), fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 1 }))
  .map(([tag, names]) => names.map((name) => `${tag}${name}`));
const request = fc.oneof(
  fc.tuple(fc.constant('SET'), key, fc.string({ unit: 'grapheme-ascii', maxLength: 200 })),
  fc.tuple(fc.constant('GET'), key),
  fc.tuple(fc.constant('APPEND'), key, fc.constant('x')),
  sameSlot.map((keys) => ['MGET', ...keys]),
  sameSlot.map((keys) => ['DEL', ...keys]),
  sameSlot.map((keys) => ['EXISTS', ...keys]),
  fc.constant(['ECHO', 'here']),
);

test('all replies come, in order, as if the shard were still here', async () => {
  const model = new StringModel();
  await fc.assert(
    fc.asyncProperty(fc.array(request, { minLength: 2, maxLength: 60 }), async (requests) => {
      const replies = await old.exchange(requests);
      expect(replies.map(String)).toEqual(requests.map((one) => model.reply(one)));
    }),
    { numRuns: 100 },
  );
});

test('a single request is redirected, so that its client learns the map', async () => {
  await using plain = await WireClient.to(cluster.nodes[0].address.port);
  const { port } = cluster.nodes[1].address;
  expect(String(await plain.ask('GET', `${MOVED}a`))).toBe(`-MOVED 9084 127.0.0.1:${port}\r\n`);
});

test('a single request from a pipelining client is forwarded right after a switch', async () => {
  const get = ['GET', `${MOVED}a`];
  const [one] = cluster.ids;
  await old.exchange([get, get]);
  await push(mapWith(++mapEpoch, one));
  await push(mapAfter(mapEpoch + 1, mapEpoch++));
  expect(String(await old.ask(...get))).toMatch(/^\$/);
});

test('a single request from any client is forwarded during a series of switches', async () => {
  const [one] = cluster.ids;
  await using plain = await WireClient.to(cluster.nodes[0].address.port);
  await push(mapWith(++mapEpoch, one));
  await push(mapAfter(mapEpoch + 1, mapEpoch++));
  expect(String(await plain.ask('GET', `${MOVED}a`))).toMatch(/^\$/);
});

test('commands that would leave state on a shared connection are redirected', async () => {
  const asked = [['SSUBSCRIBE'], ['WATCH'], ['LEASE.GET']].map(([name]) => [name, `${MOVED}a`]);
  const echo = ['ECHO', 'here'];
  const replies = await old.exchange([echo, ...asked, echo]);
  const words = replies.map((reply) => String(reply).split(' ')[0]);
  expect(words).toEqual(['$4\r\nhere\r\n', '-MOVED', '-MOVED', '-MOVED', '$4\r\nhere\r\n']);
});

test('a transaction is forwarded as a whole', async () => {
  const counter = `${MOVED}counter`;
  const transaction = [['MULTI'], ['INCR', counter], ['GET', counter], ['EXEC']];
  for (const count of [1, 2, 3]) {
    const replies = await old.exchange([['ECHO', 'a'], ...transaction, ['ECHO', 'b']]);
    expect(replies.map(String)).toEqual([
      ...['$1\r\na\r\n', '+OK\r\n', '+QUEUED\r\n', '+QUEUED\r\n'],
      ...[`*2\r\n:${count}\r\n$1\r\n${count}\r\n`, '$1\r\nb\r\n'],
    ]);
  }
});

test('EVALSHA is forwarded even if only the old primary has the script', async () => {
  const counter = `${MOVED}scripts`;
  const [digest] = await old.exchange([['SCRIPT', 'LOAD', "return redis.call('INCR', KEYS[1])"]]);
  const evalSha = ['EVALSHA', String(digest).split('\r\n')[1], '1', counter];
  const replies = await old.exchange([evalSha, ['MULTI'], evalSha, evalSha, ['EXEC'], evalSha]);
  expect(replies.map(String)).toEqual([
    ':1\r\n',
    '+OK\r\n',
    '+QUEUED\r\n',
    '+QUEUED\r\n',
    '*2\r\n:2\r\n:3\r\n',
    ':4\r\n',
  ]);
});

test('a transaction aborts if its keys were watched before the switch', async () => {
  const [one] = cluster.ids;
  const watched = `${MOVED}watched`;
  await push(mapWith(++mapEpoch, one));
  await old.ask('WATCH', watched);
  await push(mapAfter(mapEpoch + 1, mapEpoch++));
  const replies = await old.exchange([['MULTI'], ['SET', watched, 'x'], ['EXEC']]);
  expect(replies.map(String)).toEqual(['+OK\r\n', '+QUEUED\r\n', '*-1\r\n']);
  expect(
    (
      await old.exchange([
        ['GET', watched],
        ['ECHO', 'b'],
      ])
    ).map(String),
  ).toEqual([...['$-1\r\n', '$1\r\nb\r\n']]);
});

test('a forwarded transaction does not execute before EXEC', async () => {
  const early = `${MOVED}early`;
  for (const inBetween of [
    ['WATCH', early],
    ['LEASE.GET', early],
  ]) {
    const [, , refusal] = await old.exchange([['MULTI'], ['INCR', early], inBetween]);
    expect(String(refusal)).toMatch(/^-/);
    expect(String(await old.ask('DISCARD'))).toBe('+OK\r\n');
  }
  const [value] = await old.exchange([
    ['GET', early],
    ['ECHO', 'b'],
  ]);
  expect(String(value)).toBe('$-1\r\n');
});

test('a new primary blocks forwarded requests until it receives the map', async () => {
  const [one] = cluster.ids;
  const counter = `${MOVED}late`;
  await push(mapWith(++mapEpoch, one));
  const { epoch } = cluster.leader.map;
  const map = mapAfter(mapEpoch + 1, mapEpoch++);
  const seal = { id: asRevision(epoch), epoch, shards: [map.shards[1].id], upTo: [0] };
  cluster.leader.push('seal', seal);
  const [first, second] = cluster.nodes;
  cluster.leader.registered.get(one)?.session.push('map', { map, nodes: cluster.known });
  await until('the first node has the map', () => first.cluster?.routing.map.epoch === map.epoch);
  const incr = ['INCR', counter];
  let hasAnswered = false;
  const replies = old.exchange([incr, ['MULTI'], incr, ['EXEC'], incr]);
  void replies.then(() => (hasAnswered = true));
  const isWaiting = (): boolean => [...second.sessions.values()].some((it) => it.isBlocked);
  await until('the request waits or is answered', () => isWaiting() || hasAnswered);
  await push(map);
  expect((await replies).map(String)).toEqual([
    ...[':1\r\n', '+OK\r\n', '+QUEUED\r\n', '*1\r\n:2\r\n', ':3\r\n'],
  ]);
});

test('requests with suppressed replies are forwarded too', async () => {
  const muted = `${MOVED}muted`;
  const skip = ['CLIENT', 'REPLY', 'SKIP'];
  const bytes = encodeAll([skip, ['SET', muted, 'x'], ['GET', muted], ['ECHO', 'b']]);
  const replies = await old.exchangeBytes(bytes, 2);
  expect(replies.map(String)).toEqual(['$1\r\nx\r\n', '$1\r\nb\r\n']);
});

test('tracking clients are redirected to the node that sends invalidations', async () => {
  await using caching = await WireClient.to(cluster.nodes[0].address.port);
  await caching.ask('HELLO', '3');
  await caching.ask('CLIENT', 'TRACKING', 'ON');
  const get = ['GET', `${MOVED}a`];
  const replies = await caching.exchange([get, get]);
  expect(replies.map((reply) => String(reply).slice(0, 6))).toEqual(['-MOVED', '-MOVED']);
});

test('CARRY is refused to clients that are not cluster nodes', async () => {
  await using stranger = await WireClient.to(cluster.nodes[0].address.port);
  const reply = await stranger.ask('CARRY', '0123456789abcdef', '0', '2');
  expect(String(reply)).toBe('-NOPERM only nodes of this cluster may run this command\r\n');
});

test('after a failover pipelines are redirected', async () => {
  await push(mapAfter(mapEpoch + 1, undefined));
  const replies = await old.exchange([
    ['GET', `${MOVED}a`],
    ['GET', `${STAYS}a`],
  ]);
  expect(String(replies[0])).toMatch(/^-MOVED /);
  expect(String(replies[1])).toMatch(/^\$/);
});

test('a stopping node redirects clients that send only pipelines', async () => {
  await using ending = await startClusterNodes(2);
  const [one, other] = ending.ids;
  ending.leader.pushMap(mapOf(2, [one, one]));
  const handedOver = mapOf(3, [other, other]).shards.map((shard) => ({
    ...shard,
    handedOver: asEpoch(2),
  }));
  const [first, second] = ending.nodes;
  await until('the first node has epoch 2', () => first.cluster?.routing.map.epoch === 2);
  ending.leader.pushMap({ epoch: asEpoch(3), shards: handedOver });
  await until('the second node has epoch 3', () => second.cluster?.routing.map.epoch === 3);
  await using client = await WireClient.to(first.address.port);
  const get = ['GET', `${MOVED}a`];
  const ask = async (): Promise<string[]> => (await client.exchange([get, get])).map(String);
  expect(await ask()).toEqual(['$-1\r\n', '$-1\r\n']);
  let hasEnded = false;
  first.cluster?.stop(() => (hasEnded = true));
  const replies = await until('it redirects', ask, { isDone: ([reply]) => reply !== '$-1\r\n' });
  expect(hasEnded).toBe(false);
  const { port } = second.address;
  const moved = `-MOVED 9084 127.0.0.1:${port}\r\n`;
  expect(replies).toEqual([moved, moved]);
});
