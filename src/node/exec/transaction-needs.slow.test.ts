/** With little memory left, a transaction is refused whole or applied whole, and its keys stay. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { IS_CAMPAIGN } from '../../../test/harness/effort.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';
import { COMMANDS } from '../commands/index.ts';

const MIB = 1024 ** 2;
const MEMORY_BYTES = 8 * MIB;
const FILLER = 'f'.repeat(10_000);

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));
const words = (request: string): string[] => request.split(' ');
const members = times(1500, (at) => `${at}`.padStart(200, '0'));

/** Each has about 300 KB. */
const SOURCES: Request[] = [
  words('SETRANGE string 300000 x'),
  ['RPUSH', 'list', ...members],
  ['SADD', 'set', ...members],
  ['GEOADD', 'zset', ...members.flatMap((member, at) => [`${at / 1000}`, '1', member])],
  words('RPUSH ids 1'),
];

async function startFull(policy: 'noeviction' | 'lru' | 'volatile-lru', setUp = SOURCES) {
  const running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy });
  const client = await WireClient.to(running.port);
  const { defaultDomain } = running.node;
  const ask = async (...request: Request) => String(await client.ask(...request));
  await client.exchange(setUp);
  let count = 0;
  while (defaultDomain.evicted === 0) {
    const sets = times(10, () => ['SET', `f${count++}`, FILLER, 'EX', '999']);
    if ((await client.exchange(sets)).some((reply) => reply.includes('-OOM'))) break;
  }
  if (policy === 'noeviction') await ask('DEL', ...times(10, (at) => `f${at}`));
  return {
    port: running.port,
    ask,
    exec: async (requests: Request[]) =>
      String((await client.exchange([['MULTI'], ...requests, ['EXEC']])).at(-1)),
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await running[Symbol.asyncDispose]();
    },
  };
}

/** Each stores about 300 KB at the key `#`. */
const AMPLIFIERS = `
  SETBIT # 2400000 1|SETRANGE # 300000 x|BITFIELD # SET u8 2400000 1|BITFIELD # INCRBY u8 #300000 1
  BITOP NOT # string|COPY list #|COPY string # DB 1|SUNIONSTORE # set|SINTERSTORE # set|SDIFFSTORE # set
  ZUNIONSTORE # 1 zset|ZINTERSTORE # 1 zset|ZDIFFSTORE # 1 zset|ZRANGESTORE # zset 1 1400
  SORT list STORE #|SORT list LIMIT 0 1400 STORE #|SORT ids GET value* STORE #
  GEOSEARCHSTORE # zset FROMLONLAT 1 1 BYRADIUS 999 km|GEORADIUS zset 1 1 999 km STORE #
  GEORADIUSBYMEMBER zset ${members[0]} 999 km STORE #`
  .trim()
  .split(/\||\n +/);
const repeated = (request: string): string[][] =>
  times(12, (at) => words(request).map((word) => (word === '#' ? `new${at}` : word)));

test('every command that stores a result at a destination has a request here', () => {
  const named = new Set(AMPLIFIERS.map((request) => words(request)[0].toLowerCase()));
  const storing = COMMANDS.filter(
    ({ flags, keys = [], destinationOf, counted }) =>
      flags.includes('denyoom') &&
      (destinationOf !== undefined ||
        counted !== undefined ||
        keys.some(({ access }) => access.startsWith('RO'))),
  );
  // The result of `PFMERGE` has at most 12 KB.
  expect(storing.map(({ name }) => name).filter((name) => !named.has(name))).toEqual(['pfmerge']);
});

test('a transaction whose results cannot fit is refused whole', async () => {
  await using full = await startFull('noeviction', [
    ...SOURCES,
    words('SETRANGE value1 300000 x'),
    ...['SELECT 2', 'SETRANGE other 300000 x', 'SELECT 0'].map(words),
  ]);
  const transactions = [
    ...AMPLIFIERS.map(repeated),
    [words('SETRANGE made 300000 x'), ...repeated('COPY made #')],
    ...['SUNIONSTORE # ? set', 'BITOP OR # ? string'].map((request) =>
      repeated(request.replace('?', times(5000, String).join(' '))),
    ),
    [words('ZUNIONSTORE made 1 zset'), ...repeated('ZUNIONSTORE # 1 made')],
    [words('RENAME zset moved'), ...repeated('ZRANGESTORE # moved 0 -1')],
    [words('RENAME list moved'), ...repeated('COPY moved #')],
    [words('LMOVE list short LEFT LEFT'), ...repeated('COPY list #')],
    [words('MOVE list 3'), words('SELECT 3'), ...repeated('COPY list #'), words('SELECT 0')],
    [words('SELECT 2'), ...repeated('COPY other #'), words('SELECT 0')],
    repeated('RENAME string #').flatMap((rename) => [rename, words('SETRANGE string 300000 x')]),
  ];
  for (const requests of transactions) {
    const reply = await full.exec([words('SET first 1'), ...requests]);
    expect.soft(reply, requests[0].join(' ')).toMatch(/^-EXECABORT .*OOM/);
    expect(await full.ask('EXISTS', 'first')).toBe(':0\r\n');
  }
});

