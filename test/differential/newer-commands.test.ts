/**
 * Commands that Debian's redis-server lacks, compared with equivalent scripts that run on it. Also
 * `CLUSTERSCAN`, which a script cannot emulate.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { mapOf } from '../../src/node/cluster/test-support.ts';
import { Pair } from './pair.ts';
import { startCacheNode } from '../harness/cache-node.ts';
import { startClusterNodes } from '../harness/cluster-nodes.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { until } from '../harness/until.ts';
import { elementsOf, WireClient, type Request } from '../harness/wire-client.ts';

const keys = fc.constantFrom('a', 'b', 'c');
const values = fc.constantFrom('', '1', '5', '10', '-3', 'x', '9223372036854775807');
const small = fc.integer({ min: -12, max: 12 }).map(String);

/** Deletes KEYS[1] if its value is, or is not, ARGV[2]. */
const DELETE = `
  local value = redis.call('GET', KEYS[1])
  if not value or (value == ARGV[2]) ~= (ARGV[1] == 'IFEQ') then return 0 end
  return redis.call('DEL', KEYS[1])`;

/** Conditional SET KEYS[1] ARGV[1] EX 100. Returns the old value if ARGV[4] is GET. */
const SET = `
  local value = redis.call('GET', KEYS[1])
  local isEqual = value and value == ARGV[3]
  local isSet = ARGV[2] == 'IFEQ' and isEqual or ARGV[2] == 'IFNE' and not isEqual
  if isSet then redis.call('SET', KEYS[1], ARGV[1], 'EX', 100) end
  if ARGV[4] == 'GET' then return value end
  return isSet and redis.status_reply('OK')`;

/** MSETEX of two keys. */
const SET_BOTH = `
  local there = redis.call('EXISTS', KEYS[1]) + redis.call('EXISTS', KEYS[2])
  if ARGV[3] == 'NX' and there > 0 or ARGV[3] == 'XX' and there < 2 then return 0 end
  redis.call('SET', KEYS[1], ARGV[1], 'EX', 100)
  redis.call('SET', KEYS[2], ARGV[2], 'EX', 100)
  return 1`;

/** INCREX BYINT ARGV[1] LBOUND ARGV[2] UBOUND ARGV[3], with numbers that Lua adds exactly. */
const COUNT = `
  local value = tonumber(redis.call('GET', KEYS[1]) or '0')
  local low, high = tonumber(ARGV[2]), tonumber(ARGV[3])
  if low > high then return redis.error_reply("ERR LBOUND can't be greater than UBOUND") end
  local sum = value + tonumber(ARGV[1])
  if sum > high or sum < low then
    if ARGV[4] ~= 'SATURATE' then return {value, 0} end
    sum = sum > high and high or low
  end
  redis.call('SET', KEYS[1], string.format('%d', sum), 'KEEPTTL')
  if redis.call('TTL', KEYS[1]) < 0 then redis.call('EXPIRE', KEYS[1], 60) end
  return {sum, sum - value}`;

/** BITOP ARGV[1] KEYS[1] on the other keys, built from the operations of Redis 7.0. */
const BITS = `
  local bitop = function(...) return redis.call('BITOP', ...) end
  local first, length = KEYS[2], 0
  redis.call('DEL', 'others', 'twice', 'both')
  if ARGV[1] == 'ONE' then
    bitop('OR', 'others', first)
    for i = 3, #KEYS do
      bitop('AND', 'both', 'others', KEYS[i])
      bitop('OR', 'twice', 'twice', 'both')
      bitop('OR', 'others', 'others', KEYS[i])
    end
    length = bitop('XOR', KEYS[1], 'others', 'twice')
  else
    bitop('OR', 'others', unpack(KEYS, 3))
    bitop('AND', 'both', first, 'others')
    if ARGV[1] == 'DIFF' then length = bitop('XOR', KEYS[1], first, 'both') end
    if ARGV[1] == 'DIFF1' then length = bitop('XOR', KEYS[1], 'others', 'both') end
    if ARGV[1] == 'ANDOR' then length = bitop('OR', KEYS[1], 'both') end
  end
  redis.call('DEL', 'others', 'twice', 'both')
  return length`;

interface Step {
  readonly ours: Request;
  readonly theirs: Request;
}

const script = (text: string, on: readonly string[], given: readonly string[]): Request => [
  ...['EVAL', text, `${on.length}`],
  ...on,
  ...given,
];

