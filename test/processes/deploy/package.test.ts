/**
 * The published packages work as installed: the full and the lite package with their dependencies, and
 * the client with none. `npm run try -- packages` installs them with npm on every Node version.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import packageJson from '../../../package.json' with { type: 'json' };
import { buildPackages } from '../../../scripts/packages.ts';
import { installed } from '../../../scripts/test-program.ts';
import { startNode } from '../../harness/cachectl.ts';
import { SDK_PROGRAMS } from '../../harness/sdk-pages.ts';
import { testDirectory } from '../../harness/directories.ts';

const root = join(import.meta.dirname, '../../..');
let app: string;
/** An application that has the client's package and no other. */
let service: string;
/** A project that has the lite package. */
let lite: string;
const LITE_ARCHIVE = `cachectl-lite-${packageJson.version}.tgz`;

beforeAll(async () => {
  app = mkdtempSync(join(tmpdir(), 'cachectl-package-'));
  service = join(app, 'service');
  const modules = join(app, 'node_modules');
  mkdirSync(modules);
  for (const name of readdirSync(join(root, 'node_modules'))) {
    if (!name.startsWith('.')) symlinkSync(join(root, 'node_modules', name), join(modules, name));
  }
  await buildPackages(installed);
  const command = join(installed, 'build', 'cachectl');
  execFileSync('npm', ['pack', command, '--pack-destination', app], { stdio: 'pipe' });
  unpack(app, 'cachectl');
  mkdirSync(join(service, 'node_modules', '@cachectl'), { recursive: true });
  const client = join(installed, 'build', 'client');
  execFileSync('npm', ['pack', client, '--pack-destination', service], { stdio: 'pipe' });
  unpack(service, '@cachectl/client');
  lite = join(app, 'lite');
  mkdirSync(join(lite, 'node_modules'), { recursive: true });
  cpSync(join(installed, 'build', LITE_ARCHIVE), join(lite, LITE_ARCHIVE));
  unpack(lite, 'cachectl');
});

function unpack(folder: string, name: string): void {
  const archive = readdirSync(folder).find((file) => file.endsWith('.tgz')) ?? '';
  execFileSync('tar', ['-xzf', archive], { cwd: folder });
  execFileSync('mv', ['package', join('node_modules', name)], { cwd: folder });
}

afterAll(() => {
  rmSync(app, { recursive: true });
});

function nodeIn(cwd: string, ...args: readonly string[]): string {
  return execFileSync(process.execPath, args, { cwd, encoding: 'utf8' });
}

const node = (...args: readonly string[]): string => nodeIn(app, ...args);

test('the CLI runs and finds its commands', () => {
  const bin = join('node_modules', 'cachectl', 'bin', 'cachectl.js');
  expect(node(bin, 'version')).toMatch(/^cachectl \d+\.\d+\.\d+\+\S+ /);
  expect(node(bin, '--help')).toMatch(/^ {2}dev {2,}/m);
  expect(node(bin, 'node', 'start', '--help')).toContain('--memory=<size>');
});

test('npm installs the tarball into an empty folder, and the CLI finds its bundled Node @all', () => {
  const folder = join(app, 'empty');
  mkdirSync(folder);
  const archive = readdirSync(app).find((file) => file.endsWith('.tgz')) ?? '';
  const options = ['--prefix', folder, '--prefer-offline', '--no-audit', '--no-fund'];
  const npm = spawnSync('npm', ['install', ...options, join(app, archive)], {
    encoding: 'utf8',
  });
  expect(npm.stderr).not.toMatch(/scripts|ERR!|npm error|EBADENGINE/);
  const own = join(folder, 'node_modules', 'cachectl', 'bin', 'own-node.js');
  const script = `console.log((await import(${JSON.stringify(own)})).findOwnNode())`;
  const found = node('--input-type=module', '--eval', script).trim();
  expect(found.startsWith(join(folder, 'node_modules'))).toBe(true);
  const bin = join(folder, 'node_modules', '.bin', 'cachectl');
  // This folder has only the declared dependencies.
  const env = { ...process.env, XDG_CACHE_HOME: folder };
  const run = (...args: string[]) =>
    execFileSync(found, args, { cwd: folder, env, encoding: 'utf8', stdio: 'pipe' });
  expect(run(bin, 'version')).toMatch(/^cachectl \d/);
  expect(run(bin, 'help', 'kv', 'get')).toContain('cachectl kv get');
  expect(run(bin, 'autocomplete', 'bash')).toContain('autocomplete script bash');
  const entries = ['', '/fastify', '/keyv', '/memory', '/next', '/sim'];
  run('--input-type=module', '--eval', entries.map((path) => `import 'cachectl${path}';`).join(''));
});

