/** What the tests of users' services share. */
import assert from 'node:assert/strict';
import { scenario, simulate, type ScenarioInput } from '../service/simulate.ts';
import type { ServiceFailure } from './failure.ts';
import type { ServiceOptions } from './types.ts';

/** The cheapest scenario: one process of each kind, for one second. */
export const tiny = (fields: ScenarioInput = {}) =>
  scenario({
    lasts: '1s',
    instances: 1,
    cluster: { peers: 1, nodes: 1, replicas: 0, shards: 1 },
    ...fields,
  });

/** For tests of the sandbox, whose services need no cache. */
export const PLAIN = { allowVacuous: true, quiet: true } as const;

export async function failureOf(
  service: ServiceOptions['service'],
  options: Partial<ServiceOptions> = {},
  fields: ScenarioInput = {},
): Promise<ServiceFailure> {
  const { failure } = await simulate(tiny(fields), {
    service,
    shrink: false,
    ...PLAIN,
    ...options,
  });
  assert.ok(failure, 'the run passed');
  return failure;
}

/** Runs a service that must pass, and returns what it has logged. */
export async function logOf(
  service: ServiceOptions<unknown[]>['service'],
  fields: ScenarioInput = {},
  seed = 1,
): Promise<unknown[]> {
  const { failure, state } = await simulate(tiny(fields), {
    ...PLAIN,
    seed,
    service,
    state: () => [],
  });
  if (failure !== undefined) throw failure;
  return state;
}
