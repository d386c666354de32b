import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EFFORT, IS_CAMPAIGN } from '../../../../test/harness/effort.ts';
import { findSeed } from '../../../../test/harness/find-seed.ts';
import { runScenario } from '../../runner/run.ts';
import { parseScenarioFile } from '../../scenarios/scenario-file.ts';
import { scenarioSchema } from '../../runner/scenario.ts';
import { WORLDS } from '../index.ts';
import { CLUSTER_MUTANTS, clusterWorld, clusterWorldWith } from './index.ts';

/** Runs are long where the machine is busy; they are bounded by events, not by time. */
const TIMEOUT_MS = 300_000 * EFFORT;

test('what seeds draw is well-formed, with three to nine nodes', () => {
  const schema = scenarioSchema('cluster', clusterWorld.options, clusterWorld.operation);
  const sizes = new Set<number>();
  for (let seed = 0; seed < 1000; seed += 1) {
    const scenario = clusterWorld.draw(seed);
    if (seed < 50) expect(schema.parse(scenario)).toEqual(scenario);
    sizes.add(scenario.peers.filter(({ name }) => name.startsWith('n')).length);
  }
  expect(sizes).toEqual(new Set([3, 4, 5, 6, 7, 8, 9]));
});

test('a run is the same run again, draw by draw', { timeout: TIMEOUT_MS }, () => {
  for (let seed = 1; seed <= EFFORT; seed += 1) {
    const scenario = clusterWorld.draw(seed);
    const { drawLog, traceHash } = runScenario(clusterWorld, scenario, { record: true });
    expect(runScenario(clusterWorld, scenario, { against: drawLog }).traceHash).toBe(traceHash);
  }
});

test('a primary whose machine slept leaves its shards to others', { timeout: TIMEOUT_MS }, () => {
  const name = join(import.meta.dirname, '../../../../scenarios/cluster/machine-sleeps.yaml');
  const { resolve } = parseScenarioFile(readFileSync(name, 'utf8'), name, WORLDS);
  const { mistakes = {} } = CLUSTER_MUTANTS.find((each) => each.name.startsWith('sleeps')) ?? {};
  for (let seed = 1; seed <= (IS_CAMPAIGN ? 3 : 1); seed += 1) {
    const scenario = resolve(seed);
    expect(runScenario(clusterWorld, scenario).failure, `seed ${seed}`).toBeUndefined();
    // By a clock that stands still meanwhile it would serve on.
    const { failure } = runScenario(clusterWorldWith(mistakes), scenario);
    expect(failure?.oracle, `seed ${seed}`).toBe('one-primary');
  }
});

/** Seeds that catch these, as a rule: they are tried first, which spares the search for another. */
const CAUGHT_BY: Readonly<Record<string, number>> = {
  'lease-from-receipt': 9,
  'sleeps-through-its-lease': 14,
  'serves-while-frozen': 5,
  'takes-any-epoch': 2,
  'learner-joins-early': 162,
  'promotes-whoever-answers': 52,
  'resumes-anywhere': 32,
  'copy-without-deletions': 3,
  'answers-after-its-lease': 11,
  'leaves-readers-untold': 24,
};

/** Mistakes, and within how many seeds from 1 on each must be caught. */
const CAUGHT_WITHIN = {
  'no-fencing': 20,
  'lease-from-receipt': 100,
  'sleeps-through-its-lease': 20,
  'answers-after-its-lease': 40,
  'takes-any-epoch': 200,
  'learner-joins-early': 200,
  'promotes-whoever-answers': 200,
  'resumes-anywhere': 200,
  'copy-without-deletions': 40,
  'fresh-when-heard': 20,
  'serves-while-frozen': 20,
  'leaves-readers-untold': 100,
} as const satisfies Record<string, number>;

/** When its hint is stale, the search for a rare mistake takes minutes. */
const SEARCHED_SEEDS_MAX = IS_CAMPAIGN ? Infinity : 20;

test.each(Object.entries(CAUGHT_WITHIN).filter(([, max]) => max <= SEARCHED_SEEDS_MAX))(
  'the mistake %s is caught within %i seeds',
  { timeout: TIMEOUT_MS },
  (name, max) => {
    const { mistakes = {} } = CLUSTER_MUTANTS.find((each) => each.name === name) ?? {};
    const world = clusterWorldWith(mistakes);
    const isCaughtBy = (seed: number) => runScenario(world, world.draw(seed)).failure !== undefined;
    expect(findSeed(name, CAUGHT_BY[name] ?? 1, max, isCaughtBy)).toBeDefined();
  },
);
