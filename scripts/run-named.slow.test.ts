import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import manifest from '../package.json' with { type: 'json' };

const run = (...args: string[]) =>
  spawnSync(process.execPath, [join(import.meta.dirname, 'run-named.ts'), ...args], {
    encoding: 'utf8',
  });

describe('npm scripts', () => {
  it('are at most 20', () => {
    expect(Object.keys(manifest.scripts).length).toBeLessThanOrEqual(20);
  });

  it.each([
    ['bench', 'deployed'],
    ['try', 'upgrade'],
  ])('%s lists its entry points, each with a summary', (family, known) => {
    const { status, stdout } = run(family);
    const rows = stdout.trimEnd().split('\n').slice(2);
    expect(status).toBe(0);
    expect(rows.map((row) => row.trim().split(' ')[0])).toContain(known);
    expect(rows.filter((row) => !/^ {2}[a-z\d-]+ {2,}\S/.test(row))).toEqual([]);
  });

  it('refuses an unknown name and lists the known ones', () => {
    const { status, stderr } = run('bench', 'traces.slow.test');
    expect(status).toBe(2);
    expect(stderr).toMatch(/^unknown name 'traces.slow.test'\n[^]* {2}traces /);
  });

  it('passes arguments to the entry point, and its exit code back @all', () => {
    const { status, stderr } = run('bench', 'scale', '--nodes', '0');
    expect(stderr).toContain('usage: npm run bench -- scale');
    expect(status).toBe(2);
  });
});
