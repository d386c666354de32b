/** A busy machine causes no false node death and no failover, even if the leader changes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runScenario } from '../../runner/run.ts';
import { parseScenarioFile } from '../../scenarios/scenario-file.ts';
import { WORLDS } from '../index.ts';
import { clusterWorld } from './index.ts';

/** Runs a scenario with five seeds, and returns the transitions logged during the faults. */
function runsOf(file: string) {
  const name = join(import.meta.dirname, '../../../../scenarios/cluster', file);
  const { resolve } = parseScenarioFile(readFileSync(name, 'utf8'), name, WORLDS);
  return [1, 2, 3, 4, 5].map((seed) => {
    const scenario = resolve(seed);
    // Leave out the administrator's operations.
    const operations = scenario.operations.filter(({ client }) => client < 4);
    const { failure, points, transitions } = runScenario(clusterWorld, { ...scenario, operations });
    expect(failure, `seed ${seed}`).toBeUndefined();
    const words = transitions.map((transition) => transition.words);
    const from = words.findIndex((text) => text.startsWith('fault 0'));
    const to = words.findIndex((text) => text.startsWith('healed'));
    const met = points.entries().flatMap(([point, { hits }]) => (hits > 0 ? [point] : []));
    return { met, during: words.slice(from, to) };
  });
}

const isTakeover = (text: string): boolean => /^leads$|is down$|^shard.*: failover/.test(text);

test('a cluster on a busy machine keeps serving @all', { timeout: 300_000 }, () => {
  for (const { met, during } of runsOf('busy-machine.yaml')) {
    expect(met).toContain('cluster: a primary’s lease runs out');
    expect(met).not.toContain('cluster: a client is told that the cluster is down');
    expect(during.filter((text) => text.includes('no CPU'))).toHaveLength(7);
    expect(during.filter(isTakeover)).toEqual([]);
  }
});

test('a new leader on a busy machine waits for lagging nodes @all', { timeout: 300_000 }, () => {
  for (const { during } of runsOf('busy-election.yaml')) {
    expect(during.filter(isTakeover)).toEqual(['leads']);
  }
});

test('leaders wait longer the more nodes have lagged @all', { timeout: 300_000 }, () => {
  for (const { during } of runsOf('busy-for-long.yaml')) {
    expect(during.filter(isTakeover)).toEqual(['leads', 'leads']);
  }
});

test(
  'meta peers that lag themselves do not depose a leader that lags more @all',
  { timeout: 300_000 },
  () => {
    for (const { met, during } of runsOf('busy-by-turns.yaml')) {
      expect(during.filter(isTakeover)).toEqual([]);
      expect(met).not.toContain('cluster: a client is told that the cluster is down');
    }
  },
);
