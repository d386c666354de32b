import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import type { LeaseTimes } from '../../../model/index.ts';
import { asPeerId } from '../../../raft/index.ts';
import { runScenario } from '../../runner/run.ts';
import { scenarioSchema } from '../../runner/scenario.ts';
import { controlPlaneWorld, controlPlaneWorldWith, type ControlMistakes } from './index.ts';

/** Runs are long where the machine is busy; they are bounded by events, not by time. */
const TIMEOUT_MS = 900_000;

test('what seeds draw is well-formed, with one node and with five', () => {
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

test('no promise is broken, and a run is the same run again', { timeout: TIMEOUT_MS }, () => {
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

const bare = ({ leaseMs }: LeaseTimes): number => leaseMs;

/**
 * Mistakes, within how many seeds from 1 on each must be caught, and by what; and the seed that is
 * tried first, since it catches the mistake as a rule.
 */
const CAUGHT_WITHIN: ReadonlyArray<readonly [string, number, string, number, ControlMistakes]> = [
  [
    'drops the margin',
    20,
    'one-leased-primary',
    13,
    { rules: { grantedMs: bare, heldMs: bare, graceMs: bare, adaptiveUs: () => 0 } },
  ],
  [
    'lets a new leader declare death at once',
    20,
    'one-leased-primary',
    11,
    { rules: { graceMs: () => 0 } },
  ],
  [
    'takes an empty disk for the one that was lost',
    20,
    'no-exception',
    2,
    { foundingRules: { newPeerId: (name) => asPeerId(name) } },
  ],
];

test.each(CAUGHT_WITHIN)(
  'a control plane that %s is caught within %i seeds',
  { timeout: TIMEOUT_MS },
  (_mistake, max, oracle, first, mistakes) => {
    const world = controlPlaneWorldWith(mistakes);
    let caught: string | undefined;
    for (let seed = 0; seed <= max && caught === undefined; seed += 1) {
      caught = runScenario(world, world.draw(seed || first)).failure?.oracle;
    }
    expect(caught).toBe(oracle);
  },
);
