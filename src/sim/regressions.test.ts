/** Replays the runs that once failed. See scenarios/regressions/README.md. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runScenarioAsync } from './runner/run.ts';
import { parseFailureFile } from './scenarios/scenario-file.ts';
import { WORLDS } from './worlds/index.ts';

const regressions = join(import.meta.dirname, '../../scenarios/regressions');

test.each(readdirSync(regressions).filter((name) => name.endsWith('.json')))(
  'what was found once is found no more: %s',
  async (name) => {
    const text = readFileSync(join(regressions, name), 'utf8');
    const { failure, world } = parseFailureFile(text, name, WORLDS);
    expect((await runScenarioAsync(world, failure.scenario)).failure).toBeUndefined();
  },
);
