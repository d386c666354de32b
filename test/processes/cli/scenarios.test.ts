/** `sim run` with service scenarios: determinism across processes, and the HTML report. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { cachectl } from '../../harness/cachectl.ts';
import { IS_CAMPAIGN } from '../../harness/effort.ts';

const shipped = join(import.meta.dirname, '../../../scenarios/service');

/** The part of the `--json` output that does not depend on timing. */
const hashesSchema = z.object({
  data: z.array(z.object({ target: z.string(), traceHashes: z.record(z.string(), z.string()) })),
});

const BROWSERS = ['chromium', 'google-chrome', 'chromium-browser'];
const browser = BROWSERS.find((name) => spawnSync(name, ['--version']).status === 0);

const SCENARIO = `version: 2
title: 'A <script>document.title = "taken"</script> title'
lasts: 4s
traffic:
  shop: { client: plain, rate: 50/s, keys: 20 }
timeline:
  - { at: 1s, do: crash, who: n1 }
expect:
  all: [hitRate >= 2]
`;

test('the report of a failed run is complete and escapes user text @all', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-page-'));
  const [scenario, page] = ['scenario.yaml', 'page.html'].map((name) => join(directory, name));
  writeFileSync(scenario, SCENARIO);
  const args = ['sim', 'run', scenario, '--report', page, '--failures', directory];
  const run = await cachectl(args);
  expect(run.exit, run.stderr).toBe(1);
  const html = readFileSync(page, 'utf8');
  expect(html).not.toMatch(/<script|https?:\/\//);
  if (browser === undefined) {
    process.stderr.write('No browser is installed: the page was not opened.\n');
    return;
  }
  const flags = ['--headless', '--no-sandbox', '--disable-gpu', `--user-data-dir=${directory}`];
  const shown = spawnSync(browser, [...flags, '--dump-dom', `file://${page}`], {
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  });
  expect(shown.status, shown.stderr).toBe(0);
  expect(shown.stdout).toContain('<title>A &lt;script&gt;');
  expect(shown.stdout).toContain('expected hitRate &gt;= 2, and it was');
  for (const lane of ['m1', 'n1', 'answered', 'unavailable', 'replicas behind']) {
    expect(shown.stdout).toContain(`>${lane}</text>`);
  }
});

test('bundled scenarios give the same trace hashes in another process @all', async () => {
  // `src/sim/scenarios/service` tests all of them; a sample is enough to check determinism.
  const files = readdirSync(shipped)
    .toSorted()
    .filter((_, index) => (IS_CAMPAIGN ? index % 7 === 0 : index === 0))
    .map((name) => join(shipped, name));
  const hashes = async () => {
    const run = await cachectl(['sim', 'run', ...files, '--json']);
    expect(run.exit, run.stderr).toBe(0);
    return hashesSchema.parse(JSON.parse(run.out)).data;
  };
  const first = await hashes();
  expect(first).toHaveLength(files.length);
  expect(await hashes()).toEqual(first);
});

test('an invalid file exits with 2 and reports the line and column', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-page-'));
  const file = join(directory, 'bad.yaml');
  writeFileSync(file, SCENARIO.replace('timeline', 'timelin'));
  const run = await cachectl(['sim', 'run', file]);
  expect(run.exit).toBe(2);
  expect(run.stderr).toContain("bad.yaml:6:1: timelin: no such field; did you mean 'timeline'?");
});
