import { describe, expect, test } from 'vitest';
import { TenantWorld } from '../../../../test/harness/simulated/tenants.ts';

const numbers = Array.from({ length: 20 }, (_, number) => String(number + 1));

/** Each key has 20 elements. */
function filled() {
  const world = new TenantWorld();
  const client = world.client('shop');
  client.ask(
    ['RPUSH', '{a}list', ...numbers],
    ['SADD', '{a}set', ...numbers],
    ['SADD', '{a}small', '1'],
    ['HSET', '{a}hash', ...numbers.flatMap((it) => [it, it])],
    ['ZADD', '{a}zset', ...numbers.flatMap((it) => [`${it}000`, it])],
    ['ZADD', '{a}lex', ...numbers.flatMap((it) => ['0', it])],
    ...numbers.map((it) => ['XADD', '{a}stream', it, 'f', it]),
    ...numbers.map((it) => ['SET', `{a}${it}`, it]),
  );
  return { world, client };
}

describe('max-scan=10', () => {
  const { world, client } = filled();
  world.setGuardrails({ 'max-scan': '10' });

  test.each([
    ['KEYS *', 'SCAN 0'],
    ['SCAN 0 COUNT 11', 'SCAN 0 COUNT 10'],
    ['SCAN 0 COUNT 1 COUNT 1000', 'SCAN 0 MATCH count COUNT 1'],
    ['SCAN 0 COUNT 9223372036854775807', 'SCAN 0 COUNT x'],
    ['CLUSTERSCAN 0 COUNT 11', 'CLUSTERSCAN 0 COUNT 10'],
    ['HSCAN {a}hash 0 NOVALUES COUNT 11', 'HSCAN {a}hash 0 COUNT 10'],
    ['SSCAN {a}set 0 COUNT 11', 'SSCAN {a}small 0 COUNT 1000'],
    ['ZSCAN {a}zset 0 COUNT 11', 'ZSCAN {a}zset 0'],
    ['HGETALL {a}hash', 'HGET {a}hash 1'],
    ['HKEYS {a}hash', 'HKEYS {a}none'],
    ['HVALS {a}hash', 'HLEN {a}hash'],
    ['SMEMBERS {a}set', 'SMEMBERS {a}small'],
    ['SORT {a}list', 'SORT {a}small'],
    ['SORT_RO {a}list', 'SORT_RO {a}small'],
    ['LRANGE {a}list 0 9223372036854775807', 'LRANGE {a}list -10 -1'],
    ['ZRANGE {a}zset 0 9223372036854775807', 'ZRANGE {a}zset 0 9'],
    ['ZRANGE {a}zset 0 1700000000 BYSCORE', 'ZRANGE {a}zset 0 1700000000 BYSCORE LIMIT 0 1'],
    ['ZRANGEBYSCORE {a}zset -inf +inf', 'ZRANGEBYSCORE {a}zset 0 10000'],
    ['ZREVRANGEBYSCORE {a}zset +inf -inf', 'ZREVRANGEBYSCORE {a}zset +inf -inf LIMIT 0 10'],
    ['ZRANGEBYLEX {a}lex - +', 'ZRANGEBYLEX {a}lex [5 +'],
    ['ZREVRANGE {a}zset 0 -1', 'ZREVRANGE {a}zset 0 x'],
    ['ZRANGESTORE {a}to {a}zset 0 -1', 'ZRANGESTORE {a}to {a}zset 0 9'],
    ['XRANGE {a}stream - +', 'XRANGE {a}stream - + COUNT 10'],
    ['XREVRANGE {a}stream + -', 'XREVRANGE {a}stream + 11'],
    ['SUNION {a}small {a}set', 'SUNION {a}small {a}small'],
    ['SINTERCARD 2 {a}small {a}set', 'SINTERCARD 1 {a}small'],
    ['ZUNION 2 {a}small {a}zset', 'ZUNION 1 {a}small'],
    ['ZINTERCARD 1 {a}zset', 'ZINTERCARD 1 {a}small'],
    ['ZUNIONSTORE {a}small 1 {a}zset', 'ZUNIONSTORE {a}lex 1 {a}small'],
    ['SUNIONSTORE {a}small {a}set', 'SUNIONSTORE {a}set {a}small'],
  ])('refuses %s, and allows %s', (refused, allowed) => {
    expect(client.ask(refused.split(' '))).toMatch(/^-GUARD max-scan: \D*\d+/);
    expect(client.ask(allowed.split(' '))).not.toContain('GUARD');
  });
});

test('max-scan counts what a transaction has added before it reads', () => {
  const { world, client } = filled();
  world.setGuardrails({ 'max-scan': '10' });
  const requests = [['MULTI'], ['SADD', '{a}new', ...numbers], ['SMEMBERS', '{a}new'], ['EXEC']];
  expect(client.ask(...requests)).toContain(':20\r\n-GUARD max-scan');
});

