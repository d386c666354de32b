/** Conflicting transactions from several clients, compared with redis-server. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Pair } from './pair.ts';
import { runs } from '../harness/effort.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { WireClient } from '../harness/wire-client.ts';

const CLIENTS = 3;

const key = fc.constantFrom('a', 'b', 'c');
const request = fc.oneof(
  {
    arbitrary: fc.constantFrom(['MULTI'], ['EXEC'], ['EXEC'], ['DISCARD'], ['UNWATCH']),
    weight: 4,
  },
  {
    arbitrary: fc.array(key, { minLength: 1, maxLength: 3 }).map((keys) => ['WATCH', ...keys]),
    weight: 3,
  },
  { arbitrary: fc.tuple(fc.constantFrom('GET', 'INCR', 'DEL', 'PERSIST'), key), weight: 3 },
  { arbitrary: fc.tuple(fc.constant('SET'), key, fc.constantFrom('1', '2', 'x')), weight: 2 },
  {
    arbitrary: fc.tuple(fc.constantFrom('EXPIRE', 'PEXPIRE'), key, fc.constantFrom('-1', '5000')),
    weight: 1,
  },
  { arbitrary: fc.constantFrom(['FLUSHALL'], ['RESET'], ['GET']), weight: 1 },
);
const steps = fc.array(fc.tuple(fc.nat(CLIENTS - 1), request), {
  minLength: 1,
  maxLength: 60,
  size: 'max',
});

test.skipIf(redisServerIsMissing())('WATCH conflicts are the same as in Redis', async () => {
  await using pair = await Pair.start();
  await fc.assert(
    fc.asyncProperty(steps, async (given) => {
      const answers: string[][] = [];
      for (const { port } of [pair.redis, pair.node]) {
        await using clients = new AsyncDisposableStack();
        const each: WireClient[] = [];
        while (each.length < CLIENTS) each.push(clients.use(await WireClient.to(port)));
        await each[0].ask('FLUSHALL');
        const replies: string[] = [];
        for (const [number, words] of given) replies.push(String(await each[number].ask(...words)));
        answers.push(replies);
      }
      expect(answers[1]).toEqual(answers[0]);
    }),
    { numRuns: runs(150) },
  );
});

test.skipIf(redisServerIsMissing())('expiry of a watched key aborts EXEC', async () => {
  await using pair = await Pair.start();
  for (const { port } of [pair.redis, pair.node]) {
    await using client = await WireClient.to(port);
    await client.ask('SET', 'k', 'v', 'PX', '30');
    await client.exchange([['WATCH', 'k'], ['MULTI'], ['PING']]);
    await expect
      .poll(async () =>
        String(
          await client.ask('EXEC').then(async (reply) => {
            if (String(reply) === '*-1\r\n') return 'aborted';
            await client.exchange([
              ['SET', 'k', 'v', 'PX', '30'],
              ['WATCH', 'k'],
              ['MULTI'],
              ['PING'],
            ]);
            return new Promise((resolve) => setTimeout(resolve, 60, 'executed'));
          }),
        ),
      )
      .toBe('aborted');
  }
});