test('a transaction with small results of large keys is not refused', async () => {
  await using full = await startFull('noeviction');
  const small = `ZRANGESTORE # zset 0 9|SORT list LIMIT 0 10 STORE #|SORT list BY nosort LIMIT 0 1
    GEOSEARCHSTORE # zset FROMLONLAT 1 1 BYRADIUS 999 km COUNT 10|GEORADIUS zset 1 1 1 m STORE #
    SETBIT bits 2400000 1|BITFIELD bits SET u8 2400000 1|SETRANGE string 300000 y`;
  for (const request of small.split(/\||\n +/)) {
    expect.soft(await full.exec(repeated(request)), request).not.toContain('OOM');
    await full.ask('DEL', 'bits', ...times(12, (at) => `new${at}`));
  }
});

test('the estimate does not multiply small data', async () => {
  await using full = await startFull('noeviction', [
    ...['SADD a 1', 'SADD b 2', 'SETRANGE value0 300000 x'].map(words),
    ['ZADD', 'top', ...members.slice(0, 50).flatMap((member) => ['1', member])],
    ['RPUSH', 'ids', ...times(1000, String)],
  ]);
  for (const requests of [
    times(40, (at) => words(`SUNIONSTORE ${'ab'[at % 2]} a b`)),
    times(200, (at) => words(`ZRANGESTORE new${at} top 0 0`)),
    [words('SORT ids GET value* STORE sorted')],
    [words('RENAME top moved'), ...times(200, (at) => words(`ZRANGESTORE page${at} moved 0 0`))],
  ]) {
    expect.soft(await full.exec(requests), requests[0].join(' ')).not.toContain('OOM');
  }
});

/** The first member of each key is much larger than the others. */
const LARGE = '!'.repeat(100_000);
const SKEWED: Request[] = [
  ['GEOADD', 'zset', '0', '0', LARGE, ...times(1500, (at) => ['1', '1', `${at}`]).flat()],
  ['RPUSH', 'list', LARGE, ...times(1500, String)],
  ['SADD', 'integers', ...times(500, String)],
  ['SADD', 'set', ...members],
  ['SADD', 'same', ...members],
  ['SADD', 'others', members[0], ...members.map((member) => `${member}!`)],
  ['RPUSH', 'ids', ...times(100, String)],
  ['SADD', 'large', LARGE],
  ['SET', 'value7', LARGE],
  words('ZADD small 1 a'),
  words('PFADD sparse a b c'),
  ['PFADD', 'dense', ...times(5000, String)],
  words('SETRANGE string 100000 x'),
];

