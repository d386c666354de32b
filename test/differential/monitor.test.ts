/** `MONITOR` output, compared with redis-server. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Pair } from './pair.ts';
import { startCacheNode } from '../harness/cache-node.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { WireClient, type Argument } from '../harness/wire-client.ts';

const CLIENTS = 2;
const END = 'the end';

const word = fc.oneof(
  fc.constantFrom('a', 'b', '1', '-7'),
  fc.string({ unit: 'binary', maxLength: 6 }),
  fc.uint8Array({ maxLength: 300, size: 'max' }),
);
const script = "redis.call('SET', KEYS[1], '1') return redis.call('GET', KEYS[1])";
const request: fc.Arbitrary<readonly Argument[]> = fc.oneof(
  fc.tuple(fc.constantFrom('GET', 'get', 'INCR', 'DEL', 'ECHO', 'NOSUCH'), word),
  fc.tuple(fc.constant('SET'), word, word),
  fc.tuple(fc.constantFrom('AUTH', 'SELECT', 'HELLO', 'GETEX'), fc.constantFrom('1', '2', '3')),
  fc.constantFrom<readonly Argument[]>(
    ...[
      ['MULTI'],
      ['EXEC'],
      ['DISCARD'],
      ['GET'],
      ['PING'],
      ['FLUSHALL'],
      ['RESET'],
      ['MONITOR', 'x'],
    ],
    ...[
      ['CONFIG', 'GET', 'port'],
      ['CLIENT', 'LIST'],
      ['CLIENT', 'GETNAME'],
      ['SLOWLOG', 'LEN'],
    ],
    ...[
      ['HELLO', '3', 'AUTH', 'default', 'secret'],
      ['AUTH', 'user', 'secret'],
      ['SCRIPT', 'FLUSH'],
    ],
    ['EVAL', script, '1', 'k'],
  ),
);
const steps = fc.array(fc.tuple(fc.nat(CLIENTS - 1), request), { minLength: 1, maxLength: 30 });

/** The MONITOR lines for these requests, without timestamps and client addresses. */
async function reported(
  port: number,
  given: ReadonlyArray<readonly [number, readonly Argument[]]>,
) {
  await using stack = new AsyncDisposableStack();
  const monitor = stack.use(await WireClient.to(port));
  const clients: WireClient[] = [];
  while (clients.length < CLIENTS) clients.push(stack.use(await WireClient.to(port)));
  await monitor.ask('MONITOR');
  for (const [number, words] of given) await clients[number].ask(...words);
  await using last = await WireClient.to(port);
  await last.ask('ECHO', END);
  const lines: string[] = [];
  while (!lines.at(-1)?.includes(END)) {
    const [line] = await monitor.exchangeBytes(new Uint8Array(0), 1);
    lines.push(
      line.toString('latin1').replace(/^\+\d+\.\d{6} \[(\d+) (127\.0\.0\.1:\d+)?/, '[$1 '),
    );
  }
  return lines;
}

test.skipIf(redisServerIsMissing())('MONITOR output matches redis-server', async () => {
  await using pair = await Pair.start();
  await fc.assert(
    fc.asyncProperty(steps, async (given) => {
      const redis = await reported(pair.redis.port, given);
      expect(await reported(pair.node.port, given)).toEqual(redis);
    }),
    { numRuns: 100 },
  );
});

test('RESET ends MONITOR, and MONITOR is refused in a transaction', async () => {
  await using running = await startCacheNode();
  await using monitor = await WireClient.to(running.port);
  await using other = await WireClient.to(running.port);
  const flagsOf = async (id: string) =>
    / flags=(\w+)/.exec(String(await other.ask('CLIENT', 'LIST', 'ID', id)))?.[1];
  const id = String(await monitor.ask('CLIENT', 'ID')).slice(1, -2);
  expect(await monitor.exchange([['MULTI'], ['MONITOR'], ['EXEC']]).then(String)).toContain(
    "ERR MONITOR isn't allowed for DENY BLOCKING client",
  );
  expect(await flagsOf(id)).toBe('N');
  await monitor.ask('MONITOR');
  expect(await flagsOf(id)).toBe('O');
  await monitor.ask('RESET');
  await other.ask('SET', 'key', 'value');
  expect(String(await monitor.ask('GET', 'key'))).toBe('$5\r\nvalue\r\n');
  expect(await flagsOf(id)).toBe('N');
});
