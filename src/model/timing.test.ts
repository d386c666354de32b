import fc from 'fast-check';
import { expect, test } from 'vitest';
import { grantedMs, heldMs, LEASE_TIMES, timingOf, TIMING, type LeaseTimes } from './timing.ts';

/** From leases that are as short as may be to long ones, with heartbeats enough in each. */
const times: fc.Arbitrary<LeaseTimes> = fc.integer({ min: 500, max: 60_000 }).map((leaseMs) => ({
  leaseMs,
  marginMs: leaseMs / 10,
  heartbeatMs: leaseMs / 4,
}));

test('waits keep their order, however long a lease is', () => {
  fc.assert(
    fc.property(times, (of) => {
      const timing = timingOf(of);
      // Another meta leader stands before the leases of the one before end.
      const electedMs = 2 * timing.electionTimeoutMs;
      expect(of.heartbeatMs + electedMs).toBeLessThan(grantedMs(of));
      expect(timing.raftHeartbeatMs * 3).toBeLessThan(timing.electionTimeoutMs);
      // Whoever waits for a failover waits until the old primary is surely over, and longer.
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
    raftHeartbeatMs: 60,
    leaseDueMs: 500,
    failoverMs: 2000,
    leaderlessMs: 3000,
    mapAgainMs: 250,
  });
});