test("the install of README.md is small, keeps the project's Node.js, and runs the example @all", () => {
  const cwd = testDirectory();
  const readme = readFileSync(join(root, 'README.md'), 'utf8');
  const [, example = ''] = /```js\n([^]*?)```/.exec(readme) ?? [];
  const [, install = '', command = ''] = /^(cp PATH.*\n.*)\n(node .*)$/m.exec(readme) ?? [];
  writeFileSync(join(cwd, 'package.json'), '{}');
  writeFileSync(join(cwd, command.replace('node ', '')), example);
  const env = {
    ...process.env,
    ...{ npm_config_prefer_offline: 'true', npm_config_audit: 'false' },
    PATH: `${dirname(process.execPath)}:${process.env['PATH']}`,
  };
  const shell = (line: string) => spawnSync('sh', ['-ec', line], { cwd, env, encoding: 'utf8' });
  const installing = shell(install.replace('PATH', installed));
  expect(installing.status, installing.stderr).toBe(0);
  expect(readdirSync(join(cwd, 'node_modules', '.bin'))).toEqual(['cachectl']);
  // With ioredis.
  expect(Number.parseInt(shell('du -sk node_modules').stdout, 10) * 1024).toBeLessThan(30e6);
  expect(shell(command).stderr).toMatch(/order-id \d+ was issued twice/);

  const server = `import { connect } from 'cachectl';
    const cache = await connect({ seeds: process.env.CACHECTL_SEEDS.split(',') });
    for (;;) await cache.incr('visits').then(() => new Promise((done) => setTimeout(done, 100)));`;
  writeFileSync(join(cwd, 'server.mjs'), server);
  const scenario =
    'version: 2\ntitle: Visits\nlasts: 1s\ncluster: { peers: 1, nodes: 2, shards: 2 }';
  writeFileSync(join(cwd, 'visits.yaml'), scenario);
  const flags = '--entry server.mjs --seeds 2 --jobs 2';
  const simulating = shell(`node_modules/.bin/cachectl sim run visits.yaml ${flags}`);
  expect(simulating.status, simulating.stdout + simulating.stderr).toBe(0);
});

test('the package includes the console', () => {
  const own = join(app, 'node_modules', 'cachectl', 'program');
  const page = readFileSync(join(own, 'console', 'bundle', 'index.html'), 'utf8');
  expect(page).toMatch(/<script .*src="\.\/console\/.*\.js"/);
});

test.each([
  ['cachectl', 'connect'],
  ['cachectl/fastify', 'cachePlugin'],
  ['cachectl/keyv', 'KeyvStorage'],
  ['cachectl/memory', 'MemoryCache'],
  ['cachectl/next', 'useCacheHandler'],
  ['cachectl/otel', 'instrument'],
  ['cachectl/sim', 'runScenario'],
])('%s exports %s', (name, member) => {
  const script = `console.log(typeof (await import('${name}'))['${member}'])`;
  for (const folder of [app, lite]) {
    expect(nodeIn(folder, '--input-type=module', '--eval', script)).toBe('function\n');
  }
});

test('cachectl/sim can be required from a sandbox with its own globals, as in Jest', () => {
  const script = `
    const file = require.resolve('cachectl/sim');
    const globals = { process: Object.create(process), console, module: {}, exports: {}, __filename: file };
    const timers = require('node:timers');
    const test = \`
      const { scenario, simulate } = module.exports;
      const service = () => console.log(new Date().toISOString().slice(0, 16));
      simulate(scenario({ lasts: '1s', instances: 1 }), { service, allowVacuous: true });\`;
    require('node:vm').runInNewContext(require('node:fs').readFileSync(file) + test, { ...globals, ...timers });`;
  for (const folder of [app, lite]) {
    expect(nodeIn(folder, '--input-type=commonjs', '--eval', script)).toBe('2026-01-01T00:00\n');
  }
});

/** The locations and codes of the compiler errors in `lines`. */
function typeErrors(
  folder: string,
  lines: readonly string[],
  { type = 'module', options }: { type?: 'module' | 'commonjs'; options: readonly string[] },
): string[] {
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ type }));
  writeFileSync(join(folder, 'service.ts'), lines.join('\n'));
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const strict = ['--strict', '--noEmit', '--module', 'nodenext', ...options, 'service.ts'];
  const run = spawnSync(process.execPath, [tsc, ...strict], { cwd: folder, encoding: 'utf8' });
  return run.stdout.match(/^\S+\(\d+,\d+\): error \w+/gm) ?? [];
}

