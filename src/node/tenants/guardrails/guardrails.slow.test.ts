import { describe, expect, test } from 'vitest';
import type { GuardrailMode, GuardrailName } from '../../../model/index.ts';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';

type Settings = Partial<Record<GuardrailName, string>>;

function worldWith(settings: Settings, mode: GuardrailMode = 'enforce'): NodeWorld {
  const world = new NodeWorld();
  set(world, settings, mode);
  return world;
}

function set(world: NodeWorld, settings: Settings, mode: GuardrailMode): void {
  const rules = Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [name, { mode, value }]),
  );
  world.leader.push('guardrails', { records: [{ tenant: 'default', rules }] });
  world.run(2);
}

function reply(world: NodeWorld, ...words: string[]): string {
  world.received.length = 0;
  world.request(...words);
  // A script may take several turns to reply.
  for (let waits = 0; waits < 50 && world.received.length === 0; waits++) world.run(2);
  return world.received.join('');
}

function together(world: NodeWorld, requests: readonly string[][]): string {
  world.received.length = 0;
  world.send(...requests);
  return world.mainClient.take(50);
}

const LONG = 'x'.repeat(101);

describe('a request that violates a rule', () => {
  const CASES: ReadonlyArray<{
    readonly rule: Settings;
    readonly before?: readonly string[][];
    readonly request: readonly string[];
  }> = [
    { rule: { 'max-value-size': '100' }, request: ['SET', 'k', LONG] },
    { rule: { 'max-value-size': '100' }, request: ['MSET', 'k', 'v', '{k}2', LONG] },
    { rule: { 'max-value-size': '100' }, request: ['HSET', 'k', 'field', LONG] },
    { rule: { 'max-value-size': '100' }, request: ['SETRANGE', 'k', '100', 'x'] },
    ...[
      ['SETRANGE', 'k', '1', LONG],
      ['SETRANGE', LONG, '100', 'x'],
      ['SETBIT', LONG, '800', '1'],
      ['BITFIELD', LONG, 'SET', 'u8', '#100', '1'],
      ['PFADD', 'k', LONG, ...Array.from({ length: 50 }, (_, at) => `${at}`)],
    ].map((request) => ({ rule: { 'max-value-size': '100' }, request })),
    {
      rule: { 'max-value-size': '100' },
      before: [['SET', 'k', LONG.slice(1)]],
      request: ['APPEND', 'k', 'x'],
    },
    {
      rule: { 'max-value-size': '100' },
      request: ['EVAL', "return redis.call('SET', KEYS[1], string.rep('x', 101))", '1', 'k'],
    },
    { rule: { 'max-key-size': '100' }, request: ['SET', LONG, 'v'] },
    { rule: { 'denied-commands': 'keys,flushall' }, request: ['KEYS', '*'] },
    { rule: { 'denied-commands': 'object' }, request: ['OBJECT', 'FREQ', 'k'] },
    {
      rule: { 'denied-commands': 'spop' },
      request: ['EVAL', "return redis.call('SPOP', KEYS[1])", '1', 'k'],
    },
    {
      rule: { 'max-scan': '2' },
      before: [['MSET', '{k}1', 'a', '{k}2', 'b', '{k}3', 'c']],
      request: ['KEYS', '*'],
    },
    {
      rule: { 'max-scan': '2' },
      before: [['SADD', 'k', 'a', 'b', 'c']],
      request: ['SMEMBERS', 'k'],
    },
    {
      rule: { 'max-scan': '2' },
      before: [['RPUSH', 'k', 'a', 'b', 'c']],
      request: ['LRANGE', 'k', '0', '-1'],
    },
    {
      rule: { 'max-scan': '3' },
      before: [
        ['ZADD', '{k}1', '1', 'a', '2', 'b'],
        ['ZADD', '{k}2', '1', 'a', '2', 'b'],
      ],
      request: ['ZUNION', '2', '{k}1', '{k}2'],
    },
    {
      rule: { 'max-scan': '2' },
      before: [['MSET', '{k}1', 'a', '{k}2', 'b', '{k}3', 'c']],
      request: ['SCAN', '0', 'COUNT', '1000'],
    },
  ];

  test('is allowed if it reads only a small part of a large value', () => {
    const world = worldWith({ 'max-scan': '3' });
    reply(world, 'RPUSH', 'k', 'a', 'b', 'c', 'd', 'e', 'f', 'g', 'h');
    reply(world, 'ZADD', 'z', '1', 'a', '2', 'b', '3', 'c', '4', 'd', '5', 'e');
    for (const words of [
      ['LRANGE', 'k', '-3', '-1'],
      ['LRANGE', 'k', '7', '100'],
      ['ZRANGE', 'z', '(1', '2', 'BYSCORE'],
      ['SCAN', '0'],
      ['ZSCAN', 'z', '0', 'COUNT', '3'],
    ]) {
      expect(reply(world, ...words)).not.toContain('GUARD');
    }
  });

  test('releases the fill lease when its value is rejected', () => {
    const world = worldWith({ 'max-value-size': '100' });
    const token = reply(world, 'LEASE.GET', 'k', 'FOR', '10000').split('\r\n').at(-2) ?? '';
    expect(reply(world, 'LEASE.SET', 'k', token, LONG)).toContain('GUARD');
    expect(reply(world, 'LEASE.GET', 'k', 'FOR', '10000')).toContain('miss-won');
  });

  test.each(CASES)('is rejected, only counted, or ignored, by mode: $request', (one) => {
    const [name] = Object.keys(one.rule);
    for (const mode of [undefined, 'observe', 'enforce'] as const) {
      const world = new NodeWorld();
      for (const words of one.before ?? []) reply(world, ...words);
      if (mode !== undefined) set(world, one.rule, mode);
      const answer = reply(world, ...one.request);
      if (mode === 'enforce') expect(answer).toContain(`GUARD ${name}: `);
      else expect(answer).not.toContain('GUARD');
      world.run(6000);
      const reported =
        mode === undefined ? [] : [expect.objectContaining({ rule: name, mode, count: 1 })];
      expect(world.leader.guardrailHits).toEqual(reported);
    }
  });

  test('is reported with its client, command, key and size', () => {
    const world = worldWith({ 'max-value-size': '100' }, 'warn');
    reply(world, 'CLIENT', 'SETNAME', 'worker-7');
    expect(reply(world, 'SET', 'img:1', LONG)).toBe('+OK\r\n');
    world.run(6000);
    expect(world.leader.guardrailHits).toEqual([
      expect.objectContaining({
        tenant: 'default',
        namespace: 'default',
        mode: 'warn',
        example: expect.objectContaining({
          name: 'worker-7',
          command: 'set',
          key: 'img:*',
          found: '101 bytes',
        }),
      }),
    ]);
  });

  test('aborts its transaction', () => {
    const world = worldWith({ 'max-value-size': '100' });
    reply(world, 'MULTI');
    expect(reply(world, 'SET', 'k', LONG)).toContain('GUARD');
    expect(reply(world, 'EXEC')).toContain('EXECABORT');
  });

  test.each([{ 'max-pipeline': '3' }, { 'denied-commands': 'exec' }])(
    'leaves no transaction open: %o',
    (settings: Settings) => {
      const world = worldWith(settings);
      const sets = ['1', '2', '3'].map((value) => ['SET', 'k', value]);
      const answers = together(world, [['MULTI'], ...sets, ['EXEC']]).split('\r\n');
      expect(answers.at(-2)).toMatch(/^-EXECABORT/);
      expect(reply(world, 'GET', 'k')).toBe('$-1\r\n');
    },
  );

  test('leaves no gaps in a pipeline, however the network splits it', () => {
    const world = worldWith({ 'max-pipeline': '100' });
    const pushes = Array.from({ length: 1000 }, (_, at) => ['RPUSH', 'k', `${at}`.padEnd(200)]);
    together(world, pushes);
    world.run(500);
    expect(reply(world, 'LLEN', 'k')).toBe(':100\r\n');
    expect(reply(world, 'LINDEX', 'k', '-1')).toContain('99 ');
  });

  test('is rejected only if it is past the pipeline limit', () => {
    const world = worldWith({ 'max-pipeline': '3' });
    const pings = Array.from({ length: 5 }, () => ['PING']);
    const answers = together(world, pings).split('\r\n').slice(0, -1);
    expect(answers.map((line) => line.split(':')[0])).toEqual([
      ...['+PONG', '+PONG', '+PONG'],
      ...['-GUARD max-pipeline', '-GUARD max-pipeline'],
    ]);
    expect(reply(world, 'PING')).toBe('+PONG\r\n');
  });
});

