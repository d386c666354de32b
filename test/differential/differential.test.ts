import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runs } from '../harness/effort.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';
import { compareReplies } from './compare.ts';
import { DIFFERENCES } from './differences.ts';
import { EXAMPLES, exampleSequences } from './examples.ts';
import { Pair } from './pair.ts';
import {
  checkSums,
  checkSequences,
  clusterSequences,
  collectionSequences,
  dataSequences,
  geoAndCountSequences,
  serverSequences,
  streamSequences,
  transactionSequences,
} from './property.ts';

/** Positive and negative integers of all magnitudes. */
function integers(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${(-1) ** at * Math.floor(1.05 ** at)}`);
}

/** The arguments that make a command read the whole collection. */
const ALL: Readonly<Record<string, readonly string[]>> = {
  LRANGE: ['0', '-1'],
  ZRANGE: ['0', '-1', 'WITHSCORES'],
};

/** Score-member pairs, with scores of all magnitudes, some fractional. */
function scored(count: number, text: string): string[] {
  return Array.from({ length: count }, (_, at) => [
    `${((-1) ** at * Math.floor(1.05 ** at)) / 4}`,
    `${text}${at}`,
  ]).flat();
}

/** Field-value pairs: numeric fields of all magnitudes, and text values. */
function pairs(count: number, text: string): string[] {
  return Array.from({ length: count }, (_, at) => [
    `${(at % 2 === 0 ? 1 : -1) * Math.floor(1.05 ** at)}${at}`,
    `${text}${at}`,
  ]).flat();
}

describe.skipIf(redisServerIsMissing())('compared with redis-server', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start();
  });
  afterAll(async () => {
    await pair[Symbol.asyncDispose]();
  });

  test('random sequences of key and string commands get the same replies', async () => {
    await checkSequences(pair, dataSequences, { numRuns: runs(300) });
  });

  test('random sequences of collection commands get the same replies', async () => {
    await checkSequences(pair, collectionSequences, { numRuns: runs(300) });
  });

  test('random sequences of stream commands get the same replies', async () => {
    await checkSequences(pair, streamSequences, { numRuns: runs(300) });
  });

  test('random sequences of geo and HyperLogLog commands get the same replies', async () => {
    await checkSequences(pair, geoAndCountSequences, { numRuns: runs(200) });
  });

  test('random sequences of connection and server commands get the same replies', async () => {
    await checkSequences(pair, serverSequences, { numRuns: runs(150) });
  });

  test('random sequences of transactions get the same replies', async () => {
    await checkSequences(pair, transactionSequences, { numRuns: runs(200) });
  });

  test('random sequences of cluster commands get the same replies', async () => {
    await using cluster = await Pair.start('cluster');
    await checkSequences(cluster, clusterSequences, { numRuns: runs(100) });
  });

  test('random sequences get the same replies through a proxy for three nodes', async () => {
    await using proxied = await Pair.start('proxy');
    await checkSequences(proxied, dataSequences, { numRuns: runs(150) });
    await checkSequences(proxied, transactionSequences, { numRuns: runs(100) });
    await checkSequences(proxied, serverSequences, { numRuns: runs(20) });
  });

  test('INCRBYFLOAT gives the same digits for numbers of any size', async () => {
    for (let batch = 0; batch < 10; batch++) await checkSums(pair, 300);
  });

  test("each server restores the other's string dumps", async () => {
    await using redis = await WireClient.to(pair.redis.port);
    await using ours = await WireClient.to(pair.node.port);
    const text = fc.array(fc.tuple(fc.string({ maxLength: 9 }), fc.nat(300)), { maxLength: 9 });
    const value = text.map((parts) => parts.map(([part, times]) => part.repeat(times)).join(''));
    const property = fc.asyncProperty(value, async (given) => {
      for (const [from, to] of [
        [redis, ours],
        [ours, redis],
      ]) {
        await from.ask('SET', 'key', given);
        const dump = await from.ask('DUMP', 'key');
        const payload = dump.subarray(dump.indexOf('\n') + 1, -2);
        expect(String(await to.ask('RESTORE', 'key', '0', payload, 'REPLACE'))).toBe('+OK\r\n');
        expect(await to.ask('GET', 'key')).toEqual(await from.ask('GET', 'key'));
      }
    });
    await fc.assert(property, { numRuns: runs(100) });
  });

  test("each server restores the other's collection dumps", async () => {
    await using redis = await WireClient.to(pair.redis.port);
    await using ours = await WireClient.to(pair.node.port);
    const made: ReadonlyArray<readonly [string, (count: number, text: string) => string[]]> = [
      ['HGETALL', (count, text) => ['HSET', 'key', ...pairs(count, text)]],
      ['SMEMBERS', (count, text) => ['SADD', 'key', ...pairs(count, text)]],
      ['LRANGE', (count, text) => ['RPUSH', 'key', ...pairs(count, text)]],
      ['ZRANGE', (count, text) => ['ZADD', 'key', ...scored(count, text)]],
      ['SMEMBERS', (count) => ['SADD', 'key', ...integers(count)]],
    ];
    for (const [read, write] of made) {
      for (const count of [1, 3, 20, 600]) {
        for (const text of ['', '-', 'x'.repeat(70), 'y'.repeat(1000)]) {
          for (const [from, to] of [
            [redis, ours],
            [ours, redis],
          ]) {
            await from.exchange([['DEL', 'key'], write(count, text)]);
            const dump = await from.ask('DUMP', 'key');
            const payload = dump.subarray(dump.indexOf('\n') + 1, -2);
            expect(String(await to.ask('RESTORE', 'key', '0', payload, 'REPLACE'))).toBe('+OK\r\n');
            const all = ALL[read] ?? [];
            const [there, here] = await Promise.all(
              [from, to].map((at) => at.ask(read, 'key', ...all)),
            );
            expect(compareReplies([Buffer.from(read)], there, here)).toEqual({ kind: 'alike' });
          }
        }
      }
    }
  });

  test("each server restores the other's dumps of streams with consumer groups", async () => {
    await using redis = await WireClient.to(pair.redis.port);
    await using ours = await WireClient.to(pair.node.port);
    const text = fc.constantFrom('', '7', '-129', 'a', 'x'.repeat(70), 'y'.repeat(5000));
    const entry = fc.tuple(fc.constantFrom('f', 'g'), text, fc.constantFrom(1, 300, 5e9, 2 ** 50));
    const property = fc.asyncProperty(
      fc.array(entry, { maxLength: 30 }),
      fc.subarray([1, 2, 3, 8]),
      fc.boolean(),
      async (entries, deleted, isFromRedis) => {
        const [from, to] = isFromRedis ? [redis, ours] : [ours, redis];
        let ms = 0;
        const ids = entries.map(([, , later]) => `${(ms += later)}-${later % 7}`);
        await from.exchange([
          ['DEL', 'key'],
          ['XGROUP', 'CREATE', 'key', 'group', '0', 'MKSTREAM'],
          ...entries.map(([field, value], at) => ['XADD', 'key', ids[at], field, value, 'h', 'v']),
          ['XREADGROUP', 'GROUP', 'group', 'one', 'COUNT', '3', 'STREAMS', 'key', '>'],
          ['XREADGROUP', 'GROUP', 'group', 'other', 'COUNT', '5', 'STREAMS', 'key', '>'],
          ...deleted.map((at) => ['XDEL', 'key', ids[at] ?? '1']),
        ]);
        const dump = await from.ask('DUMP', 'key');
        const payload = dump.subarray(dump.indexOf('\n') + 1, -2);
        expect(String(await to.ask('RESTORE', 'key', '0', payload, 'REPLACE'))).toBe('+OK\r\n');
        const request = ['XINFO', 'STREAM', 'key', 'FULL', 'COUNT', '0'];
        const [there, here] = await Promise.all([from, to].map((at) => at.ask(...request)));
        const words = request.map((word) => Buffer.from(word));
        expect(compareReplies(words, there, here)).toEqual({ kind: 'alike' });
      },
    );
    await fc.assert(property, { numRuns: runs(50) });
  });

  test.for(EXAMPLES)('%s', async ([, ...requests]) => {
    for (const sequence of exampleSequences(requests)) {
      expect(await pair.compare(sequence)).toBeUndefined();
    }
  });

  test.for(DIFFERENCES.map((entry) => [entry.redis, entry] as const))(
    'intended difference: %s',
    async ([, { commands, covers, example, isOfCluster }]) => {
      await using cluster = isOfCluster === true ? await Pair.start('cluster') : undefined;
      const { redis: server, node } = cluster ?? pair;
      await using redis = await WireClient.to(server.port);
      await using ours = await WireClient.to(node.port);
      const replies = await Promise.all([redis, ours].map((client) => client.exchange(example)));
      const [theirs, own] = replies.map((each) => each.at(-1)?.toString('latin1') ?? '');
      const request = example.at(-1) ?? [];
      expect(theirs).not.toBe(own);
      expect(covers(theirs, own, request)).toBe(true);
      const names = [request[0], request.slice(0, 2).join('|')].map((name) => name.toLowerCase());
      expect(names.some((name) => commands.includes(name))).toBe(true);
    },
  );
});
