/** Commands whose arguments or elements are far larger than usual. */
import { expect, test, vi } from 'vitest';
import { EXAMPLES } from '../../../test/conformance/examples.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { BusyNotice } from '../cluster/busy-notice.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../cluster/test-support.ts';
import { TimeBudget } from '../exec/time-budget.ts';
import { Arguments, requestOf } from '../request/request.ts';

const NAMES = Array.from({ length: 150 }, (_, at) => `{t}${at}`.padEnd(40_000, 'a'));
const MANY = Array.from({ length: 6000 }, (_, at) => `x${at}`);

test.each([
  ['SCAN', ['MSET'], (name: string) => [name, '1']],
  ['HSCAN c', ['HSET', 'c'], (name: string) => [name, '1']],
  ['SSCAN c', ['SADD', 'c'], (name: string) => [name]],
  ['ZSCAN c', ['ZADD', 'c'], (name: string) => ['1', name]],
])('%s ends a page by its size, and skips nothing', (scan, write, item) => {
  const world = new NodeWorld();
  const { replies } = world.mainClient;
  const ask = world.mainClient.asker(200);
  ask(...write, ...NAMES.flatMap(item));
  const pages: string[][] = [];
  let cursor = '0';
  do {
    ask(...scan.split(' '), cursor, 'COUNT', '1000');
    const [next, ...items] = replies.at(-1)?.split(',') ?? [];
    pages.push(items.filter((it) => it.length > 1).map((it) => it.slice(0, 6)));
    cursor = next;
  } while (cursor !== '0' && pages.length < 5);
  expect(pages).toHaveLength(2);
  expect(pages.flat().toSorted()).toEqual(NAMES.map((it) => it.slice(0, 6)).toSorted());
});

test('a small set is one page, and only the last MATCH is compiled', () => {
  const { mainClient } = new NodeWorld();
  const members = MANY.slice(0, 20);
  const tooLong = '['.repeat(200_000);
  mainClient.ask(['SADD', 's', ...members]);
  mainClient.asker(100)('SSCAN', 's', '0', 'MATCH', tooLong, 'MATCH', 'x*', 'COUNT', '1');
  expect(mainClient.replies.at(-1)).toBe(['0', ...members].join());
});

