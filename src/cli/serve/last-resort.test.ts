import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** A process that serves until it has nothing more to do, and then ends with 7. */
function run(mishap: string) {
  const program = `
    import { PassThrough } from 'node:stream';
    import { outliveStreamErrors } from ${JSON.stringify(join(import.meta.dirname, 'last-resort.ts'))};
    outliveStreamErrors({ write: (level, message, { stack }) => console.log(level, stack) });
    setTimeout(() => process.exit(7), 50);
    ${mishap}`;
  const args = ['--input-type=module', '--eval', program];
  return spawnSync(process.execPath, args, { encoding: 'utf8' });
}

test('a process that serves outlives an error of a stream, and says where it came from', () => {
  const { status, stdout } = run('const s = new PassThrough(); s.end(); s.write("late");');
  expect(stdout).toMatch(/^error .*write after end[^]* at /);
  expect(status).toBe(7);
});

test('and no other', () => {
  const { status, stderr } = run('throw new TypeError("state unknown");');
  expect(stderr).toMatch(/TypeError: state unknown\n +at /);
  expect(status).toBe(1);
});
