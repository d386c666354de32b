/** A tenant's rule on replicas, for requests during which its answer changes. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { tenantOf } from '../cluster/test-support.ts';

const SPIN = 'for _ = 1, 20000 do end';
const KEYS = ['{k}a', '{k}b', '{k}c'];
const pause = ['EVAL_RO', SPIN, '1', '{k}'];
/** Each removes the key, or changes its value or TTL. */
const WRITES: Array<(key: string) => string[]> = [
  (key) => ['SET', key, 'new'],
  (key) => ['DEL', key],
  (key) => ['EXPIRE', key, '1000'],
  (key) => ['RENAME', key, `${key}:renamed`],
  (key) => ['EVAL', "redis.call('DEL', KEYS[1])", '1', key],
  (key) => ['EVAL', `redis.call('DEL', '${key}')`, '0'],
];
const tolerant = (keyCount: string, head = ''): string[] => [
  'EVAL',
  head + KEYS.map((key) => `${SPIN} redis.pcall('DEL', '${key}')`).join(' '),
  keyCount,
  '{k}',
];

const transaction = fc
  .tuple(
    fc.constantFrom<string[]>(['PING'], ['PUBLISH', 'channel', 'message']),
    fc.oneof(
      fc.array(fc.constantFrom(...WRITES), { minLength: KEYS.length, maxLength: KEYS.length }),
      fc.constantFrom(...WRITES.map((write) => KEYS.map(() => write))),
    ),
  )
  .map(([first, writes]) => [
    ['MULTI'],
    first,
    ...KEYS.flatMap((key, at) => [pause, writes[at](key)]),
    ['EXEC'],
  ]);
const script = fc.constantFrom([tolerant('1')], [tolerant('0')], [tolerant('0', '#!lua\n')]);

/** Runs the requests while the tenant's rule is switched at these times. Its replica never connects. */
function changedBy(
  requests: readonly string[][],
  isRuled: boolean,
  switchesMs: number[],
): boolean[] {
  const world = new NodeWorld({ isReplicated: true });
  const client = world.mainClient;
  client.ask(['MSET', ...KEYS.flatMap((key) => [key, 'old'])]);
  let revision = 1;
  const setRule = (): void =>
    world.pushTenants(++revision, [
      tenantOf('default', 0, { maxUnreplicated: isRuled ? { bytes: 1 } : {} }),
    ]);
  setRule();
  world.run(100);
  const { replies } = world.connect('node', ...requests);
  for (const ms of switchesMs) {
    world.run(ms);
    isRuled = !isRuled;
    setRule();
  }
  world.until(() => replies.length === requests.length);
  return KEYS.map((key) => client.ask(['GET', key], ['TTL', key]) !== '$3\r\nold\r\n:-1\r\n');
}

test('a transaction or script gets one answer, whenever replicas are missing', () => {
  const outcomes = new Set<boolean>();
  const switches = fc.array(fc.integer({ min: 1, max: 35 }), { maxLength: 4 });
  fc.assert(
    fc.property(fc.oneof(transaction, script), fc.boolean(), switches, (...args) => {
      const changed = changedBy(...args);
      expect(changed).toEqual(KEYS.map(() => changed[0]));
      if (args[1] && args[2].length === 0) expect(changed[0]).toBe(false);
      outcomes.add(changed[0]);
    }),
    { numRuns: 100 },
  );
  expect(outcomes.size).toBe(2);
});

test('a message before the first write does not replace the check', () => {
  const write = ['EVAL', `redis.call('DEL', '${KEYS[0]}')`, '0'];
  const requests = [['MULTI'], ['PUBLISH', 'channel', 'message'], write, ['EXEC']];
  expect([true, false].map((isRuled) => changedBy(requests, isRuled, [])[0])).toEqual([
    false,
    true,
  ]);
});