describe('keys in a namespace with TTL rules', () => {
  const ttlOf = (world: NodeWorld, key: string): number =>
    Number(reply(world, 'PTTL', key).slice(1).trim());

  test('get a TTL within the maximum, however they are written', () => {
    const world = worldWith({ 'default-ttl': '10s', 'max-ttl': '60s' });
    for (const words of [
      ['SET', 'a', 'v'],
      ['INCR', 'b'],
      ['HSET', 'c', 'f', 'v'],
      ['EVAL', "return redis.call('RPUSH', KEYS[1], 'v')", '1', 'd'],
    ]) {
      expect(reply(world, ...words)).not.toContain('-');
    }
    for (const key of ['a', 'b', 'c', 'd']) expect(ttlOf(world, key)).toBeGreaterThan(9000);
    for (const key of ['a', 'b', 'c', 'd']) expect(ttlOf(world, key)).toBeLessThanOrEqual(10_000);
    reply(world, 'EXPIRE', 'b', '50');
    expect(reply(world, 'PERSIST', 'b')).toBe(':0\r\n');
    expect(ttlOf(world, 'b')).toBeGreaterThan(49_000);
    reply(world, 'SET', 'e', 'v', 'EX', '3600');
    expect(ttlOf(world, 'e')).toBeLessThanOrEqual(60_000);
    reply(world, 'EXPIRE', 'a', '30');
    expect(ttlOf(world, 'a')).toBeGreaterThan(29_000);
  });

  test('keep their TTL in observe mode', () => {
    const world = worldWith({ 'default-ttl': '10s', 'max-ttl': '60s' }, 'observe');
    reply(world, 'SET', 'a', 'v');
    reply(world, 'SET', 'b', 'v', 'EX', '3600');
    expect(ttlOf(world, 'a')).toBe(-1);
    expect(ttlOf(world, 'b')).toBeGreaterThan(3_599_000);
    world.run(6000);
    expect(world.leader.guardrailHits.map(({ rule, count }) => [rule, count])).toEqual([
      ['max-ttl', 2],
      ['default-ttl', 1],
    ]);
  });

  const seconds = (world: NodeWorld, keys: number): Map<number, number> => {
    const counts = new Map<number, number>();
    for (let key = 0; key < keys; key++) {
      const second = Math.floor(Number(reply(world, 'PEXPIRETIME', `k${key}`).slice(1)) / 1000);
      counts.set(second, (counts.get(second) ?? 0) + 1);
    }
    return counts;
  };
  const KEYS = 200;
  const writes = (...options: string[]) =>
    Array.from({ length: KEYS }, (_, key) => ['SET', `k${key}`, 'v', ...options]);

  test('expire at different times with jitter, even if written together', () => {
    const plain = new NodeWorld();
    together(plain, writes('EX', '100'));
    expect(seconds(plain, KEYS).size).toBeLessThanOrEqual(2);
    const world = worldWith({ 'ttl-jitter': '20%' });
    together(world, writes('EX', '100'));
    expect(seconds(world, KEYS).size).toBeGreaterThan(12);
  });

  test('get no further jitter from writes that keep the TTL', () => {
    const world = worldWith({ 'ttl-jitter': '50%' });
    reply(world, 'SET', 'k', '1', 'EX', '1000');
    const first = reply(world, 'PEXPIRETIME', 'k');
    for (let times = 0; times < 20; times++) reply(world, 'INCR', 'k');
    reply(world, 'SET', 'k', '2', 'KEEPTTL');
    expect(reply(world, 'PEXPIRETIME', 'k')).toBe(first);
  });

  test.each([['EX', '100'], []])('expire in batches near max-expiring', (...options) => {
    const world = worldWith({ 'max-expiring': '10', 'default-ttl': '100s' });
    together(world, writes(...options));
    // The least loaded second is chosen from a sample, so the limit is approximate.
    expect(Math.max(...seconds(world, KEYS).values())).toBeLessThanOrEqual(12);
  });
});

