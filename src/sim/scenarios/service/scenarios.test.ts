import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EFFORT, IS_CAMPAIGN, sampled } from '../../../../test/harness/effort.ts';
import { runScenarioAsync } from '../../runner/run.ts';
import { parseScenarioFile } from '../scenario-file.ts';
import { WORLDS } from '../../worlds/index.ts';

/** Runs are slow on a busy machine; they are bounded by events, not by time. */
const TIMEOUT_MS = 300_000;
const SEEDS = Array.from({ length: EFFORT }, (_, index) => index + 1);

const folder = join(import.meta.dirname, '../../../../scenarios/service');

const names = readdirSync(folder).toSorted();

const parse = (name: string, without?: string) =>
  parseScenarioFile(readFileSync(join(folder, name), 'utf8'), name, WORLDS, without);
const protectionsOf = (name: string) => Object.keys(parse(name).service?.without ?? {});

test.each(sampled(names, 14))('%s passes', { timeout: TIMEOUT_MS }, async (name) => {
  const { world, resolve } = parse(name);
  for (const seed of SEEDS) {
    const { failure } = await runScenarioAsync(world, resolve(seed));
    expect(failure, `seed ${seed}`).toBeUndefined();
  }
  expect(protectionsOf(name).length).toBeGreaterThan(0);
});

const unprotected = names.flatMap((name) => protectionsOf(name).map((without) => [name, without]));

test.each(
  sampled(
    unprotected.filter((_, index) => IS_CAMPAIGN || index % 7 === 1),
    4,
  ),
)('%s fails without %s', { timeout: TIMEOUT_MS }, async (name, without) => {
  const { world, resolve } = parse(name, without);
  expect((await runScenarioAsync(world, resolve(SEEDS[0]))).failure).toBeDefined();
});
