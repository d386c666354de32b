import { expect, test } from 'vitest';
import { SimWorld } from '../../../test/harness/simulated/world.ts';
import { NO_STEP } from '../change/index.ts';
import { ClusterState } from '../fleet/index.ts';
import { applyTo, putNode, watchOf } from '../fleet/test-support.ts';
import { LoopSchedule } from './schedule.ts';

/** The times in ms at which a loop is stepped, if a report arrives in each of the first 100 ms. */
function stepsWith(nodes: number): number[] {
  const [world, state] = [new SimWorld(), new ClusterState()];
  applyTo(
    state,
    Array.from({ length: nodes }, (_, at) => putNode(`n${at}`)),
  );
  const fleet = watchOf(state).tick(0);
  const steps: number[] = [];
  world.add('leader', (runtime) => {
    const startUs = runtime.clock.monotonicUs();
    const step = (): typeof NO_STEP => {
      steps.push(Math.round((runtime.clock.monotonicUs() - startUs) / 1000));
      return NO_STEP;
    };
    const commits = { commit: () => {} };
    const host = { runtime, state, commits, fleet: () => fleet, push: () => {} };
    const schedule = new LoopSchedule(host, [{ name: 'counted', step }]);
    for (let ms = 0; ms < 100; ms++) runtime.timers.after(ms, () => schedule.stepAll());
  });
  world.run(500);
  return steps;
}

test('a small cluster steps its loops after each report', () => {
  expect(stepsWith(30).length).toBeGreaterThan(50);
});

test('a large cluster steps them less often, and once more after the last report', () => {
  const steps = stepsWith(1000);
  expect(steps).toHaveLength(3);
  expect(steps.at(-1)).toBeGreaterThanOrEqual(100);
});
