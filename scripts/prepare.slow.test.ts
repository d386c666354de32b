import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

/** A checkout with the real `prepare` script, whose build and command only print a word. */
function checkout(): string {
  const folder = mkdtempSync(join(tmpdir(), 'cachectl-prepare-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'node_modules', 'typescript'), { recursive: true });
  cpSync(join(import.meta.dirname, 'prepare.js'), join(folder, 'scripts', 'prepare.js'));
  const manifest = {
    name: 'cachectl',
    version: '0.0.0',
    type: 'module',
    bin: { cachectl: 'cachectl.js' },
    scripts: { prepare: 'node scripts/prepare.js' },
  };
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(folder, 'scripts', 'bootstrap.js'), "console.log('building');");
  writeFileSync(join(folder, 'cachectl.js'), "#!/usr/bin/env node\nconsole.log('running');");
  return folder;
}

function npm(...args: readonly string[]): string {
  const cwd = checkout();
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
  const out = npm('exec', 'cachectl');
  expect(out).toContain('running');
  expect(out).not.toContain('building');
});

test('`npm pack`, which an install from git runs, builds the package', () => {
  expect(npm('pack')).toContain('building');
});
