import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { runScenario } from '../../runner/run.ts';
import { externalStoreWorld } from './index.ts';

test('random runs pass with an external metadata store', () => {
  for (let seed = 1; seed <= 5 * EFFORT; seed += 1) {
    const { failure } = runScenario(externalStoreWorld, externalStoreWorld.draw(seed));
    expect(failure, `seed ${seed}`).toBeUndefined();
  }
});
