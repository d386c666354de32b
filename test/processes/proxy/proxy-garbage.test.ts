/** A node that sends garbage, or nothing, affects only the client that made the request. */
import fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { slotOfKey } from '../../../src/model/index.ts';
import { runs } from '../../harness/effort.ts';
import { GarbledNetwork } from '../../harness/garbled-network.ts';
import { startProxiedCluster, type ProxiedCluster } from '../../harness/proxied-cluster.ts';
import { WireClient, type Request } from '../../harness/wire-client.ts';

const INPUT_BYTES_MAX = 8 * 1024 * 1024;
const network = new GarbledNetwork();
let proxied: ProxiedCluster;

beforeAll(async () => {
  proxied = await startProxiedCluster(3, { inputBytesMax: INPUT_BYTES_MAX }, network);
});

afterAll(async () => {
  await proxied[Symbol.asyncDispose]();
});

const KEYS = Array.from({ length: 20 }, (_, index) => `key:${index}`);

/** A client's requests, and a word that identifies the resulting request to a node. */
const QUESTIONS: ReadonlyArray<readonly [word: string, ...requests: Request[]]> = [
  ['GET', ['GET', 'key:1']],
  ['MGET', ['MGET', ...KEYS]],
  ['MSET', ['MSET', ...KEYS.flatMap((key) => [key, key])]],
  ['EXISTS', ['EXISTS', ...KEYS]],
  ['CLUSTERSCAN', ['SCAN', '0', 'COUNT', '5']],
  ['KEYS', ['KEYS', '*']],
  ['DBSIZE', ['DBSIZE']],
  ['RANDOMKEY', ['RANDOMKEY']],
  ['INFO', ['INFO']],
  ['NUMSUB', ['PUBSUB', 'NUMSUB', 'a', 'b']],
  ['CHANNELS', ['PUBSUB', 'CHANNELS']],
  ['EXISTS', ['SCRIPT', 'EXISTS', 'a', 'b']],
  ['EVAL', ['EVAL', 'return {1, 2}', '1', 'key:1']],
  ['EXEC', ['MULTI'], ['GET', 'key:1'], ['SET', 'key:1', 'key:1'], ['EXEC']],
  ['EXEC', ['WATCH', 'key:1'], ['MULTI'], ['SET', 'key:1', 'key:1'], ['EXEC']],
  ['BLPOP', ['BLPOP', 'list:1', '1']],
];

const text = fc.stringMatching(/^[ -~]{0,9}$/);
const line = fc
  .tuple(fc.constantFrom('+', '-', ':', ',', '#', '('), text)
  .map((all) => all.join(''));
const { reply } = fc.letrec<{ reply: string }>((tie) => ({
  reply: fc.oneof(
    { maxDepth: 3 },
    line.map((all) => `${all}\r\n`),
    fc.constantFrom('$-1\r\n', '*-1\r\n', '_\r\n', ':0\r\n', '*0\r\n', '-TRYAGAIN later\r\n'),
    text.map((all) => `$${all.length}\r\n${all}\r\n`),
    fc
      .tuple(fc.constantFrom('*', '~', '>'), fc.array(tie('reply'), { maxLength: 4 }))
      .map(([mark, all]) => `${mark}${all.length}\r\n${all.join('')}`),
  ),
}));
const answer = fc.oneof(
  { weight: 4, arbitrary: reply },
  {
    weight: 1,
    arbitrary: fc.array(reply, { minLength: 2, maxLength: 5 }).map((all) => all.join('')),
  },
  {
    weight: 1,
    arbitrary: fc.constantFrom('HTTP/1.1 400\r\n\r\n', '$-9\r\n', '\0', '*99999999999\r\n'),
  },
);

test('whatever a node sends, the client gets one reply per request or is disconnected', async () => {
  await using witness = await WireClient.to(proxied.port);
  await witness.exchange(KEYS.map((key) => ['SET', key, key]));
  const property = fc.asyncProperty(
    fc.constantFrom(...QUESTIONS),
    answer,
    fc.double({ min: 0, max: 2, noNaN: true }),
    async ([word, ...requests], whole, share) => {
      const bytes = Buffer.from(whole.slice(0, Math.ceil(whole.length * share)), 'latin1');
      network.garble({ word, answer: bytes, end: 'closed' });
      await using client = await WireClient.to(proxied.port);
      const replies = await client.exchange(requests);
      expect(client.isClosed || replies.length === requests.length).toBe(true);
      expect(String(await witness.ask('GET', 'key:2'))).toBe('$5\r\nkey:2\r\n');
    },
  );
  await fc.assert(property, { numRuns: runs(400) });
});

function primaryOf(key: string): string | null | undefined {
  const { map, shardBySlot } = proxied.node.cluster?.routing ?? { shardBySlot: [], map: undefined };
  const bytes = Buffer.from(key);
  return map?.shards[shardBySlot[slotOfKey(bytes, 0, bytes.length)]].primary;
}

test('a fan-out command runs once on each node, even if one refuses it at first', async () => {
  const name = Buffer.from('dbsize');
  const calls = (): number[] =>
    proxied.cluster.nodes.map(({ table }) => table.find(name, 0, name.length)?.calls ?? 0);
  await using client = await WireClient.to(proxied.port);
  await client.exchange(KEYS.map((key) => ['SET', key, key]));
  const size = String(await client.ask('DBSIZE'));
  const before = calls();
  const refusal = Buffer.from('-CLUSTERDOWN The cluster is down\r\n');
  network.garble({ word: 'DBSIZE', answer: refusal, end: 'closed' });
  expect(String(await client.ask('DBSIZE'))).toBe(size);
  expect(calls()).toEqual(before.map((count) => count + 1));
});

test("a stalled node cannot exhaust the proxy's memory or block other clients", async () => {
  const [stuck] = KEYS;
  const other = KEYS.find((key) => primaryOf(key) !== primaryOf(stuck)) ?? '';
  network.garble({ word: stuck, answer: new Uint8Array(0), end: 'silence' });
  const value = 'x'.repeat(1024 * 1024);
  const clients = await Promise.all(
    Array.from({ length: 24 }, async () => WireClient.to(proxied.port)),
  );
  const replies: string[] = [];
  for (const client of clients) {
    void client.ask('SET', stuck, value).then((refusal) => replies.push(String(refusal)));
  }
  // Up to twice `max-input`, they wait.
  await expect.poll(() => replies.length).toBeGreaterThan(clients.length / 4);
  expect(new Set(replies)).toEqual(new Set(['(closed)']));
  await using witness = await WireClient.to(proxied.port);
  expect(String(await witness.ask('SET', other, value))).toBe('+OK\r\n');
  await Promise.all(clients.map(async (client) => client[Symbol.asyncDispose]()));
});