test('size limits reject writes, but allow existing data to be read and removed', () => {
  const { world, client } = filled();
  const long = `{a}${'x'.repeat(40)}`;
  client.ask(['SET', long, 'v'], ['SADD', '{a}set', long]);
  world.setGuardrails({ 'max-key-size': '32', 'max-value-size': '32' });
  for (const request of [
    ['SET', long, 'v'],
    ['RENAME', '{a}1', long],
    ['COPY', '{a}1', long],
    ['LMOVE', '{a}list', long, 'LEFT', 'LEFT'],
    ['SORT', '{a}list', 'STORE', long],
    ['ZUNIONSTORE', long, '1', '{a}zset'],
  ]) {
    expect(client.ask(request), request[0]).toMatch(/^-GUARD max-key-size/);
  }
  const removals = [
    ['GET', long],
    ['EXPIRE', long, '100'],
    ['SREM', '{a}set', long],
    ['DEL', long],
  ];
  expect(client.ask(...removals)).toBe('$1\r\nv\r\n:1\r\n:1\r\n:1\r\n');
});

test.each([400, 5000, 50_000])(
  'a PFADD of %i that max-value-size refuses changes nothing',
  (count) => {
    const { world, client } = filled();
    world.setGuardrails({ 'max-value-size': '500' });
    // The first steps of a long one stay within the limit.
    const elements = Array.from({ length: count }, (_, at) => `${count - at > 400 ? at % 9 : at}`);
    const add = ['PFADD', '{a}log', ...elements];
    expect(client.ask(add, ['EXISTS', '{a}log'])).toMatch(/^-GUARD max-value-size.*\r\n:0\r\n$/);
    world.setGuardrails({ 'max-value-size': '13000' });
    expect(client.ask(add, add)).toBe(':1\r\n:0\r\n');
  },
);

test('a long key or element does not let a value grow beyond max-value-size', () => {
  const { world, client } = filled();
  const long = `{a}${'x'.repeat(40)}`;
  world.setGuardrails({ 'max-value-size': '32' });
  for (const request of [
    ['SETRANGE', long, '32', 'x'],
    ['SETBIT', long, '256', '1'],
    ['BITFIELD', long, 'SET', 'u8', '#32', '1'],
    ['PFADD', '{a}log', long, ...'abcdefghijk'.split('')],
  ])
    expect(client.ask(request), request[0]).toMatch(/^-GUARD max-value-size/);
  expect(client.ask(['SETRANGE', long, '31', 'x'])).toBe(':32\r\n');
});

test('max-value-size measures the elements of a RESTORE payload', () => {
  const { world, client } = filled();
  client.ask(['RPUSH', '{a}long', 'x'.repeat(33)]);
  world.setGuardrails({ 'max-value-size': '32' });
  const copy = "return redis.pcall('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]))";
  expect(client.ask(['EVAL', copy, '2', '{a}list', '{a}copy'])).toBe('+OK\r\n');
  expect(client.ask(['EVAL', copy, '2', '{a}long', '{a}other'])).toMatch(/GUARD max-value-size/);
});

describe('a guardrail that leaves a script or transaction half-applied is reported', () => {
  const [WRITE, DENIED_WRITE] = ["redis.call('INCR', KEYS[1])", "('DEL', KEYS[1])"];
  const DENIED_READ = "('GET', KEYS[1])";
  const script = (text: string): string[] => ['EVAL', text, '1', '{a}n'];
  const exec = (...requests: string[][]): string[][] => [['MULTI'], ...requests, ['EXEC']];
  const grow = ['SETRANGE', '{a}text', '500', 'x'];

  test.each<[string, string[][], number]>([
    ['a write after a write', [script(`${WRITE} redis.call${DENIED_WRITE}`)], 1],
    ['a read after a write', [script(`${WRITE} redis.call${DENIED_READ} ${WRITE}`)], 1],
    ['a write whose error is ignored', [script(`redis.pcall${DENIED_WRITE} ${WRITE}`)], 1],
    ['a script in a transaction', exec(script(`redis.call${DENIED_READ}`), ['INCR', '{a}n']), 1],
    ['a value that grows in a transaction', exec(['INCR', '{a}n'], grow), 1],
    ['not before the first write', [script(`redis.call${DENIED_WRITE} ${WRITE}`)], 0],
    ['not a read whose error is handled', [script(`${WRITE} redis.pcall${DENIED_READ}`)], 0],
    ['not another error', [script(`redis.pcall${DENIED_READ} ${WRITE} error('x')`)], 0],
  ])('%s', (_name, requests, count) => {
    const world = new TenantWorld();
    const client = world.client('shop');
    world.setGuardrails({ 'denied-commands': 'del,get', 'max-value-size': '200' });
    client.ask(...requests, script(WRITE));
    world.run(10_000);
    const expected = count === 0 ? [] : [{ tenant: 'shop', cause: 'guardrail', count }];
    expect(world.leader.interruptions).toEqual(expected);
  });
});
