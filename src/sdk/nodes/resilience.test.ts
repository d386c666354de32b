import { describe, expect, test } from 'vitest';
import type { Reply } from '../../base/resp/index.ts';
import { Attempts } from './attempts.ts';
import { Breaker } from './breaker.ts';
import { Budget } from './budget.ts';
import { Latencies } from './latencies.ts';
import type { CacheOptions } from '../options.ts';
import { Caller, allSlotsAt, countTimers, scripted, slotsAt } from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';

describe('a call, in simulation', () => {
  /** A caller for a scripted node that serves all slots by default. */
  function callerOf(
    answer: (args: readonly string[], port: number) => string,
    slots = allSlotsAt(7400),
    options: Partial<CacheOptions> = {},
  ) {
    const asked = { maps: 0, calls: 0 };
    const { program, seen } = scripted(
      (args, port) => {
        const isMap = args[0] === 'CLUSTER';
        asked[isMap ? 'maps' : 'calls']++;
        return isMap ? slots : answer(args, port);
      },
      { ports: [7400, 7401] },
    );
    const world = new SdkWorld({ program });
    const { runtime, running } = countTimers(world.runtime);
    const caller = new Caller(world, options, runtime);
    world.run(50);
    const attempts = (hedges: boolean): Attempts => new Attempts(runtime, caller.router, hedges);
    return { world, seen, asked, attempts, running };
  }

  const ask = (attempts: Attempts, isRead: boolean, timeoutMs = 250): { result: unknown } => {
    const outcome: { result: unknown } = { result: undefined };
    const question = { key: 'k', args: [isRead ? 'GET' : 'INCR', 'k'], timeoutMs, isRead };
    const settle = (result: Reply | Error): void => {
      if (outcome.result !== undefined) throw new Error('it was settled twice');
      outcome.result = result;
    };
    attempts.call(question, settle, settle);
    return outcome;
  };

  test.each([true, false])('is retried after CLUSTERDOWN (read: %s)', (isRead) => {
    let refusals = 2;
    const { world, attempts } = callerOf(() =>
      refusals-- > 0 ? '-CLUSTERDOWN The cluster is down\r\n' : ':7\r\n',
    );
    const outcome = ask(attempts(false), isRead, 2_000);
    world.run(1_000);
    expect(outcome.result).toBe(7);
  });

  test('that may have been executed is retried only if it is a read', () => {
    for (const [isRead, expected] of [
      [true, 7],
      [false, expect.objectContaining({ code: 'ERR_CACHECTL_CONNECT' })],
    ] as const) {
      let losses = 1;
      const { world, seen, attempts } = callerOf(() => {
        if (losses-- <= 0) return ':7\r\n';
        for (const connection of seen.open.get(7400) ?? []) connection.destroy();
        return '';
      });
      const outcome = ask(attempts(false), isRead, 2_000);
      world.run(1_500);
      expect(outcome.result).toEqual(expected);
    }
  });

  test('is not retried after a permanent error or over the in-flight limit', () => {
    const slots = slotsAt([0, 0, 7401], [1, 16_383, 7400]);
    const { world, asked, attempts } = callerOf(() => '-ERR no\r\n', slots, {
      callsPerNodeMax: 1,
    });
    const own = attempts(false);
    const outcomes = [ask(own, true), ask(own, true)];
    world.run(300);
    expect(outcomes.map(({ result }) => result)).toEqual([
      expect.objectContaining({ code: 'ERR_CACHECTL_SERVER' }),
      expect.objectContaining({ code: 'ERR_CACHECTL_OVERLOADED' }),
    ]);
    expect(asked).toEqual({ maps: 1, calls: 1 });
  });

  test('does not wait for a failover if there is no other node, or its node is only slow', () => {
    const two = slotsAt([0, 0, 7401], [1, 16_383, 7400]);
    for (const [slots, isAlone] of [
      [allSlotsAt(7400), true],
      [two, false],
    ] as const) {
      const { world, attempts } = callerOf(() => '', slots);
      const own = attempts(false);
      if (isAlone) world.node.kill();
      for (let call = 0; call < 20; call++) ask(own, false);
      world.run(260);
      const late = ask(own, false, 2_000);
      world.run(1_000);
      expect(late.result).toMatchObject({ code: 'ERR_CACHECTL_CONNECT' });
      expect(own.retries).toBeGreaterThan(0);
      expect(own.takeovers).toBe(0);
    }
  });

  test('is retried within its timeout, under a retry budget of 10% of calls', () => {
    const { world, seen, attempts } = callerOf(() => '-CLUSTERDOWN The cluster is down\r\n');
    const own = attempts(false);
    const before = seen.requests;
    const outcomes = Array.from({ length: 400 }, () => {
      const outcome = ask(own, true);
      world.run(1);
      return outcome;
    });
    world.run(251);
    for (const { result } of outcomes)
      expect(result).toMatchObject({ code: 'ERR_CACHECTL_SERVER' });
    expect(own.retries).toBeGreaterThan(20);
    expect(own.retries).toBeLessThanOrEqual(60);
    expect(seen.requests - before).toBeLessThan(480);
  });

  test('waits for a failover within its timeout, for a few seconds at most', () => {
    /** Nothing listens on this port. */
    let owner = 7402;
    const { program } = scripted(
      ([name]) => (name === 'CLUSTER' ? slotsAt([0, 0, 7400], [1, 16_383, owner]) : ':7\r\n'),
      { ports: [7400, 7401] },
    );
    const world = new SdkWorld({ program });
    const { router } = new Caller(world);
    world.run(5_000);
    const own = new Attempts(world.runtime, router, false);
    const calls = (timeoutMs: number) =>
      Array.from({ length: 300 }, (_, call) => ask(own, call % 2 === 0, timeoutMs));
    const [patient, hasty] = [calls(2_000), calls(250)];
    world.run(251);
    for (const { result } of hasty) expect(result).toMatchObject({ code: 'ERR_CACHECTL_CONNECT' });
    world.run(750);
    owner = 7401;
    world.run(800);
    expect(new Set(patient.map(({ result }) => result))).toEqual(new Set([7]));
    owner = 7402;
    world.run(300);
    for (let second = 0; second < 5; second++) {
      calls(10);
      world.run(1_000);
    }
    const late = calls(2_000);
    world.run(5);
    // All fail fast, except those that the retry budget covers.
    expect(late.filter(({ result }) => result !== undefined).length).toBeGreaterThan(200);
  });

  test('that is waiting for a retry fails when the client is closed', () => {
    const { world, attempts } = callerOf(() => '-CLUSTERDOWN The cluster is down\r\n');
    const own = attempts(false);
    const outcome = ask(own, true, 10_000);
    world.run(3);
    expect(outcome.result).toBeUndefined();
    own.close();
    expect(outcome.result).toMatchObject({ code: 'ERR_CACHECTL_SERVER' });
  });

  test('that reads is hedged to a replica when the primary is slower than usual', () => {
    const replica = '*2\r\n$4\r\nnode\r\n:7401\r\n';
    const slots = `*1\r\n*4\r\n:0\r\n:16383\r\n*2\r\n$4\r\nnode\r\n:7400\r\n${replica}`;
    let isSlow = false;
    let copies = 0;
    const { world, attempts } = callerOf((args, port) => {
      if (args[0] === 'READONLY') return '+OK\r\n';
      if (port === 7401) copies++;
      return isSlow && port === 7400 ? '' : `:${port}\r\n`;
    }, slots);
    const own = attempts(true);
    for (let call = 0; call < 200; call++) {
      ask(own, true);
      world.run(1);
    }
    expect(copies).toBe(0);
    isSlow = true;
    const hedged = ask(own, true);
    world.run(20);
    expect(hedged.result).toBe(7401);
    const others = Array.from({ length: 100 }, () => ask(own, true));
    world.run(300);
    expect(others.filter(({ result }) => result === 7401).length).toBeLessThanOrEqual(6);
    expect(own.hedges).toBe(copies);
    expect(ask(own, false).result).toBeUndefined();
  });
});

