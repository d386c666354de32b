import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { asEpoch, LEASE_TIMES } from '../../model/index.ts';
import { Lease, LEASE_RULES, type LeaseRules } from './lease.ts';

const { leaseMs, marginMs } = LEASE_TIMES;
const EPOCH = asEpoch(3);

interface Beat {
  /** Real time since the previous heartbeat. */
  readonly afterUs: number;
  readonly thereUs: number;
  readonly backUs: number;
  readonly isLost: boolean;
}

const beat: fc.Arbitrary<Beat> = fc.record({
  afterUs: fc.integer({ min: 0, max: 2_000_000 }),
  thereUs: fc.integer({ min: 0, max: 1_500_000 }),
  backUs: fc.integer({ min: 0, max: 1_500_000 }),
  isLost: fc.boolean(),
});

/** Clock rate relative to real time. The margin covers 10% drift in either direction. */
const rate = fc.integer({ min: 901, max: 1099 }).map((thousandths) => thousandths / 1000);

/**
 * Runs a node and a leader with independent clocks over a network with arbitrary delays.
 *
 * @returns how long, in real time, the node held its lease past the leader's timeout
 */
function overlapUs(
  beats: readonly Beat[],
  nodeRate: number,
  leaderRate: number,
  leaseMsHere: number,
  rules: LeaseRules,
): number {
  const lease = new Lease(rules);
  let sentUs = 1;
  let lastReceivedUs = -Infinity;
  const answers = beats.map(({ afterUs, thereUs, backUs, isLost }) => {
    sentUs += afterUs;
    lastReceivedUs = Math.max(lastReceivedUs, sentUs + thereUs);
    return { sentUs, arrivesUs: sentUs + thereUs + backUs, isLost };
  });
  for (const { sentUs: sent, arrivesUs, isLost } of answers) {
    if (isLost) continue;
    lease.answered({
      sentAtUs: sent * nodeRate,
      receivedAtUs: arrivesUs * nodeRate,
      answerEpoch: EPOCH,
      ownEpoch: EPOCH,
      leaseMs: leaseMsHere,
    });
  }
  const nodeUntilUs = lease.untilUs / nodeRate;
  const leaderUntilUs = lastReceivedUs + ((leaseMs + marginMs) * 1000) / leaderRate;
  return nodeUntilUs - leaderUntilUs;
}

const run = (leaseMsHere: number, rules: LeaseRules = LEASE_RULES) =>
  fc.property(
    fc.array(beat, { minLength: 1, maxLength: 12 }),
    rate,
    rate,
    (beats, nodeRate, leaderRate) =>
      overlapUs(beats, nodeRate, leaderRate, leaseMsHere, rules) <= 0,
  );

describe('a lease', () => {
  test('expires before the leader declares the node dead, under any delay and drift', () => {
    fc.assert(run(leaseMs - marginMs), { numRuns: 2000 });
  });

  test.each<[string, number, Partial<LeaseRules>]>([
    ['counts from the receipt', leaseMs - marginMs, { countsFromUs: (it) => it.receivedAtUs }],
    ['takes no margin off', leaseMs, {}],
  ])("that %s can outlast the leader's timeout", (_, leaseMsHere, wrong) => {
    const found = fc.check(run(leaseMsHere, { ...LEASE_RULES, ...wrong }), { numRuns: 2000 });
    expect(found.failed).toBe(true);
  });

  const heartbeat = {
    sentAtUs: 5000,
    receivedAtUs: 6000,
    answerEpoch: EPOCH,
    ownEpoch: EPOCH,
    leaseMs: 900,
  };

  test('is held up to, but not at, its expiry time', () => {
    const lease = new Lease();
    expect(lease.isHeld(0)).toBe(false);
    lease.answered(heartbeat);
    expect(lease.isHeld(904_999)).toBe(true);
    expect(lease.isHeld(905_000)).toBe(false);
  });

  test('is not shortened by a late response to an earlier heartbeat', () => {
    const lease = new Lease();
    lease.answered(heartbeat);
    lease.answered({ ...heartbeat, sentAtUs: 1000, receivedAtUs: 7000 });
    expect(lease.untilUs).toBe(905_000);
  });

  test('is not renewed by a response with a newer map epoch', () => {
    const lease = new Lease();
    lease.answered({ ...heartbeat, answerEpoch: asEpoch(4) });
    expect(lease.untilUs).toBe(0);
  });

  test.each([
    { lagUs: 0, dueMs: 2000 },
    { lagUs: 800_000, dueMs: 2900 },
    { lagUs: 9_000_000, dueMs: 8500 },
  ])('is awaited for $dueMs ms after a stall, with a lag of $lagUs', ({ lagUs, dueMs }) => {
    const lease = new Lease();
    lease.answered(heartbeat);
    lease.tick(6000);
    expect(lease.dueMs(20_000_000, lagUs)).toBe(dueMs);
    expect(lease.dueMs(20_100_000, lagUs)).toBe(dueMs - 100);
  });

  test('is not awaited past its due time because of rounding', () => {
    for (let lagUs = 600_000; lagUs < 600_100; lagUs += 1) {
      const lease = new Lease();
      lease.answered(heartbeat);
      let nowUs = 20_000_000;
      const endUs = nowUs + Math.round(lease.dueMs(nowUs, lagUs) * 1000);
      for (; nowUs < endUs; nowUs += 100_000) lease.tick(nowUs);
      expect(lease.dueMs(endUs, lagUs), `a lag of ${lagUs}`).toBe(0);
    }
  });

  test('cannot be renewed once released', () => {
    const lease = new Lease();
    lease.answered(heartbeat);
    lease.giveUp();
    lease.answered({ ...heartbeat, sentAtUs: 7000, receivedAtUs: 8000 });
    expect(lease.isHeld(1)).toBe(false);
  });
});
