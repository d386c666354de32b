import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runScenario } from '../../runner/run.ts';
import { parseScenarioFile } from '../../scenarios/scenario-file.ts';
import { WORLDS } from '../index.ts';
import { CLUSTER_MUTANTS, clusterWorld, clusterWorldWith } from './index.ts';

test.each([
  ['complete-copies-cut-off', 'gives-up-on-the-dead', 'no-loss'],
  ['primary-and-leader-lost', 'estimate-as-bound', 'true-receipts'],
  ['replica-cut-off', 'health-from-heartbeats', 'true-health'],
])('%s passes, and the mutant %s violates %s', (file, mutant, oracle) => {
  const path = join(import.meta.dirname, `../../../../scenarios/cluster/${file}.yaml`);
  const scenario = parseScenarioFile(readFileSync(path, 'utf8'), path, WORLDS).resolve(1);
  expect(runScenario(clusterWorld, scenario).failure).toBeUndefined();
  const { mistakes = {} } = CLUSTER_MUTANTS.find(({ name }) => name === mutant) ?? {};
  expect(runScenario(clusterWorldWith(mistakes), scenario).failure?.oracle).toBe(oracle);
});
