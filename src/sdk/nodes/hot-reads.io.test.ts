/** Hot key reads: which source may answer them and for how long, and servers without support. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { redisServerIsMissing, startRedisServer } from '../../../test/harness/redis-server.ts';
import { CALM } from '../../../test/harness/sdk-servers.ts';
import { replyText } from '../../base/resp/index.ts';
import { connect } from '../connect.ts';
import { HotReads } from './hot-reads.ts';
import { Caller, scripted, withCopies } from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';

const ignore = () => {};
const bytes = (text: string): Buffer => Buffer.from(text);

test("no reply is staler than the lag limit, or older than this client's own write", () => {
  const LAG_MS = 100;
  const steps = fc.array(
    fc.oneof(
      fc.record({
        kind: fc.constantFrom('wait' as const, 'sleep' as const),
        ms: fc.integer({ min: 0, max: 80 }),
      }),
      fc.record({ kind: fc.constant('write' as const), isOwn: fc.boolean() }),
      fc.record({ kind: fc.constant('read' as const), takesMs: fc.integer({ min: 0, max: 60 }) }),
    ),
    { maxLength: 60 },
  );
  fc.assert(
    fc.property(steps, (all) => {
      let nowMs = 0;
      let sleptMs = 0;
      const clock = {
        monotonicUs: () => (nowMs - sleptMs) * 1000,
        wallUs: () => 0,
        sleptUs: () => sleptMs * 1000,
      };
      const hot = new HotReads(clock, LAG_MS);
      hot.onPush('n1', ['hot-keys', [bytes('k')]]);
      /** Versions of the value, with the time each was written. */
      const versions = [{ fromMs: -Infinity, isOwn: false }];
      const versionAt = (ms: number): number => versions.findLastIndex((one) => one.fromMs <= ms);
      for (const step of all) {
        if (step.kind === 'sleep') sleptMs += step.ms;
        if ('ms' in step) nowMs += step.ms;
        else if (step.kind === 'write') {
          if (step.isOwn) hot.wrote('k');
          versions.push({ fromMs: nowMs, isOwn: step.isOwn });
          if (step.isOwn) hot.wrote('k');
        } else {
          const kept = hot.answer(['GET', 'k']);
          if (kept === undefined) {
            const askedMs = nowMs;
            // A replica may lag by half of the limit.
            const seenMs = hot.maySpread('k') ? askedMs - LAG_MS / 2 : askedMs;
            const version = Math.max(0, versionAt(seenMs));
            nowMs += step.takesMs;
            hot.learn(['GET', 'k'], bytes(`${version}`), askedMs * 1000);
          } else {
            const version = Number(replyText(kept));
            expect(version).toBeGreaterThanOrEqual(versionAt(nowMs - LAG_MS));
            expect(version).toBeGreaterThanOrEqual(versions.findLastIndex((one) => one.isOwn));
          }
        }
      }
    }),
    { numRuns: 500 },
  );
});

test('keys are compared by their bytes, and stay hot while any node reports them', () => {
  let nowUs = 0;
  const hot = new HotReads({ monotonicUs: () => nowUs, wallUs: () => 0 }, 100);
  const [one, other] = [Buffer.from([0xff]), Buffer.from([0xfe])];
  hot.onPush('n1', ['hot-keys', [one, other, bytes('é')]]);
  hot.onPush('n2', ['hot-keys', [one]]);
  nowUs = 100_000;
  const get = (key: Buffer) => hot.answer(['GET', key]);
  hot.learn(['GET', one], bytes('one'), nowUs);
  expect(get(other)).toBeUndefined();
  expect(get(one)).toEqual(bytes('one'));
  expect([hot.isHot('é'), hot.isHot('e')]).toEqual([true, false]);
  hot.onPush('n1', ['hot-keys', []]);
  expect([hot.isHot(one), hot.isHot(other)]).toEqual([true, false]);
  hot.forget('n2');
  expect([hot.isHot(one), get(one)]).toEqual([false, undefined]);
});

test('LEASE.GET is answered locally only while fresh, and never from a plain GET reply', () => {
  let nowMs = 1000;
  const hot = new HotReads({ monotonicUs: () => nowMs * 1000, wallUs: () => 0 }, 200);
  hot.onPush('n1', ['hot-keys', [bytes('k')]]);
  nowMs += 200;
  const lease = ['LEASE.GET', 'k', 'GRACE', '1000', 'FOR', '10'];
  hot.learn(lease, ['hit', bytes('v'), 1050, null], nowMs * 1000);
  expect(hot.answer(lease)).toEqual(['hit', bytes('v'), -1, null]);
  nowMs += 50;
  expect(hot.answer(lease)).toBeUndefined();
  expect(hot.answer(['GET', 'k'])).toEqual(bytes('v'));
  hot.learn(['GET', 'k'], bytes('w'), nowMs * 1000);
  hot.learn(lease, ['stale', bytes('x'), 5, 'token'], nowMs * 1000);
  expect(hot.answer(lease)).toBeUndefined();
  expect(hot.answer(['GET', 'k'])).toEqual(bytes('w'));
});