test('a service can use its type declarations @all', () => {
  const lines = [
    "import { connect } from 'cachectl';",
    "import { runScenario } from 'cachectl/sim';",
    "const cache = await connect({ seeds: ['127.0.0.1:7400'] });",
    "export const value: Uint8Array | undefined = await cache.get('key');",
    'export const mistaken: number = value;',
    'export const mistakenToo: number = runScenario;',
  ];
  const lib = ['--lib', 'es2024,esnext.disposable', '--types', 'node'];
  const places = typeErrors(lite, lines, { options: ['--target', 'es2024', ...lib] });
  expect(places).toEqual(['service.ts(5,14): error TS2322', 'service.ts(6,14): error TS2322']);
});

test.each([
  ['cachectl', () => app],
  ['@cachectl/client', () => service],
])('the types of %s need no other type packages', (name, folder) => {
  const lines = [
    `import { connect } from '${name}';`,
    "const cache = await connect({ seeds: ['127.0.0.1:7400'] });",
    "export const mistaken: number = await cache.get('key');",
  ];
  const options = ['--target', 'es2022', '--types', ''];
  expect(typeErrors(folder(), lines, { options })).toEqual(['service.ts(3,14): error TS2322']);
});

test('the client can be required from CommonJS, with its types @all', () => {
  const folder = join(service, 'required');
  mkdirSync(folder);
  const lines = [
    "import { connect } from '@cachectl/client';",
    "import { KeyvStorage } from '@cachectl/client/keyv';",
    "export const mistaken: number = connect({ seeds: ['127.0.0.1:7400'] });",
    'export const mistakenToo = new KeyvStorage(mistaken);',
  ];
  const options = ['--target', 'es2022', '--types', ''];
  const places = typeErrors(folder, lines, { type: 'commonjs', options });
  expect(places).toEqual(['service.ts(3,14): error TS2322', 'service.ts(4,44): error TS2345']);
  const script = `
    const { connect } = require('@cachectl/client');
    const { KeyvStorage } = require('@cachectl/client/keyv');
    const { instrument } = require('@cachectl/client/otel');
    const { MemoryCache } = require('@cachectl/client/memory');
    new MemoryCache().connect().then(async (cache) => {
      await cache.set('key', 'stored');
      console.log(typeof connect, typeof KeyvStorage, typeof instrument, String(await cache.get('key')));
      await cache.close();
    });`;
  const args = ['--no-experimental-require-module', '--eval', script];
  const run = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
  expect(run.stdout, run.stderr).toBe('function function function stored\n');
});

test.each([
  ['node16', 'module', ['--module', 'node16']],
  ['a bundler', 'module', ['--module', 'esnext', '--moduleResolution', 'bundler']],
  ['CommonJS', 'commonjs', ['--module', 'node16']],
] as const)('the programs in the docs type-check for %s @all', (_name, type, options) => {
  const folder = mkdtempSync(join(service, 'pages-'));
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ type }));
  const files = SDK_PROGRAMS.map(([page, program]) => {
    const imports = program.match(/^ *import .*;$/gm) ?? [];
    const rest = program.replaceAll(/^ *import .*;$/gm, '');
    // CommonJS has no top-level `await`.
    const lines =
      type === 'module' ? [program] : [...imports, `export async function main() {${rest}}`];
    const file = page.replace('.md', '.ts');
    writeFileSync(join(folder, file), lines.join('\n'));
    return file;
  });
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const lib = ['--target', 'es2022', '--lib', 'es2022,esnext.disposable', '--types', 'node'];
  const args = [tsc, '--strict', '--noEmit', '--skipLibCheck', ...lib, ...options, ...files];
  const run = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
  expect(run.stdout).toBe('');
});

test('the client package includes the OpenTelemetry instrumentation', () => {
  const script = "console.log(typeof (await import('@cachectl/client/otel')).instrument)";
  const args = ['--input-type=module', '--eval', script];
  const options = { cwd: service, encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, args, options)).toBe('function\n');
});

