import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../test/harness/directories.ts';

const BUILD = `
  import { appendFileSync, mkdirSync } from 'node:fs';
  for (const name of ['needed', 'tool']) mkdirSync('node_modules/' + name, { recursive: true });
  appendFileSync('built', 'once');
  console.log('building');`;

/** A checkout with the real `prepare` script, whose build and command only print a word. */
function checkout(): string {
  const folder = testDirectory();
  mkdirSync(join(folder, 'node_modules', 'typescript'), { recursive: true });
  for (const file of ['prepare.js', 'install.js']) {
    cpSync(join(import.meta.dirname, file), join(folder, 'scripts', file));
  }
  const packages = { 'node_modules/needed': {}, 'node_modules/tool': { dev: true } };
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify({ packages }));
  const manifest = {
    name: 'cachectl',
    version: '0.0.0',
    type: 'module',
    bin: { cachectl: 'cachectl.js' },
    scripts: { prepare: 'node scripts/prepare.js' },
  };
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(folder, 'scripts', 'bootstrap.js'), BUILD);
  writeFileSync(join(folder, 'cachectl.js'), "#!/usr/bin/env node\nconsole.log('running');");
  return folder;
}

function npm(cwd: string, ...args: readonly string[]): string {
  const { PATH } = process.env;
  const env = {
    PATH,
    HOME: cwd,
    npm_config_offline: 'true',
    npm_config_foreground_scripts: 'true',
  };
  return spawnSync('npm', args, { cwd, env, encoding: 'utf8' }).stdout;
}

test('`npx cachectl` in a checkout builds nothing', () => {
  const out = npm(checkout(), 'exec', 'cachectl');
  expect(out).toContain('running');
  expect(out).not.toContain('building');
});

test('`npm pack`, which an install from git runs, builds the package', () => {
  expect(npm(checkout(), 'pack')).toContain('building');
});

test('a global install from a git URL builds once, and leaves a working command @all', () => {
  const [repository, home] = [checkout(), checkout()];
  const git = (...args: string[]) => execFileSync('git', ['-C', repository, ...args]);
  git('init', '--quiet');
  git('add', '.');
  git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-m', 'Start');
  const prefix = join(home, 'global');
  // The second install replaces the first.
  for (let round = 0; round < 2; round++) {
    npm(home, 'install', '-g', '--prefix', prefix, '--allow-git=all', `git+file://${repository}`);
    expect(execFileSync(join(prefix, 'bin', 'cachectl'), { encoding: 'utf8' })).toBe('running\n');
    const installed = join(prefix, 'lib', 'node_modules', 'cachectl');
    expect(readFileSync(join(installed, 'built'), 'utf8')).toBe('once');
    expect(readdirSync(join(installed, 'node_modules'))).toEqual(['needed']);
  }
});