const both = (words: Request): Step => ({ ours: words, theirs: words });
const condition = fc.constantFrom('IFEQ', 'IFNE');
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.tuple(keys, values).map(([key, value]) => both(['SET', key, value])),
  fc.tuple(fc.constantFrom('GET', 'TTL'), keys).map(both),
  fc.tuple(keys, condition, values).map(([key, kind, value]) => ({
    ours: ['DELEX', key, kind, value],
    theirs: script(DELETE, [key], [kind, value]),
  })),
  fc.tuple(keys, values).map(([key, value]) => ({
    ours: ['DELIFEQ', key, value],
    theirs: script(DELETE, [key], ['IFEQ', value]),
  })),
  fc
    .tuple(keys, values, condition, values, fc.constantFrom([], ['GET']))
    .map(([key, value, kind, other, get]) => ({
      ours: ['SET', key, value, kind, other, 'EX', '100', ...get],
      theirs: script(SET, [key], [value, kind, other, ...get]),
    })),
  fc
    .tuple(fc.uniqueArray(keys, { minLength: 2, maxLength: 2 }), values, values)
    .chain(([pair, one, other]) =>
      fc.constantFrom([], ['NX'], ['XX']).map((only) => ({
        ours: ['MSETEX', '2', pair[0], one, pair[1], other, ...only, 'EX', '100'],
        theirs: script(SET_BOTH, pair, [one, other, ...only]),
      })),
    ),
);

const counting: fc.Arbitrary<Step> = fc.oneof(
  fc.tuple(keys, small).map(([key, value]) => both(['SET', key, value])),
  fc.tuple(fc.constantFrom('GET', 'TTL', 'DEL'), keys).map(both),
  fc
    .tuple(keys, small, small, small, fc.constantFrom([], ['SATURATE']))
    .map(([key, by, low, high, saturate]) => ({
      ours: [
        ...['INCREX', key, 'BYINT', by, 'LBOUND', low, 'UBOUND', high],
        ...[...saturate, 'EX', '60', 'ENX'],
      ],
      theirs: script(COUNT, [key], [by, low, high, ...saturate]),
    })),
);

const bits: fc.Arbitrary<Step> = fc.oneof(
  fc.tuple(keys, fc.string({ maxLength: 9 })).map(([key, value]) => both(['SET', key, value])),
  fc
    .tuple(
      fc.constantFrom('DIFF', 'DIFF1', 'ANDOR', 'ONE'),
      keys,
      fc.array(keys, { minLength: 2, maxLength: 4 }),
    )
    .map(([operation, target, sources]) => ({
      ours: ['BITOP', operation, target, ...sources],
      theirs: script(BITS, [target, ...sources], [operation]),
    })),
  keys.map((key) => both(['GET', key])),
);

test.skipIf(redisServerIsMissing())('newer commands match equivalent Lua scripts', async () => {
  await using pair = await Pair.start();
  await using redis = await WireClient.to(pair.redis.port);
  await using ours = await WireClient.to(pair.node.port);
  for (const each of [step, counting, bits]) {
    await fc.assert(
      fc.asyncProperty(
        fc.array(each, { minLength: 1, maxLength: 40, size: 'max' }),
        async (given) => {
          const [theirs, own] = await Promise.all([
            redis.exchange([['FLUSHALL'], ...given.map((one) => one.theirs)]),
            ours.exchange([['FLUSHALL'], ...given.map((one) => one.ours)]),
          ]);
          expect(own.map(String)).toEqual(theirs.map(String));
        },
      ),
      { numRuns: 200 },
    );
  }
});