test('the client works without dependencies, and with only the network permission', async () => {
  await using started = await startNode();
  const script = `
    const { connect } = await import('@cachectl/client');
    const cache = await connect({ seeds: ['${started.address}'], timeout: '10s' });
    await cache.set('long', 'ü'.repeat(3000));
    console.log((await cache.get('long')).length);
    await cache.close();`;
  const permissions = [
    '--permission',
    '--allow-net',
    `--allow-fs-read=${service}`,
    '--no-warnings',
    // It may use only documented Node APIs.
    '--pending-deprecation',
    '--throw-deprecation',
  ];
  const options = { cwd: service, encoding: 'utf8' } as const;
  const args = [...permissions, '--input-type=module', '--eval', script];
  expect(execFileSync(process.execPath, args, options)).toBe('6000\n');
});

test('the first example of docs/sdk.md runs as plain JavaScript after the install it describes @all', async () => {
  await using started = await startNode();
  const folder = testDirectory();
  const page = readFileSync(join(root, 'docs', 'sdk.md'), 'utf8');
  const [install, program] = Array.from(
    page.matchAll(/^```.+\n([^]*?)^```$/gm),
    ([, text]) => text,
  );
  writeFileSync(join(folder, 'package.json'), '{}');
  const env = { ...process.env, npm_config_offline: 'true', npm_config_audit: 'false' };
  execFileSync('sh', ['-ec', install.replace('PATH', installed)], {
    cwd: folder,
    env,
    stdio: 'pipe',
  });
  const slow = program.replace(":7400']", `:${started.port}'], timeout: '10s'`);
  writeFileSync(join(folder, 'hello.mjs'), slow);
  // Node 20, the oldest that the page names, has no `await using`.
  expect(program).not.toMatch(/\busing \w+ =/);
  const out = execFileSync(process.execPath, ['hello.mjs'], { cwd: folder, encoding: 'utf8' });
  expect(out).toBe('hello\n');
});

test('the installed command runs the scenario of README.md outside a checkout @all', () => {
  const readme = readFileSync(join(root, 'README.md'), 'utf8');
  const [, path = ''] = /cachectl sim run (scenarios\/\S+)/.exec(readme) ?? [];
  const bin = join('node_modules', 'cachectl', 'bin', 'cachectl.js');
  expect(existsSync(join(app, path))).toBe(false);
  expect(node(bin, 'sim', 'run', path)).toContain('unavailableMs');
});

test('the test in README.md finds its bug, whatever the name of the key @all', () => {
  const [, code = ''] =
    /```js\n([^]*?)```/.exec(readFileSync(join(root, 'README.md'), 'utf8')) ?? [];
  const keys = ['order', 'invoice', 'ticket', 'user', 'job'].flatMap((name) =>
    ['-id', ':next', 's', ':seq'].map((suffix) => name + suffix),
  );
  for (const [i, key] of keys.entries())
    writeFileSync(join(app, `readme-${i}.mjs`), code.replaceAll('order-id', key));
  const script = `for (let i = 0; i < ${keys.length}; i++)
    await import(\`./readme-\${i}.mjs\`).catch(({ sentence }) => console.log(sentence));`;
  const found = node('--input-type=module', '--eval', script).replaceAll(
    / \d+ was issued twice/g,
    '',
  );
  expect(found.trim().split('\n')).toEqual(keys);
});

