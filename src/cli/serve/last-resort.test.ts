import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** Runs `mishap` in a process that exits with code 7 if it survives. */
function run(mishap: string) {
  const program = `
    import { PassThrough } from 'node:stream';
    import { ignoreStreamErrors } from ${JSON.stringify(join(import.meta.dirname, 'last-resort.ts'))};
    ignoreStreamErrors({ write: (level, message, { stack }) => console.log(level, stack) });
    setTimeout(() => process.exit(7), 50);
    ${mishap}`;
  const args = ['--input-type=module', '--eval', program];
  return spawnSync(process.execPath, args, { encoding: 'utf8' });
}

test('a server process survives a stream error, and logs its stack', () => {
  const { status, stdout } = run('const s = new PassThrough(); s.end(); s.write("late");');
  expect(stdout).toMatch(/^error .*write after end[^]* at /);
  expect(status).toBe(7);
});

test('any other uncaught error terminates the process', () => {
  const { status, stderr } = run('throw new TypeError("state unknown");');
  expect(stderr).toMatch(/TypeError: state unknown\n +at /);
  expect(status).toBe(1);
});
