/** The simulator's CLI: campaigns, scenario files and their errors. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { cachectl, startCachectl } from '../../harness/cachectl.ts';
import { suiteDirectory } from '../../harness/directories.ts';

/** Generous: the amount of work is fixed, but the machine may be busy. */
const TIMEOUT_MS = 900_000;
/** A fraction of what `npm run campaign` runs. */
const SEEDS = 50;
const SEEDS_TWICE = 10;

const directory = suiteDirectory();
const regressions = join(import.meta.dirname, '../../../scenarios/regressions');
const regression = join(regressions, 'greeting-altered-on-its-way.json');

interface Campaign {
  readonly seeds: number;
  readonly failures: ReadonlyArray<{ readonly seed: number; readonly sentence: string }>;
  readonly missed: readonly string[];
  readonly traceHashes: Readonly<Record<string, string>>;
}

const run = async (...args: string[]) => cachectl(['sim', ...args]);

async function campaign(...args: string[]): Promise<Campaign & { readonly exit: number | null }> {
  const { exit, out, stderr } = await run('run', ...args, '--json', '--failures', directory);
  expect(out, stderr).not.toBe('');
  const { data } = JSON.parse(out) as { data: readonly [Campaign] };
  return { ...data[0], exit };
}

test(
  `Raft invariants hold in ${SEEDS} seeds with all faults, and runs are deterministic across processes @all`,
  { timeout: TIMEOUT_MS },
  async () => {
    const all = ['raft', '--seeds', String(SEEDS), '--jobs', '2', '--require-points'];
    const first = await campaign(...all);
    expect(first.failures).toEqual([]);
    expect(first.missed).toEqual([]);
    expect([first.seeds, first.exit]).toEqual([SEEDS, 0]);
    // On other threads, in another order.
    const again = await campaign('raft', '--seeds', String(SEEDS_TWICE), '--jobs', '3');
    expect(Object.keys(again.traceHashes)).toHaveLength(SEEDS_TWICE);
    expect(first.traceHashes).toMatchObject(again.traceHashes);
    expect(new Set(Object.values(first.traceHashes)).size).toBe(SEEDS);
  },
);

test('replaying a fixed failure reports that it no longer occurs', async () => {
  const { exit, stderr, out } = await run('replay', regression);
  expect(out).toContain('The run passes: no-exception is no longer violated');
  expect(stderr).toContain('the run differs from the file');
  expect(exit).toBe(1);
});

describe('an invalid file exits with 2, naming the line and field @all', () => {
  const text = readFileSync(regression, 'utf8');

  test.each([
    ['run', 'a.yaml', 'version: 9\nworld: raft\n', /a\.yaml:1:\d+: version: is '9'/],
    ['run', 'b.yaml', 'version: 1\nworld: raft\npeers: many\n', /b\.yaml:3:\d+: peers: /],
    ['run', 'c.yaml', 'version: 1\nworld: [\n', /c\.yaml:\d+:\d+: /],
    ['replay', 'd.json', text.replace('"version": 1', '"version": 2'), /d\.json:3:\d+: version: /],
    [
      'replay',
      'e.json',
      text.replace('"seed": ', '"seed": -'),
      /e\.json:\d+:\d+: scenario\.seed: /,
    ],
    ['shrink', 'f.json', text.slice(0, 200), /f\.json:\d+:\d+: /],
    ['shrink', 'g.json', '[]', /g\.json/],
  ])('sim %s %s', async (command, name, content, words) => {
    const path = join(directory, name);
    writeFileSync(path, content);
    const ended = await run(command, path);
    expect(ended.stderr).toMatch(words);
    expect(ended.exit).toBe(2);
    expect(ended.out).toBe('');
  });

  test.each([
    ['run', 'raftt', 'no such world; expected one of raft'],
    ['run', './missing.yaml', 'missing.yaml: cannot be read'],
    ['replay', './missing.json', 'missing.json: cannot be read'],
  ])('sim %s %s, which does not exist', async (command, target, words) => {
    const ended = await run(command, target);
    expect(ended.stderr).toContain(words);
    expect(ended.exit).toBe(2);
  });
});

test('a campaign runs with --for and writes a JUnit file @all', async () => {
  const path = join(directory, 'sim.xml');
  const { exit, out, stderr } = await run('run', 'raft', '--for', '1s', '--junit', path);
  expect(exit, stderr).toBe(0);
  expect(out).toContain('raft');
  expect(readFileSync(path, 'utf8')).toMatch(/<testsuite name="sim raft" tests="\d+" failures="0"/);
});

test.each(['1', '2'])('Ctrl-C aborts the runs in progress, with --jobs %s @all', async (jobs) => {
  const [failing, long] = ['failing.yaml', 'long.yaml'].map((name) => join(directory, name));
  const traffic = 'version: 2\ntitle: Shop\ntraffic: { shop: { rate: 400/s } }\n';
  writeFileSync(failing, `${traffic}seed: 1\nlasts: 1s\nexpect: { all: [failureRate > 50%] }\n`);
  writeFileSync(long, `${traffic}lasts: 10m\n`);
  const flags = ['--seeds', '2', '--jobs', jobs, '--json', '--failures', directory];
  await using started = startCachectl(['sim', 'run', failing, long, ...flags]);
  // The report of the first file's failure shows that the second is about to begin.
  await once(started.process.stderr ?? started.process, 'data');
  await setTimeout(300);
  started.process.kill('SIGINT');
  const { exit, out, stderr } = await started.ended();
  expect(exit, stderr).toBe(130);
  const { data } = JSON.parse(out) as { data: readonly Campaign[] };
  expect(data.map(({ seeds }) => seeds).filter((seeds) => seeds > 0)).toEqual([1]);
});

test('--entry runs a program on several processes, and keeps its output out of the report', async () => {
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const cluster = 'cluster: { peers: 1, nodes: 1, replicas: 0, shards: 1 }';
  const file = write('app.yaml', `version: 2\ntitle: App\nlasts: 1s\ninstances: 1\n${cluster}`);
  const entry = write(
    'app.cjs',
    `const { hostname, port } = new URL(process.env.REDIS_URL);
    require('node:net').connect(port, hostname).write('*2\\r\\n$4\\r\\nINCR\\r\\n$1\\r\\nn\\r\\n');
    console.log('started');
    process.on('SIGTERM', () => process.exit(Number(process.env.CODE)));`,
  );
  const program = ['run', file, '--entry', entry];
  const good = await run(...program, '--env', 'CODE=0', '--seeds', '3', '--jobs', '2', '--json');
  expect(good.exit, good.stderr).toBe(0);
  expect(JSON.parse(good.out).data).toMatchObject([
    { failure: null, evidence: { commandsSucceeded: 3 } },
  ]);
  const bad = await run(...program, '--env', 'CODE=4');
  expect(bad.exit).toBe(1);
  expect(bad.stderr).toMatch(
    /i1 exited with code 4\n.*app\.cjs:4[^]*Replay: cachectl sim run .* --seed 1/,
  );
  const missing = await run('run', file, '--entry', 'none.js');
  expect([missing.exit, missing.stderr]).toEqual([
    2,
    expect.stringContaining('none.js does not exist'),
  ]);
});
