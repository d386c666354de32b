import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { runScenario } from '../../runner/run.ts';
import { parseScenarioFile } from '../../scenarios/scenario-file.ts';
import { scenarioSchema } from '../../runner/scenario.ts';
import { clusterWorld } from './index.ts';

test('generated scenarios are valid, and have three to nine nodes', () => {
  const schema = scenarioSchema('cluster', clusterWorld.options, clusterWorld.operation);
  const sizes = new Set<number>();
  for (let seed = 0; seed < 1000; seed += 1) {
    const scenario = clusterWorld.draw(seed);
    if (seed < 50) expect(schema.parse(scenario)).toEqual(scenario);
    sizes.add(scenario.peers.filter(({ name }) => name.startsWith('n')).length);
  }
  expect(sizes).toEqual(new Set([3, 4, 5, 6, 7, 8, 9]));
});

test('a replay makes the same random draws @all', () => {
  for (let seed = 1; seed <= EFFORT; seed += 1) {
    const scenario = clusterWorld.draw(seed);
    const { drawLog, traceHash } = runScenario(clusterWorld, scenario, { record: true });
    expect(runScenario(clusterWorld, scenario, { against: drawLog }).traceHash).toBe(traceHash);
  }
});

// The other files in `scenarios/cluster` have tests of their own.
test.each([
  ...['primary-unheard', 'island', 'dead-node-reads-the-map', 'witnesses-change'],
  ...['witness-restarts', 'complete-copies-cut-off', 'primary-and-leader-lost'],
  ...['replica-cut-off', 'machine-sleeps'],
])('the scenario %s passes @all', (name) => {
  const path = join(import.meta.dirname, `../../../../scenarios/cluster/${name}.yaml`);
  const scenario = parseScenarioFile(readFileSync(path, 'utf8'), path, [clusterWorld]).resolve(1);
  expect(runScenario(clusterWorld, scenario).failure).toBeUndefined();
});
