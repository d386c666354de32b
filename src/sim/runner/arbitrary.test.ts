import fc from 'fast-check';
import { expect, test } from 'vitest';
import { scenarioArbitrary } from './arbitrary.ts';
import { drawFaults } from './draw.ts';
import { runScenario } from './run.ts';
import { scenarioSchema } from './scenario.ts';
import { copyWorld } from '../test-support.ts';

const sound = copyWorld('none');

test('all fast-check scenarios are valid, and a correct system passes them', () => {
  const schema = scenarioSchema(sound.name, sound.options, sound.operation);
  fc.assert(
    fc.property(scenarioArbitrary(fc, sound), (scenario) => {
      expect(schema.parse(scenario)).toEqual(scenario);
      expect(runScenario(sound, scenario).failure).toBeUndefined();
    }),
    { numRuns: 100 },
  );
});

test('scenarios generated from seeds are valid', () => {
  const schema = scenarioSchema(sound.name, sound.options, sound.operation);
  for (let seed = 0; seed < 300; seed += 1) {
    expect(schema.parse(sound.draw(seed))).toEqual(sound.draw(seed));
  }
});

test('enabling sleep faults does not change the other faults that a seed generates', () => {
  const { peers } = sound.draw(1);
  const profile = { peers, faultsMs: 5000, ...sound.faults };
  const asleep = { ...profile, kinds: [...profile.kinds, 'sleep'] as const };
  let sleeps = 0;
  for (let seed = 0; seed < 300; seed += 1) {
    const faults = drawFaults(seed, asleep);
    const others = faults.filter(({ kind }) => kind !== 'sleep');
    expect(others).toEqual(drawFaults(seed, profile));
    sleeps += faults.length - others.length;
  }
  expect(sleeps).toBeGreaterThan(100);
});

test('fast-check shrinks a failure to a few faults and operations', () => {
  const world = copyWorld('ackBeforeSync');
  const { counterexample } = fc.check(
    fc.property(
      scenarioArbitrary(fc, world),
      (scenario) => runScenario(world, scenario).failure === undefined,
    ),
    { numRuns: 3000, seed: 3 },
  );
  const [smallest] = counterexample ?? [];
  expect(smallest).toBeDefined();
  expect(smallest?.faults.length).toBeLessThanOrEqual(2);
  expect(smallest?.operations.length).toBeLessThanOrEqual(3);
});
