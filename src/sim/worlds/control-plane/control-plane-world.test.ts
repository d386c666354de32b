import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { runScenario } from '../../runner/run.ts';
import { scenarioSchema } from '../../runner/scenario.ts';
import { controlPlaneWorld } from './index.ts';

test('generated scenarios are valid, with one node and with five', () => {
  const schema = scenarioSchema(
    'control-plane',
    controlPlaneWorld.options,
    controlPlaneWorld.operation,
  );
  for (let seed = 0; seed < 20; seed += 1) {
    for (const peers of [undefined, 4, 8]) {
      const scenario = controlPlaneWorld.draw(seed, peers);
      expect(schema.parse(scenario)).toEqual(scenario);
      expect(new Set(scenario.faults.map(({ id }) => id)).size).toBe(scenario.faults.length);
    }
  }
});

test('random runs pass, and a replay makes the same random draws', () => {
  for (let seed = 1; seed <= 5 * EFFORT; seed += 1) {
    const scenario = controlPlaneWorld.draw(seed);
    const { failure, drawLog, traceHash } = runScenario(controlPlaneWorld, scenario, {
      record: true,
    });
    expect(failure, `seed ${seed}`).toBeUndefined();
    if (seed > 1) continue;
    const again = runScenario(controlPlaneWorld, scenario, { against: drawLog });
    expect(again.traceHash).toBe(traceHash);
  }
});