test.each([
  [['CONFIG', 'GET', ...MANY, 'DataBases'], /^DataBases,\d+$/],
  [['INFO', ...MANY, 'Cluster'], /^# Cluster\r\n[^#]*$/],
  [['COMMAND', 'GETKEYS', 'DEL', ...MANY], /^x0,x1,.*,x5999$/],
  [['COMMAND', 'GETKEYSANDFLAGS', 'DEL', ...MANY], /^x0,RM,delete,.*,x5999,RM,delete$/],
])('request %# with very many words is suspended', (request, reply) => {
  const world = new NodeWorld({ tickUs: 300 });
  const suspended = vi.spyOn(world.cacheNode.suspensions, 'add');
  world.mainClient.asker(5000)(...request);
  expect(suspended).toHaveBeenCalledOnce();
  expect(world.mainClient.replies[0]).toMatch(reply);
});

test('a word that is longer than any name is not decoded whole', () => {
  const request = new Arguments().load(requestOf(['A'.repeat(10_000)]));
  expect(request.word(0)).toBe('a'.repeat(256));
});

/** The length of the longest text that `act` decodes. A spy would keep every buffer and text. */
function longestDecoded(act: () => void): number {
  const original = Reflect.get(Buffer.prototype, 'toString');
  let longest = 0;
  Buffer.prototype.toString = function (...options: unknown[]): string {
    const text = String(Reflect.apply(original, this, options));
    longest = Math.max(longest, text.length);
    return text;
  };
  try {
    act();
  } finally {
    Buffer.prototype.toString = original;
  }
  return longest;
}

test.each([
  ['string', ['SET', 'key']],
  ['hash', ['HSET', 'key', '1']],
  ['list', ['RPUSH', 'key']],
  ['set', ['SADD', 'key']],
  ['sorted set', ['ZADD', 'key', '1']],
])('no quick command decodes a large value of a %s', (_, write) => {
  const value = '1'.repeat(100_000);
  const world = new NodeWorld();
  const ask = world.mainClient.asker(5);
  const requests = world.cacheNode.table
    .all()
    .filter(({ isQuick, hasKeys, isBlocking }) => isQuick && hasKeys && !isBlocking)
    .map(({ fullName, arity }) => [
      fullName,
      'key',
      ...Array<string>(Math.abs(arity) - 2).fill('1'),
    ]);
  expect(requests.length).toBeGreaterThan(50);
  const decoding = [...requests, ['increx', 'key', 'BYFLOAT', '1']].filter((request) => {
    ask('DEL', 'key');
    ask(...write, value);
    const longest = longestDecoded(() => {
      world.request(...request);
      world.run(5);
    });
    // The client decodes a reply that has the value.
    return longest >= value.length && !world.mainClient.replies.at(-1)?.includes(value);
  });
  expect(decoding).toEqual([]);
});

test('no number, cursor or stream id is decoded whole', () => {
  const long = ['1'.repeat(100_000), `${'0'.repeat(100_000)}1`];
  const world = new NodeWorld();
  const ask = world.mainClient.asker(20);
  const requests = EXAMPLES.filter(
    ({ keys, words }) => keys.length > 0 || words[0] === 'scan',
  ).flatMap(({ words, values }) =>
    words.flatMap((word, at) =>
      /^[-+]?(inf|[-\d.]*)$/.test(word) && !values.includes(at) ? [{ words, at }] : [],
    ),
  );
  expect(requests.length).toBeGreaterThan(100);
  const decoding = requests.filter(({ words, at }) =>
    long.some((number) => {
      ask('FLUSHALL');
      return longestDecoded(() => ask(...words.with(at, number))) >= number.length;
    }),
  );
  expect(decoding.map(({ words, at }) => words.with(at, '?').join(' '))).toEqual([]);
});

test('a stream id has at most 127 characters', () => {
  const { mainClient } = new NodeWorld();
  for (const id of ['1-1', '2-*'])
    for (const length of [128, 127])
      mainClient.ask(['XADD', 's', id.padStart(length, '0'), 'a', 'b']);
  const refused = expect.stringContaining('Invalid stream ID');
  expect(mainClient.replies).toEqual([refused, '1-1', refused, '2-0']);
});

const HUGE = 'm'.repeat(4_200_000);
const LONG_NAME = 'c'.repeat(600_000);
const repeated = (...words: string[]): string[] => Array.from({ length: 400 }, () => words).flat();
const STREAM = [
  ['XADD', 'k', '1-1', 'a', 'b'],
  ['XGROUP', 'CREATE', 'k', 'g', '0'],
  ['XREADGROUP', 'GROUP', 'g', LONG_NAME, 'STREAMS', 'k', '>'],
];

test.each([
  ['XCLAIM', STREAM, ['k', 'g', 'c', '99999999', ...repeated('1-1').slice(0, 24)], ''],
  ['XACK', STREAM, ['k', 'g', ...repeated(...Array<string>(8).fill('1-1'))], '1'],
  [
    'SORT',
    [['RPUSH', 'k', HUGE]],
    ['k', 'BY', 'none', ...repeated('GET', '*'), 'STORE', 'k'],
    '400',
  ],
])(
  'a short %s that copies a huge element or name for each item takes many steps',
  (name, setUp, words, reply) => {
    const world = new NodeWorld({ tickUs: 1 });
    // Only a namespace of one shard allows the patterns of `SORT`.
    world.leader.push('tenants', {
      ...tenantsPush(
        2,
        [tenantOf('default', 0), tenantOf('one', 1)],
        [namespaceOf('default', 'default', 0)],
      ),
      oneShard: [{ ...namespaceOf('one', 'default', 1), slot: 7 }],
    });
    world.run(50);
    world.mainClient.ask(['AUTH', 'one', 'any']);
    const ask = world.mainClient.asker(1000);
    for (const request of setUp) ask(...request);
    using steps = vi.spyOn(TimeBudget.prototype, 'countStep');
    ask(name, ...words);
    expect(world.mainClient.replies.at(-1)).toBe(reply);
    expect(steps.mock.calls.length).toBeGreaterThanOrEqual(11);
  },
);

test.each(['XACK k g', 'XDEL k'])('%s in steps changes nothing if an id is invalid', (words) => {
  const start = words.split(' ');
  const { mainClient } = new NodeWorld();
  const ask = mainClient.asker(1000);
  for (const request of STREAM) ask(...request);
  ask(...start, ...repeated('1-1'), 'x');
  ask(...start, '1-1');
  expect(mainClient.replies.slice(-2)).toEqual([expect.stringContaining('Invalid stream'), '1']);
});

test('looking up a huge name can send a busy notice, once a heartbeat is overdue', () => {
  const world = new NodeWorld();
  const ask = world.mainClient.asker(300);
  ask('XGROUP', 'CREATE', 'k', 'g', '0', 'MKSTREAM');
  using continues = vi.spyOn(BusyNotice.prototype, 'workContinues');
  ask('XGROUP', 'DELCONSUMER', 'k', 'g', 'c');
  ask('XGROUP', 'CREATECONSUMER', 'k', 'g', 'c');
  expect(continues).not.toHaveBeenCalled();
  ask('XGROUP', 'DELCONSUMER', 'k', 'g', LONG_NAME);
  expect(continues).toHaveBeenCalled();
  for (const [nowUs] of continues.mock.calls) expect(nowUs).toBeLessThan(Number.MAX_VALUE);
});

test('XACK in steps counts as one read', () => {
  const { mainClient } = new NodeWorld();
  const ask = mainClient.asker(1000);
  ask('XGROUP', 'CREATE', 'k', 'g', '0', 'MKSTREAM');
  ask('XACK', 'k', 'g', ...Array<string>(5000).fill('1-1'));
  ask('INFO', 'stats');
  expect(mainClient.replies.at(-1)).toContain('keyspace_hits:1\r\n');
});
