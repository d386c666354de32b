/** A large value that is replaced or extended needs only the memory that this adds. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';

const KIB = 1024;
/** A third such value fits neither the memory nor the headroom. */
const LENGTH = 2600 * KIB;
const MEMORY_BYTES = 8 * KIB * KIB;
const SOURCE = 'abc'.repeat(LENGTH / 2).slice(0, LENGTH);
const TAIL = 'z'.repeat(200 * KIB);

const stringOf = (length: number): Request => ['SET', 'b', 'b'.repeat(length), 'EX', '1000'];
const OLD_VALUES: Record<string, Request> = {
  'a shorter string': stringOf(LENGTH - 100 * KIB),
  'a longer string': stringOf(LENGTH + 100 * KIB),
  'a list': ['RPUSH', 'b', ...Array.from({ length: 2400 }, () => 'e'.repeat(KIB))],
};
const MODES: Record<string, (request: Request) => Request[]> = {
  alone: (request) => [request],
  'in a transaction': (request) => [['MULTI'], ['SET', 'first', '1'], request, ['EXEC']],
  'in a script': (request) => [
    ['EVAL', "redis.call('SET', 'first', 1) return redis.call(unpack(ARGV))", '0', ...request],
  ],
};

interface Write {
  readonly request: Request;
  /** The value of `b` afterwards. Undefined: it needs a string, and extends it by `TAIL`. */
  readonly value?: string;
}

const WRITES: Write[] = [
  { request: ['SET', 'b', SOURCE], value: SOURCE },
  { request: ['MSET', 'first', '1', 'b', SOURCE], value: SOURCE },
  { request: ['BITOP', 'OR', 'b', 'a'], value: SOURCE },
  { request: ['COPY', 'a', 'b', 'REPLACE'], value: SOURCE },
  { request: ['APPEND', 'b', TAIL] },
];

const cases = (['lru', 'volatile-lru', 'noeviction'] as const).flatMap((policy) =>
  Object.keys(MODES).map((mode) => [mode, policy] as const),
);

test.each(cases)('%s under %s, none is refused or evicts a key', async (mode, policy) => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy });
  await using client = await WireClient.to(running.port);
  const text = async (...request: Request) => String(await client.ask(...request));
  await client.ask('SET', 'a', SOURCE, 'EX', '1000');
  await client.ask('SET', 'other', 'bystander', 'EX', '1000');
  for (const [kind, old] of Object.entries(OLD_VALUES)) {
    for (const { request, value } of WRITES) {
      if (value === undefined && old[0] !== 'SET') continue;
      // Before it begins, a transaction or script that cannot evict needs room for its arguments.
      if (policy === 'noeviction' && mode !== 'alone' && request.includes(SOURCE)) continue;
      const name = `${String(request[0])} onto ${kind}`;
      await client.exchange([['DEL', 'b'], old]);
      const reply = String((await client.exchange(MODES[mode](request))).at(-1));
      expect(reply, name).not.toMatch(/^-/m);
      const expected = value ?? `${String(old[2])}${TAIL}`;
      const isEqual = (await text('GET', 'b')) === `$${expected.length}\r\n${expected}\r\n`;
      expect(isEqual, name).toBe(true);
      if (value === undefined) expect(await text('TTL', 'b'), name).toMatch(/^:\d{3,}/);
      expect(await text('EXISTS', 'a', 'other'), name).toBe(':2\r\n');
    }
  }
});

test.each(['lru', 'noeviction'] as const)(
  'under %s, a refused one keeps the old value',
  async (policy) => {
    await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy });
    await using client = await WireClient.to(running.port);
    await client.ask(...stringOf(LENGTH));
    const requests = [
      ['SET', 'b', SOURCE.repeat(4)],
      ['APPEND', 'b', SOURCE.repeat(3)],
    ];
    for (const request of requests) {
      expect(String(await client.ask(...request))).toMatch(/^-OOM/);
      expect(String(await client.ask('STRLEN', 'b'))).toBe(`:${LENGTH}\r\n`);
    }
  },
);

