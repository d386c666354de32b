import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runScenario } from '../../runner/run.ts';
import { parseScenarioFile } from '../../scenarios/scenario-file.ts';
import { WORLDS } from '../index.ts';
import { CLUSTER_MUTANTS, clusterWorld, clusterWorldWith } from './index.ts';

/** By scenario: the mistakes that give a shard two primaries in it. */
const CATCHES = {
  'primary-unheard': ['skips-the-witnesses', 'promises-when-fenced', 'forgets-its-promises'],
  island: ['majority-of-witnesses'],
  'dead-node-reads-the-map': ['asks-when-dead'],
  'witnesses-change': ['fences-new-witnesses-only'],
  'witness-restarts': ['promises-die-with-the-witness'],
};

test.each(Object.entries(CATCHES))(
  '%s has one primary for each shard, and two with %j',
  { timeout: 300_000 },
  (file, mutants) => {
    const path = join(import.meta.dirname, `../../../../scenarios/cluster/${file}.yaml`);
    const scenario = parseScenarioFile(readFileSync(path, 'utf8'), path, WORLDS).resolve(1);
    expect(runScenario(clusterWorld, scenario).failure).toBeUndefined();
    for (const name of mutants) {
      const { mistakes = {} } = CLUSTER_MUTANTS.find((each) => each.name === name) ?? {};
      const { failure } = runScenario(clusterWorldWith(mistakes), scenario);
      expect(failure?.oracle, name).toBe('one-primary');
    }
  },
);
