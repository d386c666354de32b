/** A killed test run leaves no server behind. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, it } from 'vitest';
import { redisServerIsMissing } from './redis-server.ts';
import { until } from './until.ts';

const SUPPORT = join(import.meta.dirname, 'redis-server.ts');
const STARTS_ONE = `
  const { startRedisServer } = await import(${JSON.stringify(SUPPORT)});
  const { pid } = await startRedisServer();
  console.log(pid);
  setInterval(() => {}, 1000);
`;

/** A killed process remains a zombie until its new parent reaps it. */
function runs(pid: number): boolean {
  if (!existsSync(`/proc/${pid}/stat`)) return false;
  try {
    return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

it.skipIf(redisServerIsMissing())(
  'kills the redis-server of a test run that gets SIGKILL',
  async () => {
    const tests = spawn(process.execPath, ['--input-type=module', '-e', STARTS_ONE], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [line] = (await once(createInterface(tests.stdout), 'line')) as [string];
    const pid = Number(line);
    expect(runs(pid)).toBe(true);
    tests.kill('SIGKILL');
    await once(tests, 'exit');
    await until('the server is gone', () => !runs(pid));
  },
);
