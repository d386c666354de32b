import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { testDirectory } from '../../harness/directories.ts';

const launcher = join(import.meta.dirname, '../../../bin/launch.js');

/** A program that launches another: with `execve` if `replaces`, else as older Node does. */
function launching(program: string, replaces: boolean): string[] {
  const script = `
    import { launch } from ${JSON.stringify(launcher)};
    ${replaces ? '' : 'process.execve = undefined;'}
    launch(process.execPath, ['--eval', ${JSON.stringify(program)}]);`;
  return ['--input-type=module', '--eval', script];
}

test.each([true, false])('forwards output and exit code (execve: %s)', (replaces) => {
  const run = spawnSync(process.execPath, launching('console.log(1); process.exit(7)', replaces), {
    encoding: 'utf8',
  });
  expect(run.stdout).toBe('1\n');
  expect(run.stderr).toBe('');
  expect(run.status).toBe(7);
});

test.each([true, false])('forwards each signal once (execve: %s)', async (replaces) => {
  const program = `
    let count = 0;
    process.on('SIGTERM', () => { count += 1; setTimeout(() => process.exit(40 + count), 100) });
    setTimeout(() => process.exit(9), 5000);
    console.log('ready');`;
  const child = spawn(process.execPath, launching(program, replaces), {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(child.stdout, 'data');
  child.kill('SIGTERM');
  const [exit] = await once(child, 'exit');
  expect(exit).toBe(41);
});

test('a Node that lacks a system library is reported with the remedy', () => {
  const node = join(testDirectory(), 'node');
  const loader =
    'error while loading shared libraries: libatomic.so.1: cannot open shared object file';
  writeFileSync(node, `#!/bin/sh\necho "node: ${loader}" >&2; exit 127`, { mode: 0o755 });
  const script = `(await import(${JSON.stringify(launcher)})).launch(${JSON.stringify(node)}, [])`;
  const run = spawnSync(process.execPath, ['--input-type=module', '--eval', script]);
  expect(String(run.stderr)).toMatch(/system library libatomic\.so\.1.*\n.*install libatomic1/);
  expect(run.status).toBe(1);
});

test('exits with 128 + the signal number if a signal kills the child', () => {
  const run = spawnSync(process.execPath, launching("process.kill(process.pid, 'SIGKILL')", false));
  expect(run.status).toBe(137);
});

test('the child gets SIGTERM when the launcher is killed, and its own children do not', async () => {
  const program = `
    const { spawn } = require('node:child_process');
    const own = spawn(process.execPath, ['--eval', 'setTimeout(() => {}, 5000)'], { stdio: 'ignore' });
    process.on('SIGTERM', () => {
      console.log('told to end, and its own child ' + (own.exitCode ?? 'runs'));
      own.kill('SIGKILL');
      process.exit(0);
    });
    setTimeout(() => process.exit(9), 20_000);
    console.log('ready');`;
  const child = spawn(process.execPath, launching(program, false), {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  expect(await lines.next()).toMatchObject({ value: 'ready' });
  child.kill('SIGKILL');
  expect(await lines.next()).toMatchObject({ value: 'told to end, and its own child runs' });
  expect((await lines.next()).done).toBe(true);
});

/** Runs the command on a Node that `pretend` has changed, and returns what it would execute. */
function relaunchOf(pretend: string, ...args: string[]): string {
  const record = `process.execve = (_, args) => { console.log(args.join(' ')); process.exit(0); };`;
  const preload = `data:text/javascript,${encodeURIComponent(record + pretend)}`;
  const command = join(import.meta.dirname, '../../../bin/cachectl.js');
  const run = spawnSync(process.execPath, ['--import', preload, command, ...args]);
  return String(run.stdout).replace(/--import \S+/, '');
}

test('a later V8 is started only with flags that it supports', () => {
  const versions = `{ ...process.versions, node: '27.0.0', v8: '15.2.0.0' }`;
  const pretend = `Object.defineProperty(process, 'versions', { value: ${versions} });`;
  const relaunch = relaunchOf(pretend, 'sim', 'run', 'absent.yaml');
  expect(relaunch).toContain('--max-semi-space-size');
  expect(relaunch).not.toContain('--external-memory');
});

test.each([
  'process.binding = undefined;',
  "delete process.binding('tcp_wrap').TCP.prototype.__proto__.useUserBuffer;",
])('the included Node takes over from one with: %s', (pretend) => {
  expect(relaunchOf(pretend, 'version')).toMatch(/node_modules\S+node .*cachectl\.js version/);
});
