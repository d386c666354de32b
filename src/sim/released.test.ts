/** Members of `cachectl/sim` that programs for earlier releases use. */
/* oxlint-disable typescript/no-deprecated -- they are the subject */
import { expect, test } from 'vitest';
import { CALM_NETWORK, scenario, Simulation } from './index.ts';

test('the former names of the kernel work, and `mistakes` takes any strings', () => {
  const simulation = new Simulation({ seed: 1, network: CALM_NETWORK });
  const seen: string[] = [];
  simulation.observer = { afterStep: ({ name }) => seen.push(name), ended: () => {} };
  const process = simulation.addProcess({
    ...{ name: 'a', zone: 'z', timerLatenessUsMax: 0, program: () => {} },
    clock: { offsetUs: 0, driftPpm: 0, wallUs: 0 },
    decideDisk: () => ({ delayUs: 0 }),
  });
  process.start();
  simulation.lookWithin(process);
  process.clock.stop(false);
  process.clock.goOn();
  expect([seen, process.clock.wasMisled(0, 1)]).toEqual([['a'], true]);
  const cluster = { mistakes: ['takes-any-epoch'] };
  expect(scenario({ cluster }).text).toContain('takes-any-epoch');
});
