import { assert, expect, test } from 'vitest';
import { runScenario } from '../../../runner/run.ts';
import { CLUSTER_MUTANTS, clusterWorld, clusterWorldWith } from '../index.ts';

/** Of the seeds that draw the workload. */
const SEEDS_MAX = 25;

test.each([
  ['no-spare-quota-for-proxies', 'proxied-load', 'quotas'],
  ['checks-memory-per-command', 'full-memory', 'atomicity'],
  ['syncs-in-place', 'large-collection', 'no-loss'],
  ['keeps-revoked-listeners', 'acl-changes', 'revoked-rights'],
] as const)('the mistake %s is caught by the workload %s, as %s', (name, workload, oracle) => {
  const { mistakes = {} } = CLUSTER_MUTANTS.find((each) => each.name === name) ?? {};
  const mutated = clusterWorldWith(mistakes);
  const scenarios = Array.from({ length: 20 * SEEDS_MAX }, (_, i) => clusterWorld.draw(1 + i))
    .filter(({ options }) => options.workloads?.includes(workload))
    .slice(0, SEEDS_MAX);
  const caught = scenarios.find((one) => runScenario(mutated, one).failure?.oracle === oracle);
  assert(caught !== undefined, `none of ${SEEDS_MAX} seeds catches it`);
  // The same run passes without the mistake.
  expect(runScenario(clusterWorld, caught).failure).toBeUndefined();
});
