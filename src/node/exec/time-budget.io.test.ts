/** Time limits stop a transaction or script before its first write; later, only the hard limit. */
import { describe, expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient } from '../../../test/harness/wire-client.ts';
import { SCRIPT_STEPS_A_MS } from '../../sim/kernel/script-time.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const spin = (ms: number): string => `for _ = 1, ${ms * SCRIPT_STEPS_A_MS} do end`;
const evalOf = (script: string): string[] => ['EVAL', `${script} return 1`, '1', 'key'];
const WRITE = "redis.call('INCR', KEYS[1])";
/** The clock is read after each of these, unlike after a quick command such as `GET`. */
const READ = ['GETRANGE', 'key', '0', '0'];
const times = (count: number, request: string[]): string[][] =>
  Array.from({ length: count }, () => request);

/** Each clock read takes 100 µs, so that plain commands take time too. */
class TimedWorld extends NodeWorld {
  constructor() {
    super({ tickUs: 100 });
    Object.assign(this.cacheNode.settings, { scriptMsMax: 100, scriptHardMsMax: 600 });
  }

  /** The reply to the last request. */
  last(...requests: string[][]): string {
    for (const request of requests.slice(0, -1)) this.request(...request);
    this.run(2000);
    this.received.length = 0;
    this.request(...(requests.at(-1) ?? []));
    this.run(2000);
    return this.received.join('');
  }

  exec(...requests: string[][]): string {
    return this.last(['MULTI'], ...requests, ['EXEC']);
  }
}

test('a script is stopped by script-timeout only before its first write', () => {
  const world = new TimedWorld();
  expect(world.last(evalOf(`${spin(300)} ${WRITE}`))).toContain('100 ms (script-timeout)');
  expect(world.last(evalOf(`redis.call('DEL', KEYS[1]) ${spin(300)}`))).toContain('100 ms');
  expect(world.last(evalOf(`${WRITE} ${spin(300)} ${WRITE}`))).toBe(':1\r\n');
  expect(world.last(['GET', 'key'])).toBe('$1\r\n2\r\n');
  expect(world.cacheNode.atomic.interruptions.all).toEqual([]);
});

describe.each([
  ['scripts', times(6, evalOf(spin(40))), times(20, evalOf(spin(40)))],
  ['plain commands', times(2000, READ), times(8000, READ)],
])('a transaction of %s', (_name, long, endless) => {
  const incr = ['INCR', 'key'];

  test('has one time budget, and is discarded if it runs out before the first write', () => {
    const world = new TimedWorld();
    expect(world.exec(...long, incr)).toMatch(/^-EXECABORT .* 100 ms \(script-timeout\)/);
    expect(world.last(['EXISTS', 'key'])).toBe(':0\r\n');
  });

  test('runs to completion once it has written', () => {
    expect(new TimedWorld().exec(incr, ...long, incr)).toMatch(/^\*\d+\r\n:1\r\n[^-]*:2\r\n$/);
  });

  test('is stopped by the hard limit, which is reported to the leader once', () => {
    const world = new TimedWorld();
    expect(world.exec(incr, ...endless, incr)).toMatch(/600 ms \(script-hard-timeout\).*\r\n$/);
    world.run(10_000);
    expect(world.leader.interruptions).toEqual([{ tenant: 'default', cause: 'time', count: 1 }]);
  });
});

test('a transaction of quick commands has a time budget too', () => {
  const reply = new TimedWorld().exec(...times(9000, ['GET', 'key']));
  expect(reply.slice(0, 200)).toMatch(/^-EXECABORT .* 100 ms \(script-timeout\)/);
});

test('a few quick commands are not charged with the time of an earlier request', () => {
  const world = new TimedWorld();
  const value = 'v'.repeat(5000);
  // A suspended request takes this object with it.
  const { atomic } = world.cacheNode;
  world.last(['SET', 'key', value]);
  for (let round = 0; round < 3; round++) {
    expect(world.exec(...times(3, ['GET', 'key']))).toBe(
      `*3\r\n${`$5000\r\n${value}\r\n`.repeat(3)}`,
    );
  }
  expect(world.cacheNode.atomic).toBe(atomic);
});

test('a connection command keeps its reply, and does not extend the time budget', () => {
  const world = new TimedWorld();
  const reply = world.exec(['CLIENT', 'SETNAME', 'a'], evalOf(spin(300)), ['INCR', 'key']);
  expect(reply).toMatch(/^\*3\r\n\+OK\r\n-ERR .*100 ms.*\r\n-ERR .*100 ms/);
});

test('a reply above the limit discards a transaction that has not written', () => {
  const world = new TimedWorld();
  world.cacheNode.settings.outputBytesMax = 64 * 1024;
  world.last(['RPUSH', 'key', ...Array.from({ length: 100 }, () => 'x'.repeat(1000))]);
  expect(world.exec(['LRANGE', 'key', '0', '-1'], ['DEL', 'key'])).toMatch(
    /^-EXECABORT .*max-output/,
  );
  expect(world.last(['LLEN', 'key'])).toBe(':100\r\n');
});

test('a script that has written may exceed script-memory, up to a reported limit', async () => {
  await using own = await startCacheNode({ scriptBytesMax: 17 * 1024 ** 2 });
  await using client = await WireClient.to(own.port);
  const keep = (megabytes: number): string =>
    `local t, s = {}, ('x'):rep(1e6) for i = 1, ${megabytes} do t[i] = s .. i end`;
  const run = async (script: string) => String(await client.ask(...evalOf(script)));
  expect(await run(keep(30))).toContain('too much memory');
  expect(await run(`${WRITE} ${keep(30)}`)).toBe(':1\r\n');
  expect(await run(keep(30))).toContain('too much memory');
  expect(await run(`${WRITE} ${keep(80)}`)).toContain('too much memory');
  expect(own.node.atomic.interruptions.all).toEqual([
    { tenant: 'default', cause: 'script-memory', count: 1 },
  ]);
});