test.each<Request>([
  ['APPEND', 'large', TAIL],
  ['APPEND', 'small', 'x'.repeat(900)],
  ['SETRANGE', 'large', '400000', 'x'],
  ['SETBIT', 'small', '9000', '1'],
  ['BITFIELD', 'small', 'SET', 'u8', '9000', '1'],
  ['PFADD', 'counter', 'x'],
  ['RENAME', 'list', 'other'],
  ['COPY', 'list', 'other'],
  ['MOVE', 'list', '1'],
])('%s %s is applied or refused just after a quota was lowered', async (...request) => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'volatile-lru' });
  await using client = await WireClient.to(running.port);
  const { account } = running.node.defaultDomain;
  for (let evictable = 1; evictable <= 14; evictable++) {
    account.bytesMax = Infinity;
    await client.exchange([
      ['FLUSHALL'],
      ['SETRANGE', 'kept', '2000000', 'x'],
      ['SETRANGE', 'large', '300000', 'x'],
      ['SET', 'small', 'x'],
      ['RPUSH', 'list', 'x'],
      ...Array.from({ length: evictable }, (_, at) => ['SET', `${at}`, TAIL, 'EX', '1000']),
    ]);
    account.bytesMax = 2 * KIB * KIB;
    expect(String(await client.ask(...request))).toMatch(/^([:*]|\+OK|-OOM)/);
  }
});

test('a collection that a read keeps leaves no room for the string that replaces it', async () => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'noeviction' });
  await using client = await WireClient.to(running.port);
  const { engine, defaultDomain } = running.node;
  await client.exchange([['SET', 'a', SOURCE], OLD_VALUES['a list']]);
  const ref = engine.find(defaultDomain, Buffer.from('b'), 0, 1);
  const { snapshots } = engine.collections.store;
  const snapshot = snapshots.take([ref], defaultDomain);
  expect(String(await client.ask('SET', 'b', SOURCE))).toMatch(/^-OOM/);
  snapshots.end(snapshot);
  expect(String(await client.ask('SET', 'b', SOURCE))).toBe('+OK\r\n');
});

const HUGE = 'h'.repeat(4500 * KIB);

test.each(cases)('%s under %s, a huge element is moved without a copy', async (mode, policy) => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy });
  await using client = await WireClient.to(running.port);
  await client.exchange([
    ['SET', 'other', SOURCE.slice(0, 2000 * KIB), 'EX', '1000'],
    ['RPUSH', 'a', 'x', HUGE],
  ]);
  const moves: Array<[Request, string, string, string]> = [
    [['RPOPLPUSH', 'a', 'a'], 'a', '0', ':2'],
    [['LMOVE', 'a', 'a', 'LEFT', 'LEFT'], 'a', '0', ':2'],
    [['LMOVE', 'a', 'b', 'LEFT', 'RIGHT'], 'b', '0', ':1'],
    [['LMOVE', 'b', 'b', 'LEFT', 'RIGHT'], 'b', '0', ':1'],
    [['BLMOVE', 'b', 'a', 'RIGHT', 'RIGHT', '0'], 'a', '1', ':2'],
  ];
  for (const [request, key, index, length] of moves) {
    const name = request.join(' ');
    expect(String((await client.exchange(MODES[mode](request))).at(-1)).includes(HUGE), name).toBe(
      true,
    );
    expect(String(await client.ask('LINDEX', key, index)).includes(HUGE), name).toBe(true);
    expect(String(await client.ask('LLEN', key)).trim(), name).toBe(length);
  }
  expect(String(await client.ask('EXISTS', 'b', 'other'))).toBe(':1\r\n');
});

test('a result with a huge element that replaces its source evicts nothing', async () => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
  await using client = await WireClient.to(running.port);
  await client.exchange([
    ['SET', 'other', SOURCE],
    ['SADD', 'a', SOURCE],
  ]);
  expect(String(await client.ask('SUNIONSTORE', 'a', 'a'))).toBe(':1\r\n');
  expect(String(await client.ask('EXISTS', 'a', 'other'))).toBe(':2\r\n');
});

test('a string that is larger than the working memory grows without room for a copy', async () => {
  await using running = await startCacheNode({ memoryBytes: 32 * KIB * KIB, policy: 'noeviction' });
  await using client = await WireClient.to(running.port);
  await client.ask('SETRANGE', 'a', '22000000', 'x');
  expect(String(await client.ask('APPEND', 'a', TAIL))).toBe(`:${22_000_001 + TAIL.length}\r\n`);
  expect(String(await client.ask('GETRANGE', 'a', '21999999', '22000001'))).toBe('$3\r\n\0xz\r\n');
});
