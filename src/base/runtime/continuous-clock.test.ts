import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ContinuousClock } from './continuous-clock.ts';

/** What happens to a machine between two clock readings, in milliseconds. */
interface Span {
  readonly awakeMs: number;
  /** Time suspended, during which only the wall clock advances. */
  readonly asleepMs: number;
  /** The step applied to the wall clock. */
  readonly stepMs: number;
}

const span = (stepMs: fc.Arbitrary<number>): fc.Arbitrary<Span> =>
  fc.record({ awakeMs: fc.nat(2000), asleepMs: fc.nat(5000), stepMs });

/** A machine whose clocks behave like Node's: the wall clock has millisecond resolution. */
class Machine {
  monotonic = 12_345;
  wall = 1_700_000_000_000_999;
  readonly clock = new ContinuousClock({
    monotonicUs: () => this.monotonic,
    wallUs: () => Math.floor(this.wall / 1000) * 1000,
  });

  proceed({ awakeMs, asleepMs, stepMs }: Span): void {
    this.monotonic += awakeMs * 1000 + 7;
    this.wall += (awakeMs + asleepMs + stepMs) * 1000 + 7;
  }
}

test('counts time awake and suspended, to the resolution of the wall clock', () => {
  fc.assert(
    fc.property(fc.array(span(fc.constant(0))), (spans) => {
      const machine = new Machine();
      const beganUs = machine.clock.monotonicUs();
      let trueUs = 0;
      for (const each of spans) {
        machine.proceed(each);
        trueUs += (each.awakeMs + each.asleepMs) * 1000 + 7;
        const countedUs = machine.clock.monotonicUs() - beganUs;
        expect(Math.abs(countedUs - trueUs)).toBeLessThanOrEqual(1000);
      }
    }),
  );
});

test('never undercounts or goes backwards when it observes wall clock steps', () => {
  const steps = span(fc.integer({ min: -100_000, max: 100_000 }));
  fc.assert(
    fc.property(fc.array(steps), (spans) => {
      const machine = new Machine();
      let beforeUs = machine.clock.monotonicUs();
      for (const { awakeMs, asleepMs, stepMs } of spans) {
        machine.proceed({ awakeMs: 0, asleepMs: 0, stepMs });
        const setUs = machine.clock.monotonicUs();
        expect(setUs).toBeGreaterThanOrEqual(beforeUs);
        machine.proceed({ awakeMs, asleepMs, stepMs: 0 });
        const nowUs = machine.clock.monotonicUs();
        // The tolerance covers undetectably small backward steps and millisecond rounding.
        expect(nowUs - setUs).toBeGreaterThanOrEqual((awakeMs + asleepMs) * 1000 - 6000);
        beforeUs = nowUs;
      }
    }),
  );
});

test('does not jump when the wall clock is set back', () => {
  const machine = new Machine();
  const beganUs = machine.clock.monotonicUs();
  machine.proceed({ awakeMs: 10, asleepMs: 0, stepMs: -3_600_000 });
  expect(machine.clock.monotonicUs() - beganUs).toBe(10_007);
});

test('returns the cached time while the wall clock reading is unchanged', () => {
  const machine = new Machine();
  const wallUs = machine.clock.wallUs();
  const nowUs = machine.clock.at(wallUs);
  machine.monotonic += 900;
  expect(machine.clock.at(wallUs)).toBe(nowUs);
  machine.monotonic += 100;
  expect(machine.clock.at(wallUs + 1000)).toBe(nowUs + 1000);
});
