/** Transactions at a node of a cluster: within one slot, where that is served. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { mapOf } from '../../../src/node/cluster/test-support.ts';
import { startClusterNodes, untilServing, type ClusterNodes } from '../../harness/cluster-nodes.ts';
import { WireClient } from '../../harness/wire-client.ts';

const HERE = '{two}';
const THERE = '{one}';
/** In the same shard as the first, and in another slot. */
const BESIDE = '{six}';

let cluster: ClusterNodes;
let client: WireClient;
let epoch = 1;

/** The second node leads the second shard, and the first one the first where it has to. */
async function lead(isFirstHere = true): Promise<void> {
  const [one, other] = cluster.ids;
  const map = mapOf(++epoch, [isFirstHere ? one : other, other]);
  cluster.leader.pushMap(map);
  await untilServing(cluster.nodes, map.epoch);
}

const ask = async (...requests: string[][]): Promise<string[]> =>
  (await client.exchange(requests)).map(String);

beforeAll(async () => {
  cluster = await startClusterNodes(2);
  await lead();
  client = await WireClient.to(cluster.nodes[0].address.port);
});

afterAll(async () => {
  await client[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

test('are carried out on keys of one slot', async () => {
  const replies = await ask(
    ['MULTI'],
    ['SET', `${HERE}a`, '1'],
    ['INCR', `${HERE}a`],
    ['MGET', `${HERE}a`, `${HERE}b`],
    ['EXEC'],
  );
  expect(replies.at(-1)).toBe('*3\r\n+OK\r\n:2\r\n*2\r\n$1\r\n2\r\n$-1\r\n');
});

test('are refused across slots, and for a slot that is elsewhere', async () => {
  const across = await ask(['MULTI'], ['SET', `${HERE}a`, '5'], ['SET', BESIDE, '5'], ['EXEC']);
  expect(across.at(-1)).toMatch(/^-CROSSSLOT /);
  const elsewhere = await ask(['MULTI'], ['SET', `${THERE}a`, '5'], ['EXEC']);
  expect(elsewhere[1]).toMatch(/^-MOVED /);
  expect(elsewhere[2]).toMatch(/^-EXECABORT /);
  const script = await ask(['MULTI'], ['EVAL', 'return 1', '1', `${THERE}a`], ['EXEC']);
  expect(script[2]).toMatch(/^-MOVED /);
  expect(await ask(['GET', `${HERE}a`])).toEqual(['$1\r\n2\r\n']);
});

test('are redirected where their slot has moved since they began', async () => {
  await ask(['MULTI'], ['SET', `${HERE}a`, '7']);
  await lead(false);
  const replies = await ask(['EXEC'], ['EXEC']);
  expect(replies[0]).toMatch(/^-MOVED /);
  expect(replies[1]).toBe('-ERR EXEC without MULTI\r\n');
  await lead();
});

test.for([
  ['BLPOP', `${HERE}queue`, '0'],
  ['XREAD', 'BLOCK', '0', 'STREAMS', `${HERE}stream`, '$'],
])('who waits for a key is redirected once its slot has moved: %s', async (request) => {
  const waiting = ask(request);
  await lead(false);
  expect((await waiting)[0]).toMatch(/^-MOVED /);
  await lead();
});

test('are refused where the streams of a command are in several slots', async () => {
  const read = ['XREAD', 'STREAMS', `${HERE}a`, BESIDE, '0', '0'];
  expect((await ask(read))[0]).toMatch(/^-CROSSSLOT /);
  expect((await ask(['XREAD', 'STREAMS', `${THERE}a`, '0']))[0]).toMatch(/^-MOVED /);
});

test('fail where a watched key was in other hands meanwhile', async () => {
  await ask(['WATCH', `${HERE}w`]);
  await lead(false);
  await lead();
  expect((await ask(['MULTI'], ['PING'], ['EXEC'])).at(-1)).toBe('*-1\r\n');
  await ask(['WATCH', `${HERE}w`]);
  expect((await ask(['MULTI'], ['PING'], ['EXEC'])).at(-1)).toBe('*1\r\n+PONG\r\n');
});

test('take no command that cannot be a part of one', async () => {
  const replies = await ask(['MULTI'], ['FLUSHALL'], ['EXEC']);
  expect(replies[1]).toBe('-ERR Command not allowed inside a transaction\r\n');
  expect(replies[2]).toMatch(/^-EXECABORT /);
});
