/** A command on very many existing keys replies as it does on one key for each distinct value. */
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';

type Words = readonly string[];

const MANY = Array.from({ length: 4200 }, (_, at) => `{t}${at}`);
const [A, B, C, MISSING, TO] = ['{t}a', '{t}b', '{t}c', '{t}missing', '{t}to'];
const LONG = Array.from({ length: 600 }, (_, at) => `m${at}`);

/** Each of `MANY` becomes a copy of `B` or `C`. Reading the clock takes time, so work is suspended. */
function worldWith(...setup: Words[]) {
  const world = new NodeWorld({ tickUs: 20 });
  const { replies } = world.mainClient;
  const ask = (...requests: Words[]): string => {
    world.send(...requests);
    for (let ms = 0; ms < 60_000 && replies.length < requests.length; ms += 5) world.run(5);
    return replies.splice(0).at(-1) ?? 'no reply';
  };
  ask(...setup, ...MANY.map((key, at) => ['COPY', at % 2 === 0 ? B : C, key]));
  return { world, ask };
}

const sorted = (reply: string): string[] => reply.split(',').toSorted();
const counted = (keys: Words): Words => [`${keys.length}`, ...keys];
/** The keys before and after the many, or before and after `B` and `C`. */
const AROUND: ReadonlyArray<readonly [Words, Words]> = [
  [[A], []],
  [[A], [A]],
  [[MISSING], [A]],
  [[A], ['{t}string']],
];

test('set operations @all', () => {
  const { world, ask } = worldWith(
    ['SADD', A, 'all', 'also', 'ab', ...LONG],
    ['SADD', B, 'all', 'also', 'ab', 'b'],
    ['SADD', C, 'c', 'also', 'all'],
    ['SET', '{t}string', '1'],
    ['ZADD', '{t}sorted', '1', 'all'],
  );
  // A command of its own is no script, and has no time limit.
  world.cacheNode.settings.scriptMsMax = world.cacheNode.settings.scriptHardMsMax = 1;
  for (const [before, after] of [...AROUND, [[A], ['{t}sorted']]]) {
    const repliesTo = (middle: Words): unknown[] => {
      const keys = [...before, ...middle, ...after];
      return [
        ...['SINTER', 'SUNION', 'SDIFF'].map((name) => sorted(ask([name, ...keys]))),
        sorted(ask(['DEL', TO], ['SUNIONSTORE', TO, ...keys], ['SMEMBERS', TO])),
        ask(['SINTERCARD', ...counted(keys), 'LIMIT', '1']),
      ];
    };
    expect(repliesTo(MANY)).toEqual(repliesTo([B, C]));
  }
  expect(sorted(ask(['SINTER', A, ...MANY]))).toEqual(['all', 'also']);
});

test('sorted set operations @all', () => {
  const { ask } = worldWith(
    ['ZADD', A, '1', 'all', '2', 'ab', '9', 'also', ...LONG.flatMap((name) => ['3', name])],
    ['ZADD', B, '4', 'all', '5', 'ab', '6', 'b', '7', 'also'],
    ['SADD', C, 'all', 'also', 'c'],
    ['SET', '{t}string', '1'],
  );
  for (const [before, after] of AROUND) {
    const repliesTo = (middle: Words): string[] => {
      const keys = counted([...before, ...middle, ...after]);
      const share = `${(2 * MANY.length) / middle.length}`;
      const weights = [
        ...before.map(() => '3'),
        ...middle.map(() => share),
        ...after.map(() => '5'),
      ];
      return [
        ask(['ZUNION', ...keys, 'WEIGHTS', ...weights, 'WITHSCORES']),
        ask(['ZINTER', ...keys, 'WEIGHTS', ...weights, 'WITHSCORES']),
        ask(['ZDIFF', ...keys, 'WITHSCORES']),
        ask(['ZINTERSTORE', TO, ...keys, 'AGGREGATE', 'MAX'], ['ZRANGE', TO, '0', '-1']),
        ask(['ZINTERCARD', ...keys]),
      ];
    };
    expect(repliesTo(MANY)).toEqual(repliesTo([B, C]));
  }
});

test('BITOP @all', () => {
  const { ask } = worldWith(['MSET', A, 'a', B, 'bbb', C, 'cD'], ['SADD', '{t}set', 'a']);
  for (const operation of ['AND', 'OR', 'XOR', 'ONE', 'DIFF']) {
    const resultOf = (middle: Words): string =>
      ask(['BITOP', operation, TO, A, ...middle, A, A, A, A, A], ['BITCOUNT', TO]);
    expect(resultOf(MANY)).toBe(resultOf([B, C, B, C]));
  }
  expect(ask(['BITOP', 'OR', TO, ...MANY, '{t}set'])).toMatch(/^WRONGTYPE/);
});

test('XREAD @all', () => {
  const ids = Array.from({ length: 40 }, (_, at) => `1-${at + 1}`);
  const { ask } = worldWith(
    ...ids.map((id) => ['XADD', A, id, 'f', 'v']),
    ['XADD', B, '1-1', 'f', 'b'],
    ['XADD', C, '2-1', 'f', 'c'],
  );
  const entries = MANY.map((key, at) => `${key},${at % 2 === 0 ? '1-1,f,b' : '2-1,f,c'}`);
  const all = [A, ...ids.map((id) => `${id},f,v`), ...entries].join();
  for (const options of [[], ['BLOCK', '1']]) {
    const read = (id: string): string =>
      ask(['XREAD', ...options, 'STREAMS', A, ...MANY, id, ...MANY.map(() => id)]);
    expect(read('0')).toBe(all);
    expect(read('2-0')).toBe(entries.filter((_, at) => at % 2 === 1).join());
    expect(read('$')).toBe('other');
  }
});
