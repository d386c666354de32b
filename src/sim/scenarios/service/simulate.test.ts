import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../../test/harness/effort.ts';
import { explainScenario } from '../../runner/explain.ts';
import { parseScenarioFile } from '../scenario-file.ts';
import { runScenarioAsync } from '../../runner/run.ts';
import { WORLDS } from '../../worlds/index.ts';
import { explore } from './explore.ts';
import { arbitrary, scenario, simulate } from './simulate.ts';

/** Runs are slow on a busy machine; they are bounded by events, not by time. */
const TIMEOUT_MS = 300_000;

test('an inline scenario is validated like a file, and a typo gets a suggestion', () => {
  const traffic = { shop: {} };
  expect(scenario({ traffic }).title).toBe('A scenario');
  expect(() => scenario({ traffic, expect: { all: ['hitRat >= 1'] } })).toThrow(
    "did you mean 'hitRate'?",
  );
});

test('an expectation that never got data fails', { timeout: TIMEOUT_MS }, async () => {
  const idle = scenario({
    lasts: '2s',
    traffic: { shop: { client: 'plain', rate: '0/s', keys: 5 } },
    expect: { all: ['hitRate <= 1'] },
  });
  const { failure, expectations } = await simulate(idle);
  expect(failure?.sentence).toBe('expected hitRate <= 1, and there was nothing to measure');
  expect(expectations).toMatchObject([{ measured: undefined, holds: false }]);
});

test('fast-check scenarios pass all oracles @all', { timeout: TIMEOUT_MS }, async () => {
  for (const drawn of fc.sample(arbitrary(fc), { seed: 1, numRuns: 2 * EFFORT })) {
    const { failure } = await simulate(drawn);
    expect(failure, drawn.text).toBeUndefined();
  }
});

test(
  'explore finds an injected bug, and its scenario file reproduces and explains the failure @all',
  { timeout: TIMEOUT_MS },
  async () => {
    const { found } = await explore({
      // Explaining takes one run per fault, and this seed's first scenario has few faults.
      seed: 24,
      runs: 20,
      milliseconds: Infinity,
      mistakes: ['no-fencing'],
      shrinkRuns: 10,
      onRun: () => {},
    });
    expect(found?.failure.oracle).toBe('one-primary');
    const { world, resolve, seed = 0 } = parseScenarioFile(found?.text ?? '', 'found.yaml', WORLDS);
    const again = resolve(seed);
    expect((await runScenarioAsync(world, again)).failure).toEqual(found?.failure);
    const explained = await explainScenario(world, again);
    expect(explained?.causes.length).toBeGreaterThan(0);
  },
);

test(
  'a failed read is not a hit, and an origin outage does not count as shard unavailability',
  { timeout: TIMEOUT_MS },
  async () => {
    const down = scenario({
      lasts: '2s',
      traffic: { shop: { warm: false, keys: 20 } },
      origin: { failures: '100%' },
      expect: { all: ['hitRate == 0', 'failureRate == 1', 'unavailableMs <= 100'] },
    });
    expect((await simulate(down)).failure).toBeUndefined();
  },
);

test(
  'shards without a primary count as unavailable, even if the origin serves the reads',
  { timeout: TIMEOUT_MS },
  async () => {
    const crash = scenario({
      lasts: '4s',
      traffic: { shop: { rate: '300/s' } },
      timeline: [{ at: '1s', do: 'crash', who: 'n1' }],
      expect: { all: ['failureRate == 0', 'unavailableMs.max >= 300'] },
    });
    expect((await simulate(crash)).failure).toBeUndefined();
  },
);

test('traffic starts only once the cache is warm', { timeout: TIMEOUT_MS }, async () => {
  const warm = scenario({
    lasts: '1s',
    traffic: { shop: { keys: 300, rate: '2000/s' } },
    origin: { latency: '1ms' },
    expect: { all: ['hitRate == 1'] },
  });
  expect((await simulate(warm, { seeds: 3 })).failure).toBeUndefined();
});
