import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { runScenario } from '../../runner/run.ts';
import { controlPlaneWorldWith, externalStoreWorld, type ControlMistakes } from './index.ts';

const TIMEOUT_MS = 900_000;

test('no promise is broken where a store has the metadata', { timeout: TIMEOUT_MS }, () => {
  for (let seed = 1; seed <= 5 * EFFORT; seed += 1) {
    const { failure } = runScenario(externalStoreWorld, externalStoreWorld.draw(seed));
    expect(failure, `seed ${seed}`).toBeUndefined();
  }
});

/** As in `control-plane-world.test.ts`: the seed that is tried first catches the mistake as a rule. */
const CAUGHT_WITHIN: ReadonlyArray<readonly [string, number, string, number, ControlMistakes]> = [
  [
    'writes without a look at who leads',
    20,
    'no-exception',
    5,
    { externalRules: { demandsLead: () => false } },
  ],
  [
    'answers heartbeats without asking the store',
    60,
    'one-leased-primary',
    16,
    { rules: { confirmsLeadership: () => false } },
  ],
];

test.each(CAUGHT_WITHIN)(
  'a leader that %s is caught within %i seeds',
  { timeout: TIMEOUT_MS },
  (_mistake, max, oracle, first, mistakes) => {
    const world = controlPlaneWorldWith(mistakes, 'store');
    let caught: string | undefined;
    for (let seed = 0; seed <= max && caught === undefined; seed += 1) {
      caught = runScenario(world, world.draw(seed || first)).failure?.oracle;
    }
    expect(caught).toBe(oracle);
  },
);
