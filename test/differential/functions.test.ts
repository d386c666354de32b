import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';
import { Pair } from './pair.ts';

const library = (name: string, body: string): string => `#!lua name=${name}\n${body}`;
const one = (body: string, name = 'f', flags = ''): string =>
  `redis.register_function{function_name='${name}', callback=function(keys, args) ${body} end, flags={${flags}}}`;
const load = (code: string, ...options: string[]) => ['FUNCTION', 'LOAD', ...options, code];
const words = (...lines: string[]) => lines.map((line) => line.split(' '));
const NOTHING = 'function() end';

const CASES: Readonly<Record<string, string[][]>> = {
  'keys, arguments and local variables': [
    load(
      library(
        'a',
        `local n = 0\n${one("n = n + 1 redis.call('SET', keys[1], args[1]) return {n, #keys, args}")}`,
      ),
    ),
    ...words(
      'FCALL f 1 k v',
      'FCALL F 2 k l w x',
      'GET k',
      'FCALL g 0',
      'FCALL f x',
      'FCALL f 2 k',
      'FCALL f -1',
    ),
  ],
  'replacing and deleting': [
    ...[load(library('a', one('return 1'))), load(library('a', one('return 1')))],
    ...[
      load(library('b', one('return 2'))),
      load(library('a', 'error()'), 'REPLACE'),
      ['FCALL', 'f', '0'],
    ],
    load(library('a', one('return 3', 'g')), 'replace'),
    ...words('FCALL f 0', 'FCALL g 0', 'FUNCTION STATS', 'FUNCTION DELETE A', 'FUNCTION DELETE a'),
    ...words('FUNCTION DELETE a', 'FCALL g 0', 'FUNCTION STATS', 'FUNCTION KILL', 'FUNCTION DUMP'),
  ],
  listing: [
    load(
      library(
        'Abc',
        `redis.register_function{function_name='f', callback=${NOTHING}, description='\xe9', flags={'allow-oom', 'NO-WRITES'}}`,
      ),
    ),
    ...words(
      'FUNCTION LIST',
      'FUNCTION LIST WITHCODE LIBRARYNAME a*',
      'FUNCTION LIST LIBRARYNAME b*',
    ),
    ...words('FUNCTION LIST LIBRARYNAME', 'FUNCTION LIST WITHCODE WITHCODE', 'FUNCTION FLUSH x'),
    ...words('FLUSHALL', 'SCRIPT FLUSH', 'FUNCTION LIST', 'FUNCTION FLUSH ASYNC', 'FUNCTION LIST'),
  ],
  'read-only functions': [
    load(
      library(
        'a',
        [one('return 1', 'w'), one('return redis.call(unpack(args))', 'r', "'no-writes'")].join(
          '\n',
        ),
      ),
    ),
    ...words('FCALL_RO w 0', 'FCALL_RO r 0 GET k', 'FCALL_RO r 0 SET k v', 'FCALL r 0 SET k v'),
  ],
  'errors in a function': [
    "error('x')",
    'return KEYS[1]',
    'x = 1',
    "return redis.call('INCR')",
    "return redis.error_reply('MINE x')",
    `redis.register_function('g', ${NOTHING})`,
    "return redis.call('FCALL', 'f', 0)",
    "redis.setresp(3) return {cjson.encode({1}), redis.call('HGETALL', 'k'), string.rep('a', 2)}",
  ].flatMap((body) => [load(library('a', one(body)), 'REPLACE'), ['FCALL', 'f', '0']]),
  'wrong metadata': [
    ...[
      '',
      'return 1',
      '#!lua name=a',
      '#!lua\n',
      '#!js name=a\n',
      '#!lua name=a-b\n',
      '#!lua name=\n',
    ],
    ...[
      '#!lua name=a x=1\n',
      '#!lua name=a name=b\n',
      '#!LUA name="a"\n',
      `#!lua name=a\r\n${one('')}\r\n`,
    ],
  ].map((code) => load(code)),
  'wrong libraries': [
    ...['', 'not lua', "redis.call('PING')", 'math.random()', 'x = 1', 'redis.x = 1', "error('x')"],
    `${one('')} ${one('')}`,
    ...[
      ...[
        '()',
        "('f')",
        "('f', 1)",
        `({}, ${NOTHING})`,
        `('f', ${NOTHING}, 1)`,
        `('a b', ${NOTHING})`,
      ],
      ...[
        '{}',
        "{function_name='f'}",
        `{callback=${NOTHING}}`,
        '{x=1}',
        '{function_name={}}',
        '{callback=1}',
      ],
      ...['{description={}}', '{flags=1}', "{flags={'x'}}", '{flags={{}}}'],
    ].map((rest) => `redis.register_function${rest}`),
  ].map((body) => load(library('a', body))),
  'wrong arguments': words(
    ...[
      'FUNCTION LOAD x y',
      'FUNCTION RESTORE x',
      'FUNCTION RESTORE x y',
      'FUNCTION RESTORE x y z',
    ],
    ...['FUNCTION RESTORE 0123456789abc', 'FUNCTION FLUSH SYNC x'],
  ),
  'in a transaction': [
    ['MULTI'],
    load(library('a', one('return 1'))),
    ...words('FCALL f 0', 'EXEC'),
  ],
};

describe.skipIf(redisServerIsMissing())('functions, compared with redis-server', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start();
  });
  afterAll(async () => pair[Symbol.asyncDispose]());

  test.for(Object.entries(CASES))('%s', async ([, requests]) => {
    for (const version of [2, 3] as const) {
      const steps = [['FUNCTION', 'FLUSH'], ...requests];
      expect(await pair.compare({ version, isPipelined: true, steps })).toBeUndefined();
    }
  });

  test("each server restores the other's dump, with each restore policy", async () => {
    await using redis = await WireClient.to(pair.redis.port);
    await using ours = await WireClient.to(pair.node.port);
    const replies: string[][] = [];
    for (const [from, to] of [
      [redis, ours],
      [ours, redis],
    ]) {
      const [flush, long] = [['FUNCTION', 'FLUSH'], `return '${'\u00e9'.repeat(99)}'`];
      await from.exchange([flush, load(library('a', one(long))), load(library('b', one('', 'g')))]);
      const dump = await from.ask('FUNCTION', 'DUMP');
      const payload = dump.subarray(dump.indexOf('\n') + 1, -2);
      const restore = (...policy: string[]) => [
        ['FUNCTION', 'RESTORE', payload, ...policy],
        ...words('FCALL f 0', 'FUNCTION STATS'),
      ];
      const requests = [
        ...[flush, load(library('a', one('return 1'))), load(library('c', one('', 'h')))],
        ...[...restore(), ...restore('REPLACE'), ...restore('FLUSH')],
        ...[
          flush,
          load(library('c', one('return 2'))),
          ...restore('REPLACE'),
          flush,
          ...restore('APPEND'),
        ],
      ];
      replies.push((await to.exchange(requests)).map(String));
    }
    expect(replies[0]).toEqual(replies[1]);
  });
});
