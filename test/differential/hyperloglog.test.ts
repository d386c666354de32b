import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { EFFORT, runs } from '../harness/effort.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { Pair } from './pair.ts';

const key = fc.constantFrom('a', 'b', 'c');
/** Around the sizes at which an encoding or a code path changes. */
const count = fc.oneof(fc.nat(20), fc.nat(300), fc.nat(2500));

const request = fc.oneof(
  {
    weight: 4,
    arbitrary: fc
      .tuple(key, fc.string({ maxLength: 20, unit: 'binary-ascii' }), count)
      .map(([name, prefix, length]) => [
        ...['PFADD', name],
        ...Array.from({ length }, (_, index) => `${prefix}\xe9${index % 2000}`),
      ]),
  },
  fc.array(key, { minLength: 1, maxLength: 3 }).map((keys) => ['PFCOUNT', ...keys]),
  fc.array(key, { minLength: 1, maxLength: 3 }).map((keys) => ['PFMERGE', ...keys]),
);

describe.skipIf(redisServerIsMissing())('HyperLogLogs, compared with redis-server', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start();
  });
  afterAll(async () => pair[Symbol.asyncDispose]());

  const compare = async (steps: string[][]) =>
    assert.equal(await pair.compare({ version: 2, isPipelined: true, steps }), undefined);

  test('have the same bytes after each command', async () => {
    const property = fc.asyncProperty(fc.array(request, { maxLength: 12 }), async (requests) =>
      compare(requests.flatMap((words) => [words, ['GET', words[1]]])),
    );
    await fc.assert(property, { numRuns: runs(30) * EFFORT });
  });

  test('become dense at the same element, and give the same counts up to 200,000', async () => {
    const single = Array.from({ length: 2000 }, (_, index) => [
      ['PFADD', 'a', `${index}`],
      ['STRLEN', 'a'],
    ]);
    const bulk = Array.from({ length: 100 }, (_, batch) => [
      ['PFADD', 'a', ...Array.from({ length: 2000 }, (__, index) => `${batch}:${index}`)],
      ['PFCOUNT', 'a'],
    ]);
    await compare([...single.flat(), ...bulk.flat(), ['GET', 'a']]);
  });

  test('get the same errors when they are corrupted', async () => {
    const damage = fc.oneof(
      fc.tuple(fc.nat(60), fc.nat(255)).map(([at, byte]) => {
        // A cached count above 2^53 would be rounded.
        return ['SETRANGE', 'a', `${at === 15 ? 4 : at}`, String.fromCharCode(byte)];
      }),
      fc.string({ minLength: 1 }).map((text) => ['APPEND', 'a', text]),
    );
    const property = fc.asyncProperty(damage, async (change) =>
      compare([
        ['PFADD', 'a', ...'abcdefghijklmnop'.split('')],
        ...[change, ['PFCOUNT', 'a'], ['PFCOUNT', 'b', 'a'], ['PFMERGE', 'b', 'a'], ['GET', 'b']],
      ]),
    );
    await fc.assert(property, { numRuns: runs(100) * EFFORT });
  });
});
