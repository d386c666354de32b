import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { cachectl, cachectlBin } from '../../harness/cachectl.ts';
import { freePort } from '../../harness/redis-server.ts';
import { sampled } from '../../harness/effort.ts';

describe('help', () => {
  test('of a command begins with its examples', async () => {
    const { exit, out } = await cachectl(['version', '--help']);
    expect(exit).toBe(0);
    expect(out.indexOf('EXAMPLES')).toBeGreaterThan(0);
    expect(out.indexOf('EXAMPLES')).toBeLessThan(out.indexOf('USAGE'));
  });

  test.each(['init', 'sim run'])('of %s has no empty alternatives', async (command) => {
    const { out } = await cachectl([...command.split(' '), '--help']);
    const usage = /^USAGE\n([^]*?)\n\n/m.exec(out)?.[1];
    expect(usage).toContain(' | ');
    expect(usage).not.toMatch(/[[|]\s*[\]|]/);
  });

  test('at top level starts with examples and lists exit codes', async () => {
    const { out } = await cachectl(['--help']);
    expect(out).toMatch(/^EXAMPLES\n {2}\$ cachectl dev /);
    expect(out).toMatch(/EXIT CODES\n {2}0 done · 1 failed · 2 /);
  });

  test('is the same in a checkout @all', async () => {
    const program = join(import.meta.dirname, '../../../bin/cachectl.js');
    const { out } = await cachectl(['--help']);
    expect((await cachectl(['--help'], {}, { program })).out).toBe(out);
  });

  test.each([[['--help']], [['help']], [[]]])('is printed for %j', async (args) => {
    const { exit, out } = await cachectl(args);
    expect(exit).toBe(0);
    expect(out).toContain('version');
  });
});

describe('output', () => {
  test('in JSON is the envelope, on stdout only', async () => {
    const { exit, out, stderr } = await cachectl(['version', '--json']);
    expect(JSON.parse(out)).toMatchObject({
      apiVersion: 'cachectl/v1',
      kind: 'Version',
      data: { node: process.version },
      warnings: [],
      error: null,
    });
    expect(stderr).toBe('');
    expect(exit).toBe(0);
    expect((await cachectl(['version', '-o', 'json'])).out).toBe(out);
    expect((await cachectl(['version', '--output=json'])).out).toBe(out);
  });

  test('to a pipe that closes early is not an error', () => {
    const shell = `set -o pipefail; ${process.execPath} ${cachectlBin} --help | head -n 1`;
    const run = spawnSync('bash', ['-c', shell], { encoding: 'utf8' });
    expect(run.stdout).toBe('EXAMPLES\n');
    expect(run.stderr).toBe('');
    expect(run.status).toBe(0);
  });

  test('has no colour without a terminal, and NO_COLOR and TERM=dumb override FORCE_COLOR', async () => {
    expect((await cachectl(['nonsense'])).stderr).not.toContain('\u001B');
    expect((await cachectl(['nonsense'], { FORCE_COLOR: '1' })).stderr).toContain('\u001B');
    expect(
      (await cachectl(['nonsense'], { FORCE_COLOR: '1', NO_COLOR: '1' })).stderr,
    ).not.toContain('\u001B');
    expect((await cachectl(['nonsense'], { FORCE_COLOR: '1', TERM: 'dumb' })).stderr).not.toContain(
      '\u001B',
    );
  });
});

describe('a usage error exits with 2 and says what is allowed', () => {
  test('an unknown command', async () => {
    const { exit, out, stderr } = await cachectl(['versoin']);
    expect(stderr).toBe("Error: 'versoin' is not a cachectl command\n  Did you mean 'version'?\n");
    expect(out).toBe('');
    expect(exit).toBe(2);
  });

  test.each(
    sampled(
      [
        [['version', '--colour'], 'Nonexistent flag: --colour'],
        [['version', 'extra'], 'Unexpected argument: extra'],
        [
          ['version', '-o', 'xml'],
          'Expected --output=xml to be one of: table, wide, json, yaml, name',
        ],
        [['version', '-o'], 'Flag --output expects one of these values'],
        [
          ['version', '-o', 'json', '--json'],
          '--output=json cannot also be provided when using --json',
        ],
      ],
      2,
    ),
  )('%j', async (args, message) => {
    const { exit, stderr } = await cachectl(args);
    expect(stderr).toContain(message);
    expect(stderr).toContain('See: cachectl version --help');
    expect(stderr).not.toContain('    at ');
    expect(exit).toBe(2);
  });

  test('shard split without a shard or --all, which must not split every shard', async () => {
    const meta = `127.0.0.1:${await freePort()}`;
    const { exit, stderr } = await cachectl(['shard', 'split', '--meta', meta]);
    expect(stderr).toContain('give either a shard number or --all');
    expect(exit).toBe(2);
  });

  test('in JSON the error has the envelope too', async () => {
    const { exit, out, stderr } = await cachectl(['version', '--colour', '--json']);
    expect(JSON.parse(out)).toMatchObject({
      kind: 'Error',
      data: null,
      error: { code: 'ERR_CACHECTL_USAGE', message: 'Nonexistent flag: --colour' },
    });
    expect(stderr).toContain('Error: Nonexistent flag: --colour');
    expect(exit).toBe(2);
  });
});
