/** What becomes of requests and replies when a connection or the node ends during long work. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { encodeAll, WireClient, type Request } from '../../../test/harness/wire-client.ts';

const SPIN = 'for _ = 1, 1e7 do end';
const spin: Request = ['EVAL', SPIN, '0'];
const count: Request = ['INCR', 'count'];

/** Sends the requests, and ends the connection while the first is running. Returns the count. */
async function countAfter(end: 'destroy' | 'resetAndDestroy', requests: Request[]) {
  await using running = await startCacheNode();
  await using reader = await WireClient.to(running.port);
  await reader.ask('SADD', 'set', 'member');
  const socket = connect(running.port, '127.0.0.1');
  await once(socket, 'connect');
  socket.write(encodeAll([spin, ...requests]));
  await expect.poll(() => running.node.suspensions.isUsed, { interval: 1 }).toBe(true);
  socket[end]();
  await expect.poll(() => running.node.sessions.size).toBe(1);
  return String(await reader.ask('INCRBY', 'count', '0'));
}

const pipeline = [count, spin, count, spin, count, spin, count];

test('the pipeline of a client that closes without reading is executed', async () => {
  expect(await countAfter('destroy', pipeline)).toBe(':4\r\n');
});

test('a reset abandons it', async () => {
  expect(await countAfter('resetAndDestroy', pipeline)).toBe(':0\r\n');
});

test.each<Request[]>([
  [['BLPOP', 'list', '0']],
  [['WAIT', '1', '0']],
  [['SRANDMEMBER', 'set', '-1000000000000']],
])('it ends at %j, which would not', async (endless) => {
  expect(await countAfter('destroy', [...pipeline, endless, count])).toBe(':4\r\n');
});

test.each([3, 200])(
  '%i workers get the jobs of a script during which the node stops',
  async (jobs) => {
    await using running = await startCacheNode();
    await using producer = await WireClient.to(running.port);
    const workers = await Promise.all(
      Array.from({ length: jobs }, async () => WireClient.to(running.port)),
    );
    const popped = workers.map(async (worker) => String(await worker.ask('BLPOP', 'jobs', '0')));
    await expect.poll(() => [...running.node.blocked.of('key')].length).toBe(jobs);
    const push = `for i = 1, ${jobs} do redis.call('RPUSH', 'jobs', 'job') end ${SPIN} return 1`;
    const pushed = producer.ask('EVAL', push, '0');
    await expect.poll(() => running.node.suspensions.isUsed, { interval: 1 }).toBe(true);
    await running[Symbol.asyncDispose]();
    expect(String(await pushed)).toBe(':1\r\n');
    expect(new Set(await Promise.all(popped))).toEqual(
      new Set(['*2\r\n$4\r\njobs\r\n$3\r\njob\r\n']),
    );
  },
);

test('a stop waits for the rest of the reply to a long pop', async () => {
  await using running = await startCacheNode();
  await using worker = await WireClient.to(running.port);
  const jobs = Array.from({ length: 1000 }, () => 'j'.repeat(10_000));
  await worker.ask('RPUSH', 'jobs', ...jobs);
  const { stats } = running.node;
  const bytesBefore = stats.outputBytes;
  const popped = worker.ask('EVAL', `${SPIN} return redis.call('LPOP', 'jobs', 1000)`, '0');
  while (stats.outputBytes === bytesBefore) await setImmediate();
  expect(stats.outputBytes - bytesBefore).toBeLessThan(10_000_000);
  await running[Symbol.asyncDispose]();
  expect((await popped).length).toBeGreaterThan(10_000_000);
});
