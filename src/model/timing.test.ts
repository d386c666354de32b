import fc from 'fast-check';
import { expect, test } from 'vitest';
import { grantedMs, heldMs, LEASE_TIMES, timingOf, TIMING, type LeaseTimes } from './timing.ts';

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
