import fc from 'fast-check';
import { expect, test } from 'vitest';
import { nodeIdOfName } from './node-record.ts';
import {
  grantedMs,
  heartbeatEarlyMs,
  heldMs,
  LEASE_TIMES,
  timingOf,
  TIMING,
  type LeaseTimes,
} from './timing.ts';

/** Leases from the minimum to long ones, each with enough heartbeats. */
const times: fc.Arbitrary<LeaseTimes> = fc.integer({ min: 500, max: 60_000 }).map((leaseMs) => ({
  leaseMs,
  marginMs: leaseMs / 10,
  heartbeatMs: leaseMs / 4,
}));

test('timeouts keep their relative order for any lease duration', () => {
  fc.assert(
    fc.property(times, (of) => {
      const timing = timingOf(of);
      // A new meta leader is elected before the previous leader's leases expire.
      const electedMs = 2 * timing.electionTimeoutMs;
      expect(of.heartbeatMs + electedMs).toBeLessThan(grantedMs(of));
      expect(timing.raftHeartbeatMs * 3).toBeLessThan(timing.electionTimeoutMs);
      // The failover timeout is longer than the old primary's lease can last.
      expect(timing.failoverMs).toBeGreaterThan(heldMs(of));
      expect(timing.leaderlessMs).toBeGreaterThan(electedMs + heldMs(of));
      expect(timing.leaseDueMs).toBeGreaterThanOrEqual(of.heartbeatMs);
      expect(timing.mapAgainMs).toBeLessThan(heldMs(of));
    }),
  );
});

test('at the defaults a dead primary is replaced after about a second', () => {
  expect([grantedMs(LEASE_TIMES), heldMs(LEASE_TIMES)]).toEqual([900, 1100]);
  expect(TIMING).toEqual({
    electionTimeoutMs: 300,
    raftHeartbeatMs: 85,
    leaseDueMs: 500,
    failoverMs: 2000,
    leaderlessMs: 3000,
    mapAgainMs: 250,
  });
});

test.each([3, 32, 33, 200, 1000])('%i nodes send their heartbeats in small bursts', (nodes) => {
  const ids = Array.from({ length: nodes }, (_, at) => nodeIdOfName(`n${at}`));
  const bursts = Map.groupBy(ids, (id) => heartbeatEarlyMs(id, nodes, LEASE_TIMES.heartbeatMs));
  expect(bursts.size).toBe(Math.ceil(nodes / 32));
  expect(Math.max(...Array.from(bursts.values(), ({ length }) => length))).toBeLessThan(64);
});