test.each([
  ['ZRANGESTORE # zset 0 0', 'refused'],
  ['ZRANGESTORE # zset 1 1', 'applied'],
  ['ZADD zset 9 #|ZRANGESTORE #: zset -inf +inf BYSCORE REV LIMIT 0 1', 'applied'],
  ['SORT list ALPHA LIMIT 0 1 STORE #', 'refused'],
  ['SORT list ALPHA LIMIT 1 1 STORE #', 'applied'],
  ['SORT ids GET value* STORE #', 'refused'],
  ['SORT integers BY value* STORE new', 'applied'],
  ['GEOSEARCHSTORE # zset FROMLONLAT 0 0 BYRADIUS 1 km', 'refused'],
  ['GEORADIUS zset 1 1 999 km COUNT 1 STORE #', 'applied'],
  ['ZUNIONSTORE # 1 integers|ZINTERSTORE #: 1 integers|ZDIFFSTORE #:: 1 integers', 'refused'],
  ['SUNIONSTORE made integers|ZUNIONSTORE # 1 made|ZUNIONSTORE #: 1 made', 'refused'],
  ['SINTERSTORE # set others|ZINTERSTORE #: 2 set others|SDIFFSTORE #:: set set', 'applied'],
  ['ZUNIONSTORE made 1 zset|ZRANGESTORE # made 0 -2', 'refused'],
  ['LMOVE ids done LEFT LEFT|SORT ids GET value* STORE #', 'refused'],
  ['SORT integers STORE ids|SORT ids GET value* STORE #', 'refused'],
  ['LREM list 1 LARGE|SORT list STORE #|SORT list STORE #:', 'refused'],
  ['SADD set LARGE|SINTERSTORE # set large', 'refused'],
  ['SADD seen #|SDIFFSTORE #: set same seen', 'applied'],
  ['SADD same #|SDIFFSTORE #: set same', 'applied'],
  ['SADD same #|SPOP same 1000|SDIFFSTORE #: set same', 'refused'],
  ['SINTERSTORE same small|SDIFFSTORE #: set same', 'refused'],
  ['SADD same #|PEXPIREAT same 1|SDIFFSTORE #: set same', 'refused'],
  ['ZMPOP 1 zset MAX|ZRANGESTORE # zset -2 -1 BYSCORE', 'applied'],
  ['RENAME zset live|ZRANGESTORE # live -2 -1 BYSCORE|RENAME live zset', 'applied'],
  ['ZADD new 1 #|ZUNIONSTORE zset 2 zset new|DEL new', 'applied'],
  ['ZUNIONSTORE small 2 small zset|ZRANGESTORE # small 0 +inf BYSCORE', 'refused'],
  ['LREM list 1 LARGE|SORT list LIMIT 0 9 GET value* STORE #', 'refused'],
  ['GEOADD zset 9 9 #|GEOSEARCHSTORE #: zset FROMMEMBER # BYRADIUS 1 m', 'applied'],
  ['COPY integers made|ZUNIONSTORE # 1 made|ZUNIONSTORE #: 1 made', 'refused'],
  ['PFMERGE # sparse', 'applied'],
  ['PFMERGE all dense', 'applied'],
  ['PFMERGE # dense', 'refused'],
  ['BITOP NOT made string|RENAME made string', 'applied'],
])('100 times %s is %s whole', async (pattern, outcome) => {
  await using full = await startFull('noeviction', SKEWED);
  const requests = times(100, (at) =>
    pattern
      .replaceAll('#', `new${at}`)
      .replace('LARGE', at === 0 ? LARGE : 'x')
      .split('|')
      .map(words),
  );
  const sizeBefore = await full.ask('DBSIZE');
  const reply = await full.exec([words('SET first 1'), ...requests.flat()]);
  if (outcome === 'applied') return expect(reply).not.toContain('OOM');
  expect(reply).toMatch(/^-EXECABORT .*OOM/);
  expect(await full.ask('DBSIZE')).toBe(sizeBefore);
});

test.each([
  ['ZUNIONSTORE # 1 set|ZREMRANGEBYRANK # 0 -11', 'applied'],
  ['SORT set ALPHA STORE #|LTRIM # 0 9', 'applied'],
  ['ZUNIONSTORE # 1 set|ZREMRANGEBYRANK # 0 -1001', 'refused'],
  ['ZUNIONSTORE # 1 zset|ZREMRANGEBYRANK # 1 -1', 'refused'],
  ['ZUNIONSTORE # 1 set|LTRIM # 0 9', 'refused'],
  ['SUNIONSTORE # set|ZREMRANGEBYRANK # 0 -11', 'refused'],
])('with eviction, 100 times %s is %s whole', async (pattern, outcome) => {
  await using full = await startFull('lru', []);
  for (const request of SKEWED) await full.ask(...request);
  const requests = times(100, (at) => pattern.replaceAll('#', `new${at}`).split('|').map(words));
  const reply = await full.exec(requests.flat());
  expect(reply).toMatch(outcome === 'applied' ? /^\*200\r\n[^-]+$/ : /^-EXECABORT .*OOM/);
});

/** Each takes the large element from the key `<` to the key `>`. `@` is another database. */
const ANY_TYPE = `RENAME < >|RENAMENX < >|COPY < >|SET > 1;RENAME < >|SET > 1;COPY < > REPLACE
  COPY < > DB @;SELECT @|MOVE < @;SELECT @;RENAME < >|COPY < > DB @;SWAPDB @ 15;SELECT 15
  SET # 1;COPY < >;DEL #;RENAME # >|RPUSH # 1;COPY < >;LPOP #;COPY # > REPLACE
  SELECT -1;RENAME < >|SELECT none;RENAME < >|SWAPDB 1 none;RENAME < >`;