test('errors and edge cases get the same replies as on newer servers', async () => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  const max = '9223372036854775807';
  for (const [words, reply] of [
    ['SET k Hello', '+OK'],
    ['SET k v IFDEQ abc', '-ERR must be exactly 16 hexadecimal characters'],
    ['DELEX k IFDNE abc', '-ERR must be exactly 16 hexadecimal characters'],
    ['SET missing v IFDEQ abc', '$-1'],
    ['DELEX missing IFDNE abc', ':0'],
    ['COMMAND GETKEYS MSETEX 2 a 1 b 2 EX 9', '*2\r\n$1\r\na\r\n$1\r\nb'],
    ['SET k v NX IFEQ x', '-ERR syntax error'],
    ['SET k v IFEQ x XX', '-ERR syntax error'],
    ['DELEX k IFEQ', "-ERR wrong number of arguments for 'delex' command"],
    ['MSETEX 0 k v', '-ERR invalid numkeys value'],
    ['MSETEX 2 k v', '-ERR wrong number of key-value pairs'],
    ['MSETEX 1 k v IFEQ x', '-ERR syntax error'],
    ['INCREX k', '-ERR value is not an integer or out of range'],
    [`SET n ${max}`, '+OK'],
    ['INCREX n', `*2\r\n:${max}\r\n:0`],
    ['INCREX f BYFLOAT 0.5 UBOUND 1', '*2\r\n$3\r\n0.5\r\n$3\r\n0.5'],
    ['INCREX f BYFLOAT 0.7 UBOUND 1 SATURATE', '*2\r\n$1\r\n1\r\n$3\r\n0.5'],
    ['INCREX f ENX', '-ERR ENX flag requires an expiration'],
    ['INCREX f ENX EX 9 ENX', '-ERR syntax error'],
    ['INCREX f UBOUND 1 UBOUND 2', '-ERR syntax error'],
    ['INCREX f BYINT 1 BYINT 2', '-ERR syntax error'],
    ['INCREX f EX 1 EX 2', '-ERR syntax error'],
    ['INCREX f UBOUND 1.5', '-ERR UBOUND is not an integer or out of range'],
    ['INCREX f BYFLOAT inf', '-ERR BYFLOAT increment cannot be Infinity'],
    ['INCREX f BYFLOAT 1 LBOUND inf', "-ERR LBOUND can't be greater than UBOUND"],
    ['INCREX f BYFLOAT 0.5 LBOUND -inf UBOUND inf', '*2\r\n$3\r\n1.5\r\n$3\r\n0.5'],
    [
      'INCREX f BYFLOAT 1 UBOUND -inf LBOUND -inf SATURATE',
      '-ERR applied increment would be Infinity',
    ],
    ['INCREX n BYINT 5 UBOUND 7 SATURATE', `*2\r\n:7\r\n:-${BigInt(max) - 7n}`],
    [`INCREX n LBOUND ${max} SATURATE`, `*2\r\n:${max}\r\n:${BigInt(max) - 7n}`],
    [`INCREX n UBOUND -${max} SATURATE`, '-ERR applied increment would overflow'],
    ['INCREX n BYINT -7 EXAT 1', `*2\r\n:${BigInt(max) - 7n}\r\n:-7`],
    ['EXISTS n', ':0'],
    ['BITOP DIFF1 d k', '-ERR BITOP DIFF1 must be called with at least two source keys.'],
    [
      'WAITAOF 1 0 0',
      '-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.',
    ],
    ['WAITAOF 0 0 0', '*2\r\n:0\r\n:0'],
    [`EVAL return(redis.call('wait',1,0)) 0`, ':0'],
    ['CLUSTERSCAN x', '-ERR invalid cursor'],
    ['CLUSTERSCAN 0 SLOT 16384', '-ERR Invalid slot'],
  ]) {
    expect(String(await client.ask(...words.split(' ')))).toBe(`${reply}\r\n`);
  }
  await client.ask('SET', 'k', 'Hello world');
  expect(String(await client.ask('DIGEST', 'k'))).toBe('$16\r\nb6acb9d84a38ff74\r\n');
  expect(String(await client.ask('DELEX', 'k', 'IFDNE', 'B6ACB9D84A38FF74'))).toBe(':0\r\n');
  expect(String(await client.ask('DELEX', 'k', 'IFDEQ', 'B6ACB9D84A38FF74'))).toBe(':1\r\n');
});

/** Scans until the cursor is 0, following MOVED redirects, and returns all keys. */
async function scanAll(clients: ReadonlyMap<string, WireClient>, ...options: string[]) {
  const found: string[] = [];
  let cursor = '0';
  let [client] = clients.values();
  for (let calls = 0; calls < 100_000; calls++) {
    const reply = await client.ask('CLUSTERSCAN', cursor, ...options);
    const moved = /^-MOVED \d+ \S+:(\d+)/.exec(String(reply));
    if (moved !== null) {
      client = clients.get(moved[1]) ?? client;
      continue;
    }
    const [next, keysFound] = elementsOf(reply);
    found.push(...elementsOf(keysFound).map((key) => String(key).split('\r\n')[1]));
    cursor = String(next).split('\r\n')[1];
    if (cursor === '0') return found;
  }
  throw new Error('the scan does not end');
}

test('CLUSTERSCAN finds every key of a cluster', async () => {
  await using cluster = await startClusterNodes(3);
  const { ids, leader, nodes } = cluster;
  const primaries = Array.from({ length: 16 }, (_, shard) => ids[shard % 3]);
  leader.pushMap(mapOf(2, primaries));
  await until('all nodes serve', () => {
    for (const { cluster: part } of nodes) part?.beginBatch();
    return nodes.every((node) => node.cluster?.isOpen && node.cluster.routing.map.epoch > 0);
  });
  await using stack = new AsyncDisposableStack();
  const clients = new Map<string, WireClient>();
  for (const { address } of nodes) {
    clients.set(`${address.port}`, stack.use(await WireClient.to(address.port)));
  }
  const wanted = Array.from({ length: 2000 }, (_, index) => `key:${index}`);
  const sets = wanted.map((key) => ['SET', key, 'v']);
  for (const client of clients.values()) await client.exchange(sets);
  expect((await scanAll(clients)).toSorted()).toEqual(wanted.toSorted());
  expect(await scanAll(clients, 'MATCH', 'key:7', 'COUNT', '1000')).toEqual(['key:7']);
  const slot = Number(
    String(await [...clients.values()][0].ask('CLUSTER', 'KEYSLOT', 'key:7')).slice(1),
  );
  expect(await scanAll(clients, 'SLOT', `${slot}`)).toContain('key:7');
  expect(await scanAll(clients, 'TYPE', 'list')).toEqual([]);
});
