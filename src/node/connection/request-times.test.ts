import { describe, expect, test } from 'vitest';
import { RecentTimes } from '../observability/reports/recent-times.ts';
import { QueuedReads, RequestTimes } from './request-times.ts';
import { FIRST_EPOCH, NodeWorld } from '../../../test/harness/simulated/node.ts';

/** The median request latencies in an INFO reply, by command name. */
function halves(info: string): Record<string, number> {
  const lines = info.matchAll(/^request_percentiles_usec_(\w+):p50=([\d.]+)/gm);
  return Object.fromEntries([...lines].map(([, name, us]) => [name, Number(us)]));
}

describe('request latency', () => {
  test('lasts until the reply is sent, including the wait for a replica', () => {
    const world = new NodeWorld({ isReplicated: true, ack: 'replica' });
    world.run(5000);
    world.lead(3);
    world.run(1);
    world.request('SET', 'key', 'value');
    world.run(500);
    world.follow([0], FIRST_EPOCH);
    expect(world.received).toEqual([]);
    world.ack(world.sent('DATA', 0)[0]);
    world.run(1);
    world.request('INFO', 'latencystats');
    world.run(1);
    const [reply, info] = world.received;
    expect(reply).toBe('+OK\r\n');
    const { set } = halves(info);
    expect(set).toBeGreaterThan(480_000);
    expect(set).toBeLessThan(530_000);
    expect(info).toMatch(/latency_percentiles_usec_set:p50=1\.0/);
  });

  test('is cleared by CONFIG RESETSTAT', () => {
    const world = new NodeWorld();
    world.request('GET', 'key');
    world.run(1);
    world.request('CONFIG', 'RESETSTAT');
    world.request('INFO', 'latencystats');
    world.run(1);
    expect(world.received[0]).toBe('$-1\r\n');
    expect(halves(world.received.slice(1).join(''))).toEqual({});
  });
});

const GET = { fullName: 'get' };
const SET = { fullName: 'set' };

/** Simulates socket reads from one client, each with the given commands. */
class Reads {
  nowUs = 0;
  readonly times = new RequestTimes({ monotonicUs: () => this.nowUs, wallUs: () => 0 });

  add(count: number, tookUs: number, commands: ReadonlyArray<{ fullName: string }>): void {
    for (let read = 0; read < count; read++) {
      const timed = this.times.read(undefined);
      this.nowUs += tookUs;
      for (const command of commands) timed?.replied(command);
      timed?.answered();
    }
  }
}

test('one read in eight is timed, without bias between alternating clients', () => {
  const reads = new Reads();
  for (let round = 0; round < 4000; round++) {
    for (const tookUs of [10, 1000]) reads.add(1, tookUs, [GET, { fullName: 'ping' }, GET, SET]);
  }
  const { get, set } = reads.times;
  expect(get.timings.count).toBe(2 * set.timings.count);
  expect(set.timings.count / 8000).toBeCloseTo(1 / 8, 3);
  const short = get.timings.cumulative(5).at(-1)?.count ?? 0;
  expect(short / get.timings.count).toBeCloseTo(0.5, 1);
});

test('queued reads keep their weight, also beyond the number that are kept apart', () => {
  const { times } = new Reads();
  const [queued, count, bytes] = [new QueuedReads(), 8000, 20];
  for (let read = 0; read < count; read++) queued.add(times.read(undefined), bytes);
  const timed = Array.from({ length: count }, (_, at) =>
    queued.next((count - 1 - at) * bytes, undefined),
  ).filter((read) => read !== undefined);
  expect([timed.length, new Set(timed).size]).toEqual([count / 8, 128]);
});

test('reports to the leader cover the last 30 s, and an idle period is reported once', () => {
  const reads = new Reads();
  const recent = new RecentTimes(reads.times, 0);
  const report = () => {
    reads.nowUs += 15_000_000;
    return recent.due(reads.nowUs);
  };
  expect(report()).toBeUndefined();
  reads.add(800, 100, [GET]);
  expect(recent.due(reads.nowUs)).toBeUndefined();
  expect(report()).toMatchObject({ get: { p50Us: expect.closeTo(100, -1) as number }, set: null });
  reads.add(80, 5000, [GET]);
  // One in eleven is slow.
  expect(report()?.get?.p50Us).toBeLessThan(110);
  reads.add(80, 5000, [GET]);
  const { p50Us = 0, p99Us = 0 } = report()?.get ?? {};
  expect(p50Us).toBeGreaterThan(4700);
  expect(p99Us).toBeLessThan(5300);
  const idle = Array.from({ length: 4 }, report);
  expect(idle.slice(1)).toEqual([{ get: null, set: null }, undefined, undefined]);
  reads.add(800, 100, [GET]);
  reads.times.reset();
  reads.add(800, 900, [GET]);
  expect(report()?.get?.p50Us).toBeGreaterThan(850);
});