const TRANSFERS = {
  zset: `ZUNIONSTORE > 1 <|ZINTERSTORE > 1 <|ZDIFFSTORE > 2 < none|ZRANGESTORE > < 0 0
    GEOSEARCHSTORE > < FROMLONLAT 0 0 BYRADIUS 1 km|GEOADD > 0 0 LARGE
    COPY < >;ZADD > 1e18 LARGE;GEOADD > 0 0 LARGE|GEOADD far 0 0 LARGE;RENAME far >;COPY > far`,
  list: `LMOVE < > LEFT LEFT|BLMOVE < > LEFT LEFT 1|LMOVE < < LEFT RIGHT;RPOPLPUSH < >
    SORT < ALPHA LIMIT 0 1 STORE >|RPUSH > 1 2;LSET > 0 LARGE|RPUSH > 1;LINSERT > BEFORE 1 LARGE`,
  large: 'SUNIONSTORE > <|SINTERSTORE > < <|SDIFFSTORE > < none|SMOVE < > LARGE|SADD > 1 LARGE',
};
/** Each stores the large element of the key `<`. */
const STORES = {
  zset: `ZRANGESTORE # < 0 0|ZRANGESTORE # < -inf 3.4e15 BYSCORE|ZUNIONSTORE # 1 <
    ZRANGESTORE # < 0 +inf BYSCORE LIMIT 0 1|GEORADIUS < 0 0 1 km COUNT 1 STORE #`,
  list: 'SORT < BY nosort STORE #',
  large: 'SUNIONSTORE # <|SDIFFSTORE # < none|ZINTERSTORE # 1 <',
};
const optionsIn = (...tables: string[]): string[] => tables.flatMap((it) => it.split(/\||\n +/));

test.each(['zset', 'list', 'large'] as const)(
  'a large element of %s is counted wherever the transaction takes it',
  async (key) => {
    await using full = await startFull('noeviction', [
      ...SKEWED,
      ['GEOADD', 'far', '9', '9', LARGE, ...members.flatMap((member) => ['1', '1', member])],
    ]);
    const transfers = optionsIn(ANY_TYPE, TRANSFERS[key]);
    const stores = optionsIn(STORES[key], 'COPY < #|SORT < ALPHA LIMIT 0 1 STORE #');
    const pairs = transfers.flatMap((one) => transfers.map((next) => [one, next]));
    const chains = [
      ...transfers.map((one) => [one]),
      ...pairs.filter((_, at) => IS_CAMPAIGN || at % 7 === 0),
    ];
    // Those that name a third key or database work only once.
    const isValid = ([one, next = '']: string[]) =>
      !(one.includes('@') && /far|15/.test(next)) && !(one === next && next.includes('far'));
    for (const [at, chain] of chains.filter(isValid).entries()) {
      const names = [key, 'one', 'two'];
      const filled = (text: string, step: number) =>
        text
          .replaceAll('<', names[step])
          .replaceAll('>', names[step + 1])
          .replaceAll('@', `${step + 1}`);
      const earlier = chain.map(filled).join(';');
      for (const store of chain.length === 1 ? stores : [stores[at % stores.length]]) {
        const requests = earlier.replaceAll('LARGE', LARGE).split(';').map(words);
        const reply = await full.exec([...requests, ...repeated(filled(store, chain.length))]);
        expect(reply, `${earlier};${store}`).toMatch(/^-EXECABORT .*OOM/);
      }
    }
  },
);

test.each([
  ['', 'LMOVE list p# LEFT RIGHT|SORT p# ALPHA LIMIT 0 10 STORE n#|COPY p# c#'],
  ['', 'LMOVE list list LEFT RIGHT|SORT list BY nosort LIMIT 0 3 STORE n#'],
  ['ZUNIONSTORE zset 1 zset WEIGHTS 0.5', 'ZRANGESTORE n# zset # # BYSCORE'],
  ['ZADD small 1 b|ZDIFFSTORE zset 2 zset small', 'ZRANGESTORE n# zset #0 #2'],
  ['RENAME zset old|ZUNIONSTORE made 1 old', 'ZRANGESTORE n# made #0 #2'],
  ['ZUNIONSTORE made 1 zset|RENAME made zset', 'ZRANGESTORE n# zset #0 #2'],
])('after "%s", 80 times %s is applied', async (first, pattern) => {
  await using full = await startFull('noeviction');
  const requests = [first, ...times(80, (at) => pattern.replaceAll('#', `${at + 1}`))].join('|');
  expect(await full.exec(requests.split('|').filter(Boolean).map(words))).not.toMatch(/OOM|ERR/);
});