test('a breaker opens when most calls are overdue, probes, and closes on a reply', () => {
  const breaker = new Breaker();
  for (let call = 0; call < 19; call++) breaker.overdue(call);
  expect(breaker.isOpen).toBe(false);
  breaker.overdue(20);
  expect([breaker.isOpen, breaker.allows(100)]).toEqual([true, false]);
  expect([breaker.allows(600_000), breaker.allows(600_001)]).toEqual([true, false]);
  breaker.overdue(700_000);
  expect(breaker.allows(1_700_000)).toBe(true);
  breaker.answered();
  expect([breaker.isOpen, breaker.allows(1_700_001)]).toEqual([false, true]);
  for (let call = 0; call < 100; call++) breaker.answered();
  for (let call = 0; call < 50; call++) breaker.overdue(1_800_000);
  expect(breaker.isOpen).toBe(false);
});

test('a budget allows a fraction of calls, plus an initial reserve', () => {
  const budget = new Budget(0.1, 3);
  const taken = (): number =>
    Array.from({ length: 10 }, () => budget.take()).filter(Boolean).length;
  expect([taken(), taken()]).toEqual([3, 0]);
  for (let call = 0; call < 21; call++) budget.earn();
  expect(taken()).toBe(2);
});

test('latencies estimate the 95th percentile', () => {
  const latencies = new Latencies();
  for (let call = 0; call < 1_000; call++) latencies.add(call % 20 === 0 ? 90 : 2);
  expect(latencies.p95Ms).toBeLessThanOrEqual(90);
  expect(latencies.p95Ms).toBeGreaterThanOrEqual(2);
  for (let call = 0; call < 1_000; call++) latencies.add(call % 100);
  expect(Math.abs((latencies.p95Ms ?? 0) - 95)).toBeLessThanOrEqual(2);
});