/** The reply to `HOTKEYS FOLLOW` from a node with one hot key. */
const HOT = '+OK\r\n>2\r\n$8\r\nhot-keys\r\n*1\r\n$1\r\nk\r\n';

describe('a router with hotLag, in simulation', () => {
  test('spreads reads of a hot key over the replicas that accept the lag limit', () => {
    const bounds: number[] = [];
    let copies = [7401, 7402];
    const { program, seen } = scripted(
      ([name, ...args], port) => {
        if (name === 'CLUSTER') return withCopies(...copies);
        if (name === 'HOTKEYS') return HOT;
        if (name === 'READONLY.WITHIN') {
          expect(args).toEqual(['50']);
          bounds.push(port);
          return port === 7401 ? '+OK\r\n' : '-ERR unknown command\r\n';
        }
        if (args[0] === 'bad') return '-BEHIND\r\n';
        return name === 'GET' ? `:${port}\r\n` : '+OK\r\n';
      },
      { ports: [7400, 7401, 7402], delayMs: () => 2 },
    );
    const world = new SdkWorld({ program });
    const { router, told: notified } = new Caller(world, { hotLag: '100ms' });
    const askOften = (key = 'k') => {
      const results: unknown[] = [];
      const settle = (result: unknown) => results.push(result);
      let asked = 0;
      for (let read = 0; read < 300; read++) {
        if (router.callReplica('bounded', key, ['GET', key], 250, settle, settle)) asked++;
      }
      world.run(50);
      expect(results.length).toBe(asked);
      return results;
    };
    world.run(50);
    expect(notified).toEqual(['map', 'push']);
    expect(router.hot?.isHot('k')).toBe(true);
    // It may have been written a moment ago.
    expect(askOften()).toEqual([]);
    world.run(100);
    const breakCopy = (port: number) => {
      for (const connection of seen.open.get(port) ?? []) connection.destroy();
      world.run(300);
    };
    const breakCopies = () => [7401, 7402].forEach(breakCopy);
    const leaveForAWhile = () => {
      copies = [];
      breakCopy(7402);
      copies = [7401, 7402];
      expect(router.callReplica('replica', 'k', ['GET', 'k'], 250, ignore, ignore)).toBe(false);
      world.run(1_000);
    };
    // The lag limit is per connection, so it is negotiated again after any disconnect.
    for (const [before, end] of [breakCopies, leaveForAWhile, breakCopies].entries()) {
      expect(askOften()).toEqual([]);
      for (const port of [7401, 7402]) {
        expect(bounds.filter((one) => one === port).length).toBe(before + 1);
      }
      const results = askOften();
      expect(new Set(results)).toEqual(new Set([7401]));
      expect(results.length).toBeGreaterThan(70);
      expect(results.length).toBeLessThan(130);
      end();
    }
    askOften();
    expect(askOften('bad')[0]).toMatchObject({ message: 'node:7401: BEHIND' });
    router.close(() => {});
    expect(askOften()).toEqual([]);
  });

  test('forgets hot keys when the connection that reported them closes', () => {
    const { program, seen } = scripted(([name]) => {
      if (name === 'CLUSTER') return withCopies(7400);
      return name === 'HOTKEYS' ? HOT : '+OK\r\n';
    });
    const world = new SdkWorld({ program });
    const { router } = new Caller(world, { hotLag: '100ms' });
    world.run(50);
    router.callReplica('replica', 'k', ['GET', 'k'], 250, ignore, ignore);
    world.run(50);
    const [telling, reading] = seen.open.get(7400) ?? [];
    reading.destroy();
    world.run(1);
    expect(router.hot?.isHot('k')).toBe(true);
    telling.destroy();
    world.run(1);
    expect(router.hot?.isHot('k')).toBe(false);
  });
});

describe('a client with hotLag', () => {
  test('learns hot keys from a node, and serves most reads of them locally', async () => {
    await using running = await startCacheNode({ hotKeyRate: 50 });
    await using cache = await connect({
      seeds: [`127.0.0.1:${running.port}`],
      ...CALM,
      hotLag: '1s',
    });
    await cache.set('idol', 'x');
    const reads = async () => {
      await Promise.all(Array.from({ length: 100 }, () => cache.get('idol')));
      return cache.stats().hotReads;
    };
    await expect.poll(reads, { timeout: 20_000 }).toBeGreaterThan(0);
    expect(String(await cache.get('idol'))).toBe('x');
    const source = { key: 'loaded', load: () => 'once' };
    await expect
      .poll(
        async () => {
          const { hotReads } = cache.stats();
          for (let read = 0; read < 100; read++) await cache.getOrSet(source);
          return cache.stats().hotReads - hotReads;
        },
        { timeout: 20_000 },
      )
      .toBeGreaterThan(50);
  });

  test.skipIf(redisServerIsMissing())('works with a server without hot key support', async () => {
    await using server = await startRedisServer();
    await using cache = await connect({
      seeds: [`127.0.0.1:${server.port}`],
      ...CALM,
      hotLag: '1s',
    });
    await cache.set('k', 'v');
    expect(String(await cache.get('k'))).toBe('v');
    expect(cache.status()).toMatchObject([{ state: 'connected' }]);
    expect(cache.stats()).toMatchObject({ failures: 0, hotReads: 0 });
  });
});