test.each(['ZUNIONSTORE # 1 t', 'ZINTERSTORE # 1 t', 'ZDIFFSTORE # 1 t', 'ZRANGESTORE # t 0 -1'])(
  '%s of a union of small sorted sets is counted in the large encoding',
  async (store) => {
    const keys = times(50, (at) => `p${at}`);
    const pairs = (part: number) => times(100, (at) => ['1', `${100 * part + at}`]).flat();
    await using full = await startFull(
      'noeviction',
      keys.map((key, part) => ['ZADD', key, ...pairs(part)]),
    );
    const union = ['ZUNIONSTORE', 't', '50', ...keys];
    for (let count = 1; ; count++) {
      const names = times(count, (at) => `new${at}`);
      const reply = await full.exec([union, ...names.map((it) => words(store.replace('#', it)))]);
      if (reply.startsWith('-EXECABORT')) break;
      expect(reply).not.toContain('OOM');
      await full.ask('DEL', 't', ...names);
    }
  },
);

test('a search from a member that the transaction adds is counted', async () => {
  await using full = await startFull('noeviction');
  const search = 'GEOSEARCHSTORE # zset FROMMEMBER me BYRADIUS 999 km COUNT 1500';
  expect(await full.exec([words('GEOADD zset 1 1 me'), ...repeated(search)])).toMatch(
    /^-EXECABORT/,
  );
});

test('a renamed source is measured although its name is in an earlier buffer of the queue', async () => {
  await using full = await startFull('noeviction');
  const padding = times(50, () => ['EXISTS', 'p'.repeat(60_000)]);
  const exec = async (store: string) =>
    full.exec([words('RENAME zset moved'), ...padding, ...repeated(store)]);
  for (const store of ['ZRANGESTORE # moved 0 -1', 'ZUNIONSTORE # 1 moved'])
    expect(await exec(store)).toMatch(/^-EXECABORT .*OOM/);
  expect(await exec('ZRANGESTORE # moved 0 0')).not.toMatch(/OOM|ERR/);
});

test('a result just below the limit of refusal is stored', async () => {
  // The free memory and half of the headroom hold about 30,000, and a source that fits is never refused.
  const length = 45_000;
  await using full = await startFull('noeviction', [
    ['ZADD', 'zset', ...times(length, (at) => ['1', `${at}`.padStart(12)]).flat()],
  ]);
  let [fitting, refused] = [0, length];
  while (refused - fitting > 1) {
    const count = (fitting + refused) >>> 1;
    const reply = await full.exec([words('SET first 1'), words(`ZRANGESTORE new zset 0 ${count}`)]);
    if (reply.startsWith('-EXECABORT')) refused = count;
    else expect(reply).toBe(`*2\r\n+OK\r\n:${(fitting = count) + 1}\r\n`);
    await full.ask('DEL', 'new');
  }
  expect(refused).toBeLessThan(length);
});

const fields = (count: number): string => `FIELDS ${count} ${times(count, String).join(' ')}`;
const added = (command: string, count: number, item: (at: number) => string): string[] => [
  `${command} k ${times(count, item).join(' ')}`,
];
const entries = (count: number, ...then: string[]): string[] => [
  ...times(count, (at) => `XADD k ${at + 1} f v`),
  'XGROUP CREATE k g 0',
  ...then,
];
/** Small collections whose union has the large encoding. */
const parts = (command: string, count: number, item: (at: number) => string): string[] =>
  times(
    20,
    (part) => `${command} p${part} ${times(count, (at) => item(part * count + at)).join(' ')}`,
  );
const PARTS = times(20, (part) => `p${part}`).join(' ');
const LONG = `ZADD long 1 ${'m'.repeat(65)}`;
const READ = 'XREADGROUP GROUP g c STREAMS k >';
const SOURCE = `SADD source ${times(4000, String).join(' ')}`;
const CONSUMER = 'c'.repeat(40);

