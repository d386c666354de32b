import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LEASE_TIMES, nodeIdOfName } from '../../model/index.ts';
import { LAG_WINDOW_MS } from '../../base/runtime/index.ts';
import { Leases } from './leases.ts';
import { CONTROLLER_RULES } from '../rules.ts';
import { heartbeatFrom } from './test-support.ts';

const node = nodeIdOfName('a');
const HELD_US = (LEASE_TIMES.leaseMs + LEASE_TIMES.marginMs) * 1000;
const PATIENCE_US_MAX = 8_000_000;
const TICK_US = 50_000;

const heartbeat = (bootId: string) => heartbeatFrom(node, { bootId });

describe('a node', () => {
  test('is dead after a silence of one lease plus margin, not before, and stays dead', () => {
    const gaps = fc.array(fc.integer({ min: 1, max: 1500 }), { minLength: 1, maxLength: 20 });
    fc.assert(
      fc.property(gaps, (gapsMs) => {
        const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
        leases.registered(node, 'one', 0, 'a');
        let heardUs = 0;
        let isDead = false;
        let nowUs = 0;
        for (const gapMs of gapsMs) {
          const nextUs = nowUs + gapMs * 1000;
          for (; nowUs + TICK_US <= nextUs; nowUs += TICK_US) {
            leases.tick(nowUs);
            isDead ||= nowUs >= heardUs + HELD_US;
            expect(leases.isAlive(node)).toBe(!isDead);
          }
          expect(leases.heard(heartbeat('one'), nowUs)).toBe(!isDead);
          leases.disconnected(node, nowUs);
          if (!isDead) heardUs = nowUs;
        }
      }),
    );
  });

  test('is declared dead in the millisecond in which its lease expires', () => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: TICK_US }), (heardUs) => {
        const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
        leases.registered(node, 'one', heardUs, 'a');
        let nowUs = TICK_US;
        while (leases.isAlive(node)) {
          nowUs += leases.nextTickMs(nowUs) * 1000;
          leases.tick(nowUs);
        }
        expect(Math.floor((nowUs - heardUs - HELD_US) / 1000)).toBe(0);
      }),
    );
  });

  /** Expects the node to be alive until `untilUs`, and dead at that time. */
  function expectDeathAt(leases: Leases, fromUs: number, untilUs: number, lagUs = 0): void {
    for (let us = fromUs; us < untilUs; us += TICK_US) leases.tick(us, lagUs);
    expect(leases.isAlive(node)).toBe(true);
    leases.tick(untilUs, lagUs);
    expect(leases.isAlive(node)).toBe(false);
  }

  test('is given more time while heartbeats are late, unless it has disconnected', () => {
    const late = (): Leases => {
      const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
      leases.registered(node, 'one', 0, 'a');
      leases.heard(heartbeat('one'), 0);
      for (let us = 0; us < 600_000; us += TICK_US) leases.tick(us);
      leases.heard(heartbeat('one'), 600_000);
      return leases;
    };
    expectDeathAt(late(), 600_000, 600_000 + HELD_US + 3 * 350_000);
    const closed = late();
    closed.disconnected(node, 600_000);
    expectDeathAt(closed, 600_000, 600_000 + HELD_US);
    const calm = late();
    const longAfterUs = 600_000 + LAG_WINDOW_MS * 1000;
    for (let us = 600_000; us <= longAfterUs; us += TICK_US) {
      calm.tick(us);
      if (us % 250_000 === 0) calm.heard(heartbeat('one'), us);
    }
    calm.heard(heartbeat('one'), longAfterUs);
    expectDeathAt(calm, longAfterUs, longAfterUs + HELD_US);
  });

  test('is given more time if it was late before it announced a script', () => {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
    leases.registered(node, 'one', 0, 'a');
    leases.heard(heartbeat('one'), 0);
    for (let us = 0; us < 600_000; us += TICK_US) leases.tick(us);
    leases.busy({ id: node, forMs: 10_000 }, 600_000);
    leases.heard(heartbeat('one'), 600_000);
    expectDeathAt(leases, 600_000, 600_000 + HELD_US + 3 * 350_000);
  });

  /** A new leader that has immediately heard from the nodes on the other machines. */
  function elected(
    atUs: number,
    lagsMs: readonly number[] = [0],
    leaderlessSinceUs = atUs,
  ): Leases {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, atUs, leaderlessSinceUs);
    leases.inherited(node, 'one', 'a');
    for (const [index, stalledMs] of lagsMs.entries()) {
      const id = nodeIdOfName(`other${index}`);
      leases.inherited(id, 'one', id);
      leases.heard({ ...heartbeat('one'), id, heldUpMs: stalledMs }, atUs);
    }
    return leases;
  }

  test('is given three times the lag that two machines report to a new leader, capped', () => {
    const lagsMs = fc.array(
      fc.integer({ min: 2, max: 200 }).map((steps) => steps * 50),
      { minLength: 1, maxLength: 4 },
    );
    fc.assert(
      fc.property(lagsMs, (reportedMs) => {
        const sharedMs = reportedMs.toSorted((one, other) => other - one).at(1) ?? 0;
        const moreUs = Math.min(3000 * sharedMs, PATIENCE_US_MAX);
        expectDeathAt(elected(0, reportedMs), 0, HELD_US + moreUs);
      }),
    );
  });

  test('is not given more time because others were slow to find a new leader', () => {
    const leases = elected(0, []);
    const others = ['b', 'c'].map(nodeIdOfName);
    for (const id of others) leases.inherited(id, 'one', id);
    for (let us = 0; us < 900_000; us += TICK_US) leases.tick(us);
    for (const id of others) leases.heard({ ...heartbeat('one'), id }, 900_000);
    expectDeathAt(leases, 900_000, HELD_US);
  });

  test.each([
    { isUnreachable: true, untilUs: HELD_US },
    { isUnreachable: false, untilUs: 400_000 + HELD_US + 3 * 500_000 },
  ])(
    'is timed from the loss of the old leader only if it is unreachable: %j',
    ({ isUnreachable, untilUs }) => {
      const leases = elected(400_000, [500, 500], 0);
      leases.probed(node, isUnreachable ? 'unreachable' : 'open', 400_000);
      expectDeathAt(leases, 400_000, untilUs);
    },
  );

  test('gets no extra time for a script once its machine is unreachable', () => {
    const leases = elected(0);
    leases.heard(heartbeat('one'), 0);
    leases.busy({ id: node, forMs: 10_000 }, 0);
    expect(leases.suspects(600_000)).toEqual([node]);
    leases.probed(node, 'unreachable', 0);
    expectDeathAt(leases, 0, HELD_US);
  });

  test('that sent a heartbeat during a probe is not considered unreachable', () => {
    const leases = elected(0);
    leases.heard(heartbeat('one'), TICK_US);
    leases.probed(node, 'unreachable', 0);
    expectDeathAt(leases, TICK_US, TICK_US + HELD_US + 3 * 500_000, 500_000);
  });

  test('is not given more time for a stall reported to a long-standing leader', () => {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
    const nowUs = LAG_WINDOW_MS * 1000;
    for (let us = 0; us <= nowUs; us += TICK_US) leases.tick(us);
    leases.registered(node, 'one', nowUs, 'a');
    leases.heard({ ...heartbeat('one'), heldUpMs: 5000 }, nowUs);
    expectDeathAt(leases, nowUs, nowUs + HELD_US);
  });

  test('is waited for while most nodes have not reached a new leader, unless restarted', () => {
    const alone = (): Leases => {
      const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
      leases.inherited(node, 'one', 'a');
      leases.applied(node, 'one');
      return leases;
    };
    expectDeathAt(alone(), 0, HELD_US + PATIENCE_US_MAX);
    const restarted = alone();
    restarted.applied(node, 'two');
    expectDeathAt(restarted, 0, HELD_US);
  });

  test('that disconnects from a stalled leader is still given more time', () => {
    const leases = elected(0);
    leases.heard(heartbeat('one'), 0);
    leases.disconnected(node, 600_000);
    expectDeathAt(leases, 600_000, HELD_US + 3 * 550_000, 550_000);
  });

  test.each([
    { isConnected: true, moreUs: 3 * 900_000 },
    { isConnected: false, moreUs: 0 },
  ])('is given more time by a leader that lags: %j', ({ isConnected, moreUs }) => {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
    leases.registered(node, 'one', 0, 'a');
    if (!isConnected) leases.disconnected(node, 0);
    expectDeathAt(leases, 0, HELD_US + moreUs, 900_000);
  });

  test('is not declared dead by a starved leader, until that has had CPU for a lease', () => {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
    leases.registered(node, 'one', 0, 'a');
    const endUs = 60_000_000;
    for (let us = 0; us <= endUs; us += TICK_US) {
      leases.tick(us, 1_600_000);
      leases.disconnected(node, us);
      leases.probed(node, 'open', us);
    }
    expectDeathAt(leases, endUs, endUs + HELD_US);
  });

  test('that an earlier leader registered is given the full grace period', () => {
    const leases = elected(5_000_000);
    for (let us = 5_000_000; us < 5_000_000 + HELD_US; us += TICK_US) leases.tick(us);
    expect(leases.isAlive(node)).toBe(true);
    leases.tick(5_000_000 + HELD_US);
    expect(leases.isAlive(node)).toBe(false);
  });

  test.each(['inherited', 'registered'] as const)(
    'that is %s but has sent no heartbeat is also given more time by a stalled leader',
    (how) => {
      const leases = elected(0);
      if (how === 'registered') leases.registered(node, 'one', 0, 'a');
      expectDeathAt(leases, 600_000, HELD_US + 3 * 550_000, 550_000);
    },
  );

  test('has its heartbeats accepted only with the registered boot ID', () => {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
    expect(leases.heard(heartbeat('one'), 0)).toBe(false);
    leases.registered(node, 'one', 0, 'a');
    expect(leases.heard(heartbeat('two'), 0)).toBe(false);
    expect(leases.heard(heartbeat('one'), 0)).toBe(true);
    expect(leases.isAliveAs(node, 'two')).toBe(false);
  });

  test('that is stored as dead cannot renew its lease, but lives until it expires', () => {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
    leases.registered(node, 'one', 0, 'a');
    leases.heard(heartbeat('one'), 100_000);
    leases.expire(node);
    expect(leases.heard(heartbeat('one'), 200_000)).toBe(false);
    for (let us = 0; us < 100_000 + HELD_US; us += TICK_US) leases.tick(us);
    expect(leases.isAlive(node)).toBe(true);
    leases.tick(100_000 + HELD_US);
    expect(leases.isAlive(node)).toBe(false);
  });

  test('that releases its lease is dead at once', () => {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
    leases.registered(node, 'one', 0, 'a');
    leases.left(node, 'two');
    expect(leases.isAlive(node)).toBe(true);
    leases.left(node, 'one');
    expect(leases.isAlive(node)).toBe(false);
  });

  test('is not declared dead by a leader that was itself paused', () => {
    const leases = new Leases(LEASE_TIMES, CONTROLLER_RULES, 0);
    leases.registered(node, 'one', 0, 'a');
    leases.tick(TICK_US);
    leases.tick(10_000_000);
    expect(leases.isAlive(node)).toBe(true);
    expect(leases.heard(heartbeat('one'), 10_000_000)).toBe(true);
    expectDeathAt(leases, 10_000_000, 10_000_000 + HELD_US + PATIENCE_US_MAX);
  });
});