test('the example service reads from the cache, and survives a cache outage @all', async () => {
  await using started = await startNode();
  cpSync(join(root, 'examples', 'service'), service, { recursive: true });
  const example = spawn(process.execPath, ['server.js'], {
    cwd: service,
    env: { CACHE: started.address, PORT: '0' },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const [url] = (await once(createInterface(example.stdout), 'line')) as [string];
  const ask = async (init?: RequestInit): Promise<unknown> => (await fetch(url, init)).json();
  try {
    for (let call = 0; call < 3; call++) {
      expect(await ask()).toEqual({ article: { text: 'first', version: 1 }, queries: 1 });
    }
    const changed = { article: { text: 'second', version: 2 } };
    expect(await ask({ method: 'PUT', body: 'second' })).toMatchObject(changed);
    const load = ['load.js', new URL(url).origin, '1'];
    const plot = execFileSync(process.execPath, load, { cwd: service, encoding: 'utf8' });
    const [direct, cached] = Array.from(plot.matchAll(/ (\d+)$/gm), ([, count]) => Number(count));
    expect(cached).toBeLessThan(direct);
    await started[Symbol.asyncDispose]();
    expect(await ask()).toMatchObject(changed);
  } finally {
    example.kill('SIGTERM');
    await once(example, 'exit');
  }
  expect(example.exitCode).toBe(0);
});

test('a project with simulated tests passes as its users run it @all', { timeout: 300_000 }, () => {
  const project = join(lite, 'simulated-service');
  cpSync(join(root, 'examples', 'simulated-service'), project, { recursive: true });
  const run = spawnSync(process.execPath, ['--test'], { cwd: project, encoding: 'utf8' });
  expect(run.status, run.stdout).toBe(0);
});

test('the injected bugs of a service are found, and a replay gives the same trace @all', () => {
  const cwd = join(app, 'three-bugs');
  cpSync(join(root, 'examples', 'three-bugs'), cwd, { recursive: true });
  const options = {
    cwd,
    encoding: 'utf8',
    env: { PATH: process.env['PATH'], SEEDS: '1' },
  } as const;
  const run = spawnSync(process.execPath, ['shop.test.js'], options);
  expect(run.status, run.stdout + run.stderr).toBe(0);
  const [story = '', command = ''] = /^job-.*\n"Mail"[^]*?Replay: (.*)/m.exec(run.stdout) ?? [];
  const only = command.replace('shop.test.js', '--test-name-pattern=buggy/mail shop.test.js');
  expect(story).toContain('LPUSH mail job-');
  expect(spawnSync('sh', ['-c', only], options).stdout).toContain(story);
});

test("under Vitest's own loader, a service may import its client, and a replay works @all", () => {
  const cwd = join(lite, 'vitest-project');
  cpSync(join(root, 'test', 'fixtures', 'vitest-project'), cwd, { recursive: true });
  const PATH = `${dirname(process.execPath)}:${process.env['PATH']}`;
  const shell = (command: string): string => {
    // The installed modules are links, which `npx` does not find.
    const direct = command.replace('npx vitest', 'node ../../node_modules/vitest/vitest.mjs');
    const env = { PATH, NO_COLOR: '1' };
    const run = spawnSync('sh', ['-c', direct], { cwd, encoding: 'utf8', env });
    return run.stdout + run.stderr;
  };
  const output = shell('npx vitest run');
  expect(output).toMatch(/Tests +1 failed \| 1 passed/);
  expect(output).not.toContain('Unhandled');
  const [story = '', command = ''] = /ServiceFailure: [^]*?Replay: (.*)/.exec(output) ?? [];
  expect(story).toMatch(/i\d > n1 +INCR visits +3/);
  expect(shell(command)).toContain(story);
});

test('the published docs have no dead links', () => {
  const dead: string[] = [];
  // The sources are only in the repository.
  const check = (page: string): void => {
    for (const [, link] of readFileSync(page, 'utf8').matchAll(
      /\]\((?!https?:|\.\.\/src\/)([^)#\s]+)/g,
    )) {
      if (!existsSync(join(dirname(page), link))) dead.push(`${page}: ${link}`);
    }
  };
  const own = join(app, 'node_modules', 'cachectl');
  const client = join(service, 'node_modules', '@cachectl', 'client');
  check(join(own, 'README.md'));
  const pages = readdirSync(join(own, 'docs')).filter((name) => name.endsWith('.md'));
  for (const page of pages) check(join(own, 'docs', page));
  check(join(client, 'README.md'));
  for (const page of readdirSync(join(client, 'docs'))) check(join(client, 'docs', page));
  expect(dead).toEqual([]);
});

test('only the intended files are published, and no npm scripts', () => {
  const manifest = readFileSync(join(app, 'node_modules', 'cachectl', 'package.json'), 'utf8');
  expect(JSON.parse(manifest)).not.toHaveProperty('scripts');
  const folders = (...path: string[]) => readdirSync(join(...path)).toSorted();
  expect(folders(app, 'node_modules', 'cachectl')).toEqual(
    [
      ...['ARCHITECTURE.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'LICENSE', 'README.md'],
      ...['bin', 'deploy', 'dist', 'docs', 'examples', 'package.json', 'program'],
      'scenarios',
    ].toSorted(),
  );
  expect(folders(service, 'node_modules', '@cachectl', 'client')).toEqual(
    ['LICENSE', 'README.md', 'cjs', 'dist', 'docs', 'package.json'].toSorted(),
  );
});

test('every dependency supports the oldest Node.js that the package does', () => {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { dev?: true; devOptional?: true; engines?: { node?: string } }>;
  };
  const oldest = (range = '0') => Number(/\d+/.exec(range)?.[0]);
  const tooNew = Object.entries(packages).filter(
    ([, { dev, devOptional, engines }]) =>
      !dev && !devOptional && oldest(engines?.node) > oldest(packages[''].engines?.node),
  );
  expect(tooNew.map(([path]) => path)).toEqual([]);
});
