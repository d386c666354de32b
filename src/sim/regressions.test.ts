/** Replays the runs that once failed. See scenarios/regressions/README.md. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runScenarioAsync } from './runner/run.ts';
import { parseFailureFile } from './scenarios/scenario-file.ts';
import { WORLDS } from './worlds/index.ts';

const folder = join(import.meta.dirname, '../../scenarios/regressions');
const read = (file: string): string => readFileSync(join(folder, file), 'utf8');
const open = (name: string) => parseFailureFile(read(`${name}.json`), name, WORLDS);
const names = readdirSync(folder).flatMap((file) => /^(.*)\.json$/.exec(file)?.[1] ?? []);

test('failure files of earlier releases open', () => {
  const worlds = new Set(names.map((name) => open(name).world.name));
  expect(worlds).toEqual(new Set(['cluster', 'raft', 'sdk', 'service']));
});

test.each(names)('the regression %s passes @all', async (name) => {
  const { failure, world } = open(name);
  expect((await runScenarioAsync(world, failure.scenario)).failure).toBeUndefined();
});
