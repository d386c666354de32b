/** Transactions on a cluster node: limited to one slot that the node serves. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { mapOf } from '../../../src/node/cluster/test-support.ts';
import { startClusterNodes, untilServing, type ClusterNodes } from '../../harness/cluster-nodes.ts';
import { WireClient } from '../../harness/wire-client.ts';

const HERE = '{two}';
const THERE = '{one}';
/** In the same shard as `HERE`, but in another slot. */
const BESIDE = '{six}';

let cluster: ClusterNodes;
let client: WireClient;
let epoch = 1;

/** The second node is primary of the second shard, and of the first unless `isFirstHere`. */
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

test('execute on keys of one slot', async () => {
  const replies = await ask(
    ['MULTI'],
    ['SET', `${HERE}a`, '1'],
    ['INCR', `${HERE}a`],
    ['MGET', `${HERE}a`, `${HERE}b`],
    ['EXEC'],
  );
  expect(replies.at(-1)).toBe('*3\r\n+OK\r\n:2\r\n*2\r\n$1\r\n2\r\n$-1\r\n');
});

test('are refused across slots, and for a slot on another node', async () => {
  const across = await ask(['MULTI'], ['SET', `${HERE}a`, '5'], ['SET', BESIDE, '5'], ['EXEC']);
  expect(across.at(-1)).toMatch(/^-CROSSSLOT /);
  const elsewhere = await ask(['MULTI'], ['SET', `${THERE}a`, '5'], ['EXEC']);
  expect(elsewhere[1]).toMatch(/^-MOVED /);
  expect(elsewhere[2]).toMatch(/^-EXECABORT /);
  const script = await ask(['MULTI'], ['EVAL', 'return 1', '1', `${THERE}a`], ['EXEC']);
  expect(script[2]).toMatch(/^-MOVED /);
  expect(await ask(['GET', `${HERE}a`])).toEqual(['$1\r\n2\r\n']);
});

test('are redirected if their slot has moved since MULTI', async () => {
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
])('a blocked client is redirected when its slot moves: %s', async (request) => {
  const waiting = ask(request);
  await lead(false);
  expect((await waiting)[0]).toMatch(/^-MOVED /);
  await lead();
});

test('XREAD is refused across slots, and redirected for a slot on another node', async () => {
  const read = ['XREAD', 'STREAMS', `${HERE}a`, BESIDE, '0', '0'];
  expect((await ask(read))[0]).toMatch(/^-CROSSSLOT /);
  expect((await ask(['XREAD', 'STREAMS', `${THERE}a`, '0']))[0]).toMatch(/^-MOVED /);
});

test('abort if the slot of a watched key moved away and back', async () => {
  await ask(['WATCH', `${HERE}w`]);
  await lead(false);
  await lead();
  expect((await ask(['MULTI'], ['PING'], ['EXEC'])).at(-1)).toBe('*-1\r\n');
  await ask(['WATCH', `${HERE}w`]);
  expect((await ask(['MULTI'], ['PING'], ['EXEC'])).at(-1)).toBe('*1\r\n+PONG\r\n');
});

test('refuse a command that is not allowed inside MULTI', async () => {
  const replies = await ask(['MULTI'], ['FLUSHALL'], ['EXEC']);
  expect(replies[1]).toBe('-ERR Command not allowed inside a transaction\r\n');
  expect(replies[2]).toMatch(/^-EXECABORT /);
});
