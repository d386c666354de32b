/** `cachectl dev` on a pseudo-terminal, which `script` provides. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import { cachectlBin, exchange } from '../harness/cachectl.ts';
import { freeBasePort } from '../harness/redis-server.ts';
import { until } from '../harness/until.ts';

const hasTerminal = spawnSync('script', ['--version']).error === undefined;
const SHOW_CURSOR = '\u001B[?25h';

interface Session extends AsyncDisposable {
  readonly script: ChildProcess;
  readonly port: number;
  /** All output so far, including escape sequences. */
  output(): string;
  until(pattern: string | RegExp): Promise<void>;
  press(keys: string): void;
  /** The process of `cachectl dev` itself. */
  pid(): number;
}

async function startSession(): Promise<Session> {
  const port = await freeBasePort();
  const dev = `exec '${process.execPath}' '${cachectlBin}' dev --base-port ${port} --meta 1 --nodes 2 --memory 32mb`;
  const script = spawn('script', ['-qec', `stty rows 40 cols 100; ${dev}`, '/dev/null'], {
    env: {
      PATH: process.env['PATH'],
      HOME: process.env['HOME'],
      XDG_STATE_HOME: process.env['XDG_STATE_HOME'],
      TERM: 'xterm',
      SHELL: '/bin/sh',
    },
  });
  let output = '';
  script.stdout.on('data', (chunk) => (output += String(chunk)));
  const ended = once(script, 'close');
  const untilShown = async (pattern: string | RegExp) => {
    await expect.poll(() => stripVTControlCharacters(output), { interval: 20 }).toMatch(pattern);
  };
  const children = (pid: number) =>
    readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').map(Number);
  return {
    script,
    port,
    output: () => output,
    until: untilShown,
    press: (keys) => script.stdin.write(keys),
    pid: () => children(script.pid ?? 0)[0],
    [Symbol.asyncDispose]: async () => {
      script.kill('SIGKILL');
      await ended;
    },
  };
}

async function untilRefused(port: number): Promise<void> {
  const ping = async () => exchange(port, 'PING\r\n', 7).catch(() => undefined);
  await until(`port ${port} is closed`, ping, { isDone: (answer) => answer === undefined });
}

const leftovers = (pid: number) =>
  readdirSync(tmpdir()).filter((name) => name.startsWith(`cachectl-dev-${pid}-`));

describe.skipIf(!hasTerminal)('cachectl dev on a terminal @all', () => {
  test('shows a killed primary, its failover time, and its restart', async () => {
    await using session = await startSession();
    await session.until(/64: 64 healthy[^]*q quit/);
    session.press('t');
    // The writes at risk are estimated from what each node has reported so far.
    for (const node of ['n1', 'n2']) {
      await session.until(new RegExp(String.raw`${node} +up +\d+ +\d+ +\d+ +\S+ +[1-9]\d+ `));
    }
    session.press('k');
    await session.until(/n\d was killed/);
    await session.until(
      /\d+ shards of n\d failed over \d+\.\d\d s after it was killed; at risk: an unknown number/,
    );
    session.press('r');
    await session.until(/n\d restarted with empty memory/);
    await session.until(/rebalancing: \d+ moves?/);
    const pid = session.pid();
    session.press('q');
    await once(session.script, 'close');
    expect(session.script.exitCode).toBe(0);
    expect(session.output()).toMatch(/Stopped\.\r\n$/);
    expect(session.output().lastIndexOf(SHOW_CURSOR)).toBeGreaterThan(0);
    await untilRefused(session.port);
    expect(leftovers(pid)).toEqual([]);
  });

  test('fails over a partitioned node, and lets it rejoin', async () => {
    await using session = await startSession();
    await session.until(/64: 64 healthy[^]*q quit/);
    session.press('p');
    await session.until(/n\d was cut off/);
    await session.until(/down, cut off/);
    await session.until(/failed over \d+\.\d\d s after it was cut off/);
    await session.until(/node\.return node n\d/);
    await session.until(/rebalancing: \d+ moves?/);
    session.press('\u0003');
    await once(session.script, 'close');
    expect(session.script.exitCode).toBe(0);
  });

  test('restores the terminal and cleans up on SIGTERM', async () => {
    await using session = await startSession();
    await session.until(/64: 64 healthy[^]*q quit/);
    const pid = session.pid();
    // A frozen node must be resumed, so that it exits too.
    session.press('f');
    await session.until(/n\d was frozen/);
    process.kill(pid, 'SIGTERM');
    await once(session.script, 'close');
    expect(session.output()).toMatch(/Stopped\.\r\n$/);
    expect(session.output().lastIndexOf(SHOW_CURSOR)).toBeGreaterThan(0);
    await untilRefused(session.port);
    await untilRefused(session.port + 1);
    expect(leftovers(pid)).toEqual([]);
  });
});