/** Each adds much more than its arguments to the key `k`, as the first requests leave it. */
const HIDDEN_GROWTH: Array<[string, string[]]> = [
  ['PFADD k a b c d e f g h i j k l m n o p q r s t', added('PFADD', 1645, String)],
  ['ZADD k 1 new', added('ZADD', 128, (at) => `1 ${at}`)],
  [`ZINCRBY k 1 ${'m'.repeat(65)}`, added('ZADD', 100, (at) => `1 ${at}`)],
  ['GEOADD k 1 1 new', added('ZADD', 128, (at) => `1 ${at}`)],
  ['SADD k 999', added('SADD', 512, String)],
  ['SADD k a', added('SADD', 500, String)],
  ['SMOVE source k #', [...added('SADD', 512, (at) => `-${at + 1}`), SOURCE]],
  ['RENAME k n#|ZADD n# 1 new', added('ZADD', 128, (at) => `1 ${at}`)],
  ['COPY k n#|ZADD n# 1 new', added('ZADD', 128, (at) => `1 ${at}`)],
  ['ZUNIONSTORE n# 1 k |ZADD n# 1 new', added('ZADD', 128, (at) => `1 ${at}`)],
  ['ZADD k 1 new|COPY k n#|COPY k m#|COPY k o#', added('ZADD', 128, (at) => `1 ${at}`)],
  ['ZADD k 1 new|RENAME k n#|COPY n# m#|COPY n# o#', added('ZADD', 128, (at) => `1 ${at}`)],
  ['ZADD k 1 new|ZDIFFSTORE n# 1 k |ZINTERSTORE m# 1 k ', added('ZADD', 128, (at) => `1 ${at}`)],
  [`ZUNIONSTORE n# 20 ${PARTS}`, parts('ZADD', 100, (at) => `1 ${at}`)],
  [`ZUNIONSTORE n# 21 ${PARTS} long`, [...parts('ZADD', 6, (at) => `1 ${at}`), LONG]],
  ['ZUNIONSTORE n# 1 k WEIGHTS 0.37', added('ZADD', 100, (at) => `${at} ${at}`)],
  ['ZINTERSTORE k# 1 k WEIGHTS 0.37', added('ZADD', 2000, (at) => `${at} ${at}`)],
  ['ZUNIONSTORE k# 1 k WEIGHTS 0.37', added('ZADD', 2000, (at) => `${at} ${at}`)],
  [`SUNIONSTORE n# ${PARTS}`, parts('SADD', 500, String)],
  [`SUNIONSTORE n# ${PARTS}`, parts('SADD', 100, (at) => `m${at}`)],
  [`${READ}|COPY k n#|COPY k m#`, entries(300)],
  [`COPY k n#|${READ.replace(' k ', ' n# ')}`, entries(300)],
  [`${READ}|XAUTOCLAIM k g ${CONSUMER} 0 0 COUNT 9999 JUSTID`, entries(600)],
  [
    'ZADD k 1 other',
    ['CONFIG SET zset-max-listpack-entries 1000', ...added('ZADD', 1000, (at) => `1 ${at}`)],
  ],
  ['HSET k new 1', added('HSET', 512, (at) => `${at} 1`)],
  ['RPUSH k 1195', times(1195, (at) => `RPUSH k ${at}`)],
  [`HEXPIRE k 999 ${fields(5000)}`, added('HSET', 5000, (at) => `${at} 1`)],
  [`HGETEX k EX 999 ${fields(100)}`, added('HSET', 100, (at) => `${at} 1`)],
  [READ, entries(100)],
  [READ, entries(1500)],
  [`XGROUP SETID k g 0|${READ}`, entries(600, 'XGROUP SETID k g $')],
  [`XAUTOCLAIM k g ${CONSUMER} 0 0 COUNT 600 JUSTID`, entries(600, READ)],
  [`XCLAIM k g ${CONSUMER} 0 ${times(100, (at) => at + 1).join(' ')} FORCE`, entries(100)],
];

