/** Commands whose arguments or elements are far larger than usual. */
import { expect, test, vi } from 'vitest';
import { EXAMPLES } from '../../../test/conformance/examples.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { BusyNotice } from '../cluster/busy-notice.ts';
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

test.each([
  ['consumer', 0],
  ['c'.repeat(5_000_000), 1],
])('consumer %# is announced to the leader only if its name is huge', (name, notices) => {
  const world = new NodeWorld();
  const ask = world.mainClient.asker(300);
  ask('XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM');
  using continues = vi.spyOn(BusyNotice.prototype, 'workContinues');
  ask('XGROUP', 'CREATECONSUMER', 's', 'g', name);
  expect(world.mainClient.replies.at(-1)).toBe('1');
  const inAdvance = continues.mock.calls.some(([nowUs]) => nowUs === Number.MAX_VALUE);
  expect(Number(inAdvance)).toBe(notices);
});