test('new connections over the limit are rejected, and existing ones stay open', () => {
  const world = worldWith({ 'max-new-connections': '5' });
  world.run(200);
  const read = (): string[] => world.connect('node', ['GET', 'k']).received;
  const others = Array.from({ length: 20 }, read);
  world.run(20);
  const refused = others.filter(([first]) => first !== '$-1\r\n');
  expect(refused.length).toBeGreaterThan(5);
  expect(refused.length).toBeLessThan(18);
  expect(refused[0][0]).toMatch(/^-GUARD max-new-connections: .* retry-after-ms=\d+/);
  expect(reply(world, 'PING')).toBe('+PONG\r\n');
  world.run(1000);
  const later = read();
  world.run(20);
  expect(later).toEqual(['$-1\r\n']);
});

test("a namespace's rules override its tenant's", () => {
  const world = new NodeWorld();
  const rule = (value: string) => ({ 'max-value-size': { mode: 'enforce' as const, value } });
  const own = { tenant: 'default', namespace: 'default', rules: rule('200') };
  world.leader.push('guardrails', { records: [own, { tenant: 'default', rules: rule('100') }] });
  world.run(2);
  expect(reply(world, 'SET', 'k', LONG)).toBe('+OK\r\n');
  world.leader.push('guardrails', { records: [{ tenant: 'default', rules: rule('100') }] });
  world.run(2);
  expect(reply(world, 'SET', 'k', LONG)).toContain('GUARD');
  world.leader.push('guardrails', { records: [] });
  world.run(2);
  expect(reply(world, 'SET', 'k', LONG)).toBe('+OK\r\n');
});

describe('a list that outgrows max-scan during its transaction', () => {
  const GROWS = [['MULTI'], ['RPUSH', 'jobs', 'a', 'b', 'c'], ['LRANGE', 'jobs', '0', '-1']];

  test('is read if a write follows, which could delete it', () => {
    const world = worldWith({ 'max-scan': '2' });
    const answers = together(world, [...GROWS, ['DEL', 'jobs'], ['EXEC']]);
    expect(answers).toContain('*3\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n:1\r\n');
  });

  test('is not read after the last write', () => {
    const world = worldWith({ 'max-scan': '2' });
    expect(together(world, [...GROWS, ['EXEC']])).toContain(':3\r\n-GUARD max-scan');
  });
});

test.each([
  ['2', false],
  ['3', true],
  ['-2', false],
  ['-3', true],
])('max-scan of 2 counts SRANDMEMBER with a count of %s', (count, isRefused) => {
  const world = worldWith({ 'max-scan': '2' });
  reply(world, 'SADD', 'set', 'a', 'b', 'c');
  expect(reply(world, 'SRANDMEMBER', 'set', count).startsWith('-GUARD')).toBe(isRefused);
});