test.each([
  ...HIDDEN_GROWTH.map(([pattern, setUp]) => [pattern.slice(0, 24), pattern, setUp, 1] as const),
  ['beside replicas, ZADD', ...HIDDEN_GROWTH[1], 1 / 6] as const,
])(
  '%s on ever more keys is applied whole, and then refused whole',
  async (_title, pattern, setUp, ownShare) => {
    const memoryBytes = MEMORY_BYTES / ownShare;
    await using running = await startCacheNode({ memoryBytes, policy: 'noeviction' });
    running.node.engine.ownShare = ownShare;
    await using client = await WireClient.to(running.port);
    const on = (request: string, at: number) =>
      words(request.replace(' k ', ` k${at} `).replaceAll('#', `${at}`).trim());
    const outcomes = new Set<string>();
    // A transaction without a `denyoom` command is admitted by other rules.
    const isExempt = /^(X|HEXPIRE|HGETEX|SMOVE)/.test(pattern);
    for (const first of isExempt ? ['DEL lock', 'SET lock 2'] : ['DEL lock']) {
      for (let count = 4, isRefused = false; !isRefused; count = Math.ceil(count * 1.6)) {
        await client.exchange(['FLUSHALL', 'SET lock 1', ...setUp].map(words));
        await client.exchange(times(count, (at) => ['COPY', 'k', `k${at}`]));
        const free = MEMORY_BYTES - running.node.engine.usedBytes * ownShare;
        await client.exchange(times(free / 1e5, (at) => words(`SETRANGE f${at} 99000 x`)));
        await client.ask('DEL', 'f0', 'f1');
        const requests = times(count, (at) => pattern.split('|').map((it) => on(it, at))).flat();
        const replies = await client.exchange([['MULTI'], words(first), ...requests, ['EXEC']]);
        const reply = String(replies.at(-1));
        isRefused = reply.includes('OOM');
        outcomes.add(isRefused ? 'refused' : 'applied');
        if (isRefused) expect(String(await client.ask('GET', 'lock'))).toBe('$1\r\n1\r\n');
        else expect(reply).not.toMatch(/^-/m);
      }
    }
    expect([...outcomes]).toEqual(['applied', 'refused']);
  },
);

test('a transaction that adds little to many streams, hashes and sketches is not refused', async () => {
  const setUp = [
    ...entries(1200, READ),
    ...['PFADD p a', 'HSET h f v', 'ZADD z 1 a', 'XGROUP CREATE k late 0'],
    `ZADD top ${times(128, (at) => `1 ${at}`).join(' ')}`,
    ...times(300, (at) => ['p', 'h', 'z', 'top'].map((key) => `COPY ${key} ${key}${at}`)).flat(),
    ...['XADD idle 1 f v', 'XGROUP CREATE idle g 0'],
  ];
  await using full = await startFull('noeviction', setUp.map(words));
  for (const pattern of [
    'XREADGROUP GROUP g c COUNT 1000 STREAMS k >',
    'XREADGROUP GROUP g c NOACK STREAMS idle >',
    'XREADGROUP GROUP g c COUNT 1 STREAMS k 0',
    `PFADD p# ${times(50, String).join(' ')}|PFADD p# ${times(50, (at) => `-${at}`).join(' ')}`,
    'HEXPIRE h# 99 FIELDS 1 f',
    'ZADD z# 2 b',
    'ZINCRBY top# 1 7',
    'XGROUP CREATE new# g $ MKSTREAM|XREADGROUP GROUP g c STREAMS new# >',
    'XGROUP CREATECONSUMER k g c#|XREADGROUP GROUP g c# STREAMS k >',
    'XGROUP CREATE k g# $|XREADGROUP GROUP g# c STREAMS k >',
    'XADD k * f v|XREADGROUP GROUP g c STREAMS k >',
    'XREADGROUP GROUP late c STREAMS k >',
  ]) {
    await full.ask('DEL', ...times(60, (at) => `f${at}`));
    const requests = times(300, (at) => pattern.replaceAll('#', `${at}`).split('|')).flat();
    expect.soft(await full.exec(requests.map(words)), pattern).not.toMatch(/^-/m);
  }
});

test('a transaction delivers a whole backlog if that fits, and otherwise a batch', async () => {
  await using full = await startFull('noeviction', [
    ...entries(30_000, 'XGROUP CREATE k late 27000').map(words),
  ]);
  const pendingAfter = async (group: string) => {
    expect(await full.exec([words(READ.replace(' g ', ` ${group} `))])).not.toMatch(/^-/m);
    return (await full.ask('XPENDING', 'k', group)).split('\r\n')[1];
  };
  expect([await pendingAfter('late'), await pendingAfter('g')]).toEqual([':3000', ':1000']);
});

test('a key that is deleted after a command on it was queued counts as new', async () => {
  const keys = times(12, (at) => `bits${at}`);
  const grow = keys.map((key) => ['SETBIT', key, '2400000', '1']);
  await using full = await startFull('noeviction', grow);
  await using other = await WireClient.to(full.port);
  await other.exchange([['MULTI'], ...grow]);
  await full.ask('DEL', ...keys);
  for (let at = 0; (await full.ask('SET', `more${at}`, FILLER)) === '+OK\r\n';) at++;
  await full.ask('DEL', 'more0', 'more1');
  expect(String(await other.ask('EXEC'))).toMatch(/^-EXECABORT .*OOM/);
});

