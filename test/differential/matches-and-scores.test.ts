/** Inputs that random requests rarely build: lists with thousands of matches, and scores whose order matters. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { startCacheNode } from '../harness/cache-node.ts';
import { runs } from '../harness/effort.ts';
import { redisServerIsMissing, startRedisServer } from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';

async function compare(
  cases: fc.Arbitrary<string[][]>,
  numRuns: number,
  shown: (reply: Buffer) => string = String,
) {
  await using node = await startCacheNode();
  await using server = await startRedisServer();
  await using ours = await WireClient.to(node.port);
  await using theirs = await WireClient.to(server.port);
  const property = fc.asyncProperty(cases, async (requests) => {
    const [own, other] = await Promise.all(
      [ours, theirs].map((client) => client.exchange([['FLUSHALL'], ...requests])),
    );
    expect(own.map((reply) => shown(reply))).toEqual(other.map((reply) => shown(reply)));
  });
  await fc.assert(property, { numRuns, endOnFailure: true });
}

describe.skipIf(redisServerIsMissing())('compared with redis-server', () => {
  test('LREM and LPOS find the same elements among thousands', async () => {
    const sizes = fc.oneof(fc.constantFrom(1, 512, 4095, 4096, 4097, 8192), fc.nat(14_000));
    const signed = fc.tuple(sizes, fc.constantFrom(1, -1)).map(([size, sign]) => `${size * sign}`);
    const cases = fc
      .tuple(sizes, fc.constantFrom(0, 2, 3, 700), signed, signed, sizes)
      .map(([length, every, count, rank, most]) => {
        const elements = Array.from({ length }, (_, at) => (at % every === 1 ? `${at}` : 'a'));
        return [
          ['RPUSH', 'k', 'a', ...elements],
          ['LPOS', 'k', 'a', 'RANK', rank === '0' ? '1' : rank],
          ['LPOS', 'k', 'a', 'RANK', rank === '0' ? '1' : rank, 'COUNT', `${most}`],
          ['LPOS', 'k', 'a', 'COUNT', '0', 'MAXLEN', `${most}`],
          ['COPY', 'k', 'all'],
          ['LREM', 'k', count, 'a'],
          ['LREM', 'all', '0', 'a'],
          ...['k', 'all'].map((key) => ['LRANGE', key, '0', '-1']),
        ];
      });
    await compare(cases, runs(60));
  });

  test('ZUNION and ZINTER combine scores in the same order', async () => {
    const score = fc.constantFrom('0.1', '0.2', '0.3', '5', '1e16', 'inf', '-inf');
    const source = fc.tuple(score, fc.nat(6), fc.constantFrom('1', '1', '0', '-1'));
    const cases = fc
      .tuple(fc.array(source, { minLength: 2, maxLength: 6 }), fc.constantFrom('SUM', 'MIN', 'MAX'))
      .map(([sources, aggregate]) => {
        const keys = sources.map((_, at) => `k${at}`);
        const additions = sources.map(([own, others], at) => [
          ...['ZADD', keys[at], own, 'member'],
          ...Array.from({ length: others }, (_, other) => ['1', `${at}:${other}`]).flat(),
        ]);
        const options = ['WEIGHTS', ...sources.map((it) => it[2]), 'AGGREGATE', aggregate];
        const combined = ['ZUNIONSTORE', 'ZINTERSTORE'].flatMap((name) => [
          [name, 'result', `${keys.length}`, ...keys, ...options],
          ['ZSCORE', 'result', 'member'],
        ]);
        return [...additions, ...combined];
      });
    // Releases of Redis print scores with different numbers of digits.
    const asNumber = (reply: unknown): string =>
      String(reply).replace(
        /^\$\d+\r\n(.*)\r\n/,
        (_, text: string) => `${Number(text.replace('inf', 'Infinity'))}`,
      );
    await compare(cases, runs(400), asNumber);
  });
});
