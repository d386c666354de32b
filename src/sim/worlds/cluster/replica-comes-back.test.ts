/** A node's data is not abandoned because the node is slow or briefly unreachable. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runScenario } from '../../runner/run.ts';
import { parseScenarioFile } from '../../scenarios/scenario-file.ts';
import { WORLDS } from '../index.ts';
import { clusterWorld } from './index.ts';

/** @returns the transitions logged by a scenario in `scenarios/cluster` */
function wordsOf(scenario: string, seed: number): readonly string[] {
  const name = join(import.meta.dirname, `../../../../scenarios/cluster/${scenario}.yaml`);
  const { resolve } = parseScenarioFile(readFileSync(name, 'utf8'), name, WORLDS);
  const { failure, transitions } = runScenario(clusterWorld, resolve(seed));
  expect(failure, `${scenario}, seed ${seed}`).toBeUndefined();
  return transitions.map((transition) => transition.words);
}

test(
  'a shard waits for its last replica while its primary restarts @all',
  { timeout: 300_000 },
  () => {
    let waited = 0;
    for (let seed = 1; seed <= 5; seed += 1) {
      const words = wordsOf('replica-comes-back', seed);
      const from = words.findIndex((text) => text === 'n2 is down');
      const back = words.findIndex((text, index) => index > from && text === 'n2 is up');
      const between = words.slice(from, back).filter((text) => text === 'n1 is up');
      if (from !== -1 && between.length > 0) waited += 1;
    }
    expect(waited).toBeGreaterThan(0);
  },
);

test.each([
  ['is asked, though its time is almost over', 'replica-comes-back-late'],
  ['counts, though it was away for long before the primary was gone', 'replica-comes-back-last'],
])('the last replica, on returning, %s @all', { timeout: 300_000 }, (_words, scenario) => {
  for (const seed of [2, 3]) {
    const words = wordsOf(scenario, seed);
    const back = words.lastIndexOf('n2 is up');
    const given = /^shard \d+: failover to n2,/;
    expect(words.slice(back).filter((text) => given.test(text)).length).toBeGreaterThan(0);
  }
});

test('failover waits for a slow reply from the best replica', { timeout: 300_000 }, () => {
  const given = [4, 5].flatMap((seed) =>
    wordsOf('best-replica-answers-late', seed).filter((text) => /failover to n2,/.test(text)),
  );
  expect(given.length).toBeGreaterThan(0);
});

test('a stopping node first hands over its last copies @all', { timeout: 300_000 }, () => {
  const words = wordsOf('last-copy-ends', 1);
  const after = words.slice(words.indexOf('is stopped in order'));
  expect(after.filter((text) => /: switch to n2,/.test(text)).length).toBeGreaterThan(0);
  expect(after.filter((text) => /: failover to/.test(text))).toEqual([]);
});
