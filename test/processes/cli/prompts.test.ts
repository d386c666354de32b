/** Prompts on a terminal, which `script` provides. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { cachectl, cachectlBin } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';

const hasTerminal = spawnSync('script', ['--version']).error === undefined;
const [CTRL_C, CTRL_D, CTRL_U] = ['\u0003', '\u0004', '\u0015'];

type Dialogue = ReadonlyArray<readonly [cue: string, keys: string]>;

const init = async (...dialogue: Dialogue) => onTerminal('init', ...dialogue);

/** Runs a command, and types each answer when its cue appears. */
async function onTerminal(args: string, ...dialogue: Dialogue) {
  const home = mkdtempSync(join(tmpdir(), 'cachectl-prompts-'));
  const command = `stty rows 40 cols 200; exec '${process.execPath}' '${cachectlBin}' ${args}`;
  const env = { PATH: process.env['PATH'], HOME: home };
  const script = spawn('script', ['-qec', command, '/dev/null'], { cwd: home, env });
  const closed = once(script, 'close');
  onTestFinished(() => {
    script.kill('SIGKILL');
    rmSync(home, { recursive: true });
  });
  let screen = '';
  script.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));
  for (const [cue, keys] of dialogue) {
    await expect.poll(() => screen).toContain(cue);
    script.stdin.write(keys);
  }
  await closed;
  return { exit: script.exitCode, screen, home };
}

describe.skipIf(!hasTerminal)('cachectl init on a terminal', () => {
  test('asks again after an invalid answer, and accepts stray spaces and commas', async () => {
    const { exit, screen, home } = await init(
      ['Hosts', '127.0.0.1:7400\r'],
      ['without ports', `${CTRL_U} 127.0.0.1 , 127.0.0.2,\r`],
      ['Memory', ' 1 GB \r'],
    );
    expect(exit, screen).toBe(0);
    const config = readFileSync(join(home, 'prod/machines/127.0.0.2/node.yaml'), 'utf8');
    expect(config).toContain('memory: 1gb');
  });

  test.each([
    ['Ctrl-C', CTRL_C],
    ['Ctrl-D', CTRL_D],
  ])('exits on %s with one line, and writes nothing', async (_, key) => {
    const { exit, screen, home } = await init(['Hosts', '127.0.0.1\r'], ['Memory', key]);
    expect(exit).toBe(130);
    expect(screen).toContain('interrupted');
    expect(screen).not.toContain('Warning');
    expect(readdirSync(home)).toEqual([]);
  });
});

test.skipIf(!hasTerminal)(
  'shard split --all asks on a terminal, and nowhere else @all',
  async () => {
    await using cluster = await ClusterProcesses.start({ nodes: 1, replicas: 0 });
    const count = async () => (await cluster.ask('cluster.status', {})).shards.total;
    const before = await count();
    const split = `shard split --all --meta ${cluster.meta} --timeout 30s`;
    expect(await onTerminal(split, ['cannot be undone', 'n\r'])).toMatchObject({ exit: 7 });
    expect(await count()).toBe(before);
    expect(await onTerminal(split, ['cannot be undone', 'y\r'])).toMatchObject({ exit: 0 });
    await cluster.untilHealthy();
    expect(await onTerminal(`${split} --yes`)).toMatchObject({ exit: 0 });
    await cluster.untilHealthy();
    expect(await cachectl(split.split(' '))).toMatchObject({ exit: 0 });
    expect(await count()).toBe(8 * before);
  },
);