const WRITE_MUCH = "for i = 1, 200 do redis.call('SET', 'new' .. i, ARGV[1], 'EX', 999) end";

test.each(['lru', 'volatile-lru'] as const)('%s evicts no watched key in EXEC', async (policy) => {
  for (const count of [20, 2000]) {
    const keys = times(count, (at) => `watched${at}`);
    await using full = await startFull(policy, []);
    await full.exec(keys.map((key) => ['SET', key, '1', 'EX', '99']));
    await full.ask('WATCH', ...keys);
    const overwrite = ['EVAL', WRITE_MUCH.replace('200', '1600'), '0', FILLER];
    expect(await full.exec([overwrite, ['EXISTS', ...keys]])).toContain(`:${count}\r\n`);
  }
});

test.each([
  "redis.call('KEYS', 'f1*')",
  "redis.call('SCAN', 0, 'COUNT', 100)[2]",
  "{} for i = 1, 100 do keys[i] = redis.call('RANDOMKEY') end",
])('a script keeps the keys that it has listed with %s', async (listing) => {
  await using full = await startFull('lru', []);
  const script = `local keys = ${listing} ${WRITE_MUCH} return redis.call('EXISTS', unpack(keys)) - #keys`;
  expect(await full.ask('EVAL', script, '0', FILLER)).toBe(':0\r\n');
});

test('a script that has listed all keys can still evict', async () => {
  await using full = await startFull('lru', []);
  expect(await full.ask('EVAL', `redis.call('KEYS', '*') ${WRITE_MUCH}`, '0', FILLER)).toBe(
    '$-1\r\n',
  );
});

test('a script whose keys fill the memory does not search for a victim at each write', async () => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
  await using client = await WireClient.to(running.port);
  const { index } = running.node.defaultDomain;
  const scan = index.scan.bind(index);
  let buckets = 0;
  index.scan = (...given) => {
    buckets++;
    return scan(...given);
  };
  const write = "for i = 1, 1e6 do redis.call('SET', 'new' .. i, 'v') end";
  expect(String(await client.ask('EVAL', write, '0'))).toMatch(/^-OOM/);
  expect(buckets).toBeLessThan(10 * running.node.defaultDomain.items);
});

test('a script evicts a few large keys among the many that it has read', async () => {
  await using running = await startCacheNode({
    memoryBytes: 2 * MEMORY_BYTES,
    policy: 'lru',
  });
  await using client = await WireClient.to(running.port);
  const each = (count: number, call: string) => `for i = 1, ${count} do redis.call(${call}) end`;
  const run = async (...lines: string[]) => String(await client.ask('EVAL', lines.join(' '), '0'));
  await run(each(80_000, "'SET', i, 1"), each(16, "'SET', 'large' .. i, string.rep('x', 5e5)"));
  const write = each(7000, "'SET', i, string.rep('x', 1000)");
  expect(await run(each(80_000, "'EXISTS', i"), "redis.call('SELECT', 1)", write)).toBe('$-1\r\n');
});

test('most of the headroom is used: requests that only remove run, and others stay whole', async () => {
  await using full = await startFull('noeviction', [
    words('SET lock me'),
    words('RPUSH queue a b c'),
  ]);
  const take = "local job = redis.call('LPOP', 'queue') redis.call('SET', 'active', job)";
  const takeWith = ['EVAL', take.replace("'SET'", 'ARGV[1]'), '0', 'SET'];
  const write = (round: number) =>
    `redis.call('DEL', 'none') ${WRITE_MUCH.replace('200', '30').replace('new', `new${round}:`)}`;
  let round = 0;
  while (round < 99 && (await full.ask('EVAL', write(round), '0', FILLER)) === '$-1\r\n') round++;
  expect(await full.ask('EVAL', take, '0')).toMatch(/^-OOM/);
  expect(await full.ask(...takeWith)).toMatch(/^-OOM/);
  const unlock = "if redis.call('GET', 'lock') == 'me' then return redis.call('DEL', 'lock') end";
  expect(await full.ask('EVAL', unlock, '0')).toBe(':1\r\n');
  expect(await full.exec(['LPOP queue', 'EXPIRE queue 99'].map(words))).toBe(
    '*2\r\n$1\r\na\r\n:1\r\n',
  );
});
