/** Processes whose output cannot be written: full disks and closed pipes. */
import { spawn, spawnSync, type ChildProcess, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { cachectlBin, exchange, startCachectl } from '../../harness/cachectl.ts';
import { freePort } from '../../harness/redis-server.ts';

const FULL = '/dev/full';
const full = openSync(FULL, 'w');
const directory = mkdtempSync(join(tmpdir(), 'cachectl-output-'));

afterAll(() => {
  closeSync(full);
  rmSync(directory, { recursive: true });
});

type Output = 'full' | 'closed';

/** Starts a process with debug logging, whose stdout and stderr are both full or closed. */
function start(output: Output, args: readonly string[]): ChildProcess {
  const kind = output === 'full' ? full : 'pipe';
  const child = spawn(process.execPath, [cachectlBin, ...args, '--log-level', 'debug'], {
    stdio: ['ignore', kind, kind],
  });
  child.stdout?.destroy();
  child.stderr?.destroy();
  return child;
}

async function pings(port: number): Promise<string> {
  try {
    return await exchange(port, 'PING\r\n', 7);
  } catch {
    return 'nobody';
  }
}

async function exitAfter(child: ChildProcess, signal: 'SIGTERM'): Promise<number | null> {
  child.kill(signal);
  if (child.exitCode === null) await once(child, 'exit');
  return child.exitCode;
}

test.each(['full', 'closed'] as const)('a node serves while its output is %s', async (output) => {
  const port = await freePort();
  const child = start(output, ['node', 'start', '--listen', `127.0.0.1:${port}`]);
  try {
    await expect.poll(() => pings(port), { timeout: 30_000 }).toBe('+PONG\r\n');
    expect(await exchange(port, 'PING\r\n', 7)).toBe('+PONG\r\n');
    expect(await exitAfter(child, 'SIGTERM')).toBe(0);
  } finally {
    child.kill('SIGKILL');
  }
});

test('a meta peer serves while its output is full', async () => {
  const [port, http] = [await freePort(), await freePort()];
  const listen = ['--listen', `127.0.0.1:${port}`, '--http', `127.0.0.1:${http}`];
  const peers = ['--peers', `m1=127.0.0.1:${port}`, '--data-dir', directory];
  const child = start('full', ['meta', 'start', ...listen, ...peers]);
  const health = async () =>
    fetch(`http://127.0.0.1:${http}/healthz`).then(
      ({ status }) => status,
      () => 0,
    );
  try {
    // It logs that it has become the leader.
    await expect.poll(health, { timeout: 30_000 }).toBe(200);
    expect(await health()).toBe(200);
    expect(await exitAfter(child, 'SIGTERM')).toBe(0);
  } finally {
    child.kill('SIGKILL');
  }
});

test('a command fails if its output hits a full disk, but not a closed pipe', async () => {
  const stdio: StdioOptions = ['ignore', full, 'pipe'];
  const failed = spawnSync(process.execPath, [cachectlBin, 'version'], { stdio });
  expect(String(failed.stderr)).toContain('cannot write the output: ENOSPC');
  expect(failed.status).toBe(1);
  await using closed = startCachectl(['version']);
  closed.process.stdout?.destroy();
  expect((await closed.ended()).exit).toBe(0);
});
