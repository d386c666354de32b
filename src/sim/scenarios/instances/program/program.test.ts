import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { testDirectory } from '../../../../../test/harness/directories.ts';
import { simulate, type ScenarioInput } from '../../service/simulate.ts';
import { PLAIN, tiny } from '../test-support.ts';
import type { TestOptions } from '../types.ts';

type Files = Readonly<Record<string, string>>;

/** @returns the path of the first file */
function project(files: Files): string {
  const folder = testDirectory();
  symlinkSync(
    join(import.meta.dirname, '../../../../../node_modules'),
    join(folder, 'node_modules'),
  );
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  return join(folder, Object.keys(files)[0]);
}

const run = (files: Files, options: TestOptions<string[]> = {}, fields: ScenarioInput = {}) =>
  simulate(tiny(fields), {
    quiet: true,
    shrink: false,
    entry: project(files),
    state: (): string[] => [],
    ...options,
  });

const textOf = async (url: string, init?: RequestInit): Promise<string> =>
  (await fetch(url, init)).text();

test.for<readonly [string, Files]>([
  [
    'live bindings and a cycle',
    {
      'main.mjs': `import { n, add } from './a.mjs'; import * as all from './a.mjs'
        export function early() { return 'hoisted'; }
        add(); console.log(n, all.n, all.seen, Object.keys(all).sort().join(), import.meta.main);`,
      'a.mjs': `import { early } from './main.mjs';
        export let n = 1; export const add = () => (n += 1), { seen, ...rest } = { seen: early() };
        export { n as 'a b' }`,
    },
  ],
  [
    'defaults and re-exports',
    {
      'main.mjs': `#!/usr/bin/env node
        import f, { c, ns, g, star } from './a.mjs'; import data from './d.json' with { type: 'json' };
        console.log(f(), new c().x, ns.default, g, star, data.k, this, new Error().stack.match(/main.mjs:(\\d+:\\d+)/)[1]);`,
      'a.mjs': `export default function () { return 1 }
        (() => {})(); export { default as c } from './b.mjs'; export * as ns from './c.mjs';
        export * from './c.mjs'; export { default as g } from './c.mjs';`,
      'b.mjs': 'export default class B { x = 2 }',
      'c.mjs': 'export default (3, 4); export const star = 5;',
      'd.json': '\uFEFF{ "k": 6 }',
    },
  ],
  [
    'top-level await and the order of evaluation',
    {
      'main.mjs': `import './a.mjs'; import './b.cjs'; console.log('main', (await import('./a.mjs')).v);
        await import('./none.mjs').catch((error) => console.log(error.code));`,
      'a.mjs': `console.log('a'); export const v = await new Promise((done) => setTimeout(done, 5, 7)); console.log('a2');`,
      'b.cjs': `console.log('b');`,
    },
  ],
  [
    'CommonJS with ES modules',
    {
      'main.js': `const global = 1; exports.early = 2; const { process: p } = globalThis;
        console.log(require.main === module, require('./a').seen, require('./b.mjs').default, require('process') === p);
        delete require.cache[require.resolve('./a')]; require('./a');
        import('./c.js').then((c) => console.log(c.named, c.isSame));`,
      'a.js': `console.log('a', module.parent.exports.early); exports.seen = require('./main').early; return;`,
      'b.mjs': 'export default 3;',
      'c.js': `import { createRequire } from 'node:module'; import a, { seen } from './a.js';
        export const named = seen, isSame = createRequire(import.meta.url)('./a.js') === a;`,
    },
  ],
  [
    'TypeScript and export conditions',
    {
      'main.ts': `import type { T } from './none.ts'; import { how } from '#dual'; import c from './c.cts';
        const n: number = 1; console.log(n satisfies number, how, c);`,
      'c.cts': `const how: string = require('#dual').how; module.exports = how;`,
      'package.json':
        '{ "type": "module", "imports": { "#dual": { "import": "./i.js", "require": "./r.cjs" } } }',
      'i.js': `export const how = 'import';`,
      'r.cjs': `exports.how = 'require';`,
    },
  ],
])('a program with %s prints what it does in Node.js', async ([, files]) => {
  const entry = project(files);
  const real = execFileSync(process.execPath, [entry], { encoding: 'utf8', env: {} });
  using log = vi.spyOn(console, 'log').mockImplementation(() => {});
  const { failure } = await simulate(tiny(), { ...PLAIN, entry });
  expect(failure).toBeUndefined();
  expect(log.mock.calls.map((words) => `${words.map(String).join(' ')}\n`).join('')).toBe(real);
});

const SERVER = `import fastify from 'fastify';
  import { Redis } from 'ioredis';
  const redis = new Redis(process.env.CACHE ?? process.env.REDIS_URL);
  let visits = 0;
  globalThis.loads = (globalThis.loads ?? 0) + 1;
  process.env.LOADS = Number(process.env.LOADS ?? 0) + 1;
  fastify.loads = (fastify.loads ?? 0) + 1;
  const app = fastify().post('/', async ({ body }) =>
    [body, ++visits, loads, process.env.LOADS, fastify.loads, await redis.incr('all')].join());
  await app.listen({ port: 3000 });
  process.on('SIGTERM', () => app.close().then(() => redis.quit()));`;

test('each instance and restart has its own modules, globals and environment', async () => {
  const entry = project({ 'server.mjs': SERVER });
  const timeline = [{ at: '300ms', do: 'crash', who: 'i1', restart: '100ms' } as const];
  const again = () =>
    simulate(tiny({ instances: 2, timeline }), {
      ...{ entry, quiet: true, env: { CACHE: '${REDIS_URL}/0' } },
      state: (): string[] => [],
      async drive({ urls: [one, other], state, sleep }) {
        for (const url of [one, one, other])
          state.push(await textOf(url, { method: 'POST', body: 'a' }));
        await sleep(500);
        state.push(await textOf(one, { method: 'POST', body: 'b' }));
      },
    });
  const first = await again();
  expect(first.failure).toBeUndefined();
  expect(first.state).toEqual(['a,1,1,1,1,1', 'a,2,1,1,1,2', 'a,1,1,1,1,3', 'b,1,1,1,1,4']);
  expect(await again()).toEqual(first);
  expect(['loads' in globalThis, process.env['LOADS']]).toEqual([false, undefined]);
});

const IDLE = 'const timer = setInterval(() => {}, 500);';

test.for([
  ['exits at once', '', 'vacuous', 'i1 exited after 0.0 s'],
  ['calls process.exit(0)', `${IDLE} process.exit(0)`, 'vacuous', 'it called process.exit'],
  ['sends nothing', IDLE, 'vacuous', 'it sent no command. Send it requests with `drive`'],
  ['throws', 'null.x', 'no-exception', 'i1 failed to start: TypeError'],
  ['has a syntax error', 'let let', 'no-exception', 'main.mjs: '],
  [
    'imports a missing package',
    `import 'no-such-one'`,
    'no-exception',
    `find package 'no-such-one'`,
  ],
  ['imports a missing name', `import { x } from 'node:fs'`, 'no-exception', `an export named 'x'`],
  ['awaits nothing', 'await new Promise(() => {})', 'exit', 'top-level await'],
  [
    'ignores SIGTERM',
    `${IDLE} process.on('SIGTERM', () => {})`,
    'never-settles',
    'i1 ignores SIGTERM',
  ],
  [
    'fails on SIGTERM',
    `${IDLE} process.on('SIGTERM', () => { clearInterval(timer); process.exitCode = 3; })`,
    'exit',
    'i1 exited with code 3',
  ],
  [
    'exits from its handler',
    `${IDLE} process.on('unhandledRejection', () => process.exit(1)); Promise.reject(new Error('boom'))`,
    'exit',
    'i1 exited with code 1 after Error: boom',
  ],
  [
    'needs a native module',
    `try { await import('./addon.node'); } catch { throw new Error('no binding'); }`,
    'no-exception',
    'addon.node cannot be loaded in a simulation',
  ],
  [
    'opens a SQLite file',
    `import { DatabaseSync } from 'node:sqlite'; new DatabaseSync(import.meta.filename + '.db')`,
    'real-io',
    'main.mjs.db. Use `:memory:`',
  ],
  [
    'uses another address',
    `(await import('node:net')).connect(6379)`,
    'real-io',
    'The cache is at REDIS_URL',
  ],
])('a program that %s fails with the cause', async ([, text, oracle, sentence]) => {
  const { failure } = await run({ 'main.mjs': text, 'addon.node': '' });
  expect(failure?.sentence).toContain(sentence);
  expect([failure?.oracle, process.exitCode]).toEqual([oracle, undefined]);
});

const CACHE_ASIDE = (options: string): Files => ({
  'server.cjs': `const { Redis } = require('ioredis');
    const redis = new Redis(process.env.REDIS_URL, ${options}).on('error', () => {});
    require('node:http').createServer((_, response) =>
      redis.incr('n').then(() => response.end(), () => response.writeHead(503).end())).listen(80);`,
});

const load: TestOptions<string[]> = {
  liveness: { withinMs: 6000 },
  async drive({ urls, signal, sleep }) {
    for (; !signal.aborted; await sleep(100)) {
      await textOf(urls[0], { signal: AbortSignal.timeout(1500) }).catch(() => {});
    }
  },
};

test.for([
  ['{}', { how: 'power' }, 'hung-call', /begins to wait for the reply to INCR n from n1/],
  ['{ commandTimeout: 500 }', { how: 'power' }, undefined, undefined],
  [
    '{ retryStrategy: () => null }',
    { restart: '200ms' },
    'no-recovery',
    /loses a connection to n1[^]*with 503/,
  ],
  ['{}', { restart: '200ms' }, undefined, undefined],
] as const)(
  'a client with %s under a crash with %j gives: %s',
  async ([options, how, oracle, story]) => {
    const timeline = [{ at: '300ms', do: 'crash', who: 'n1', ...how } as const];
    const { failure, evidence } = await run(CACHE_ASIDE(options), load, { timeline });
    expect(failure?.oracle, failure?.message).toBe(oracle);
    if (story === undefined) expect(evidence.commandsSucceeded).toBeGreaterThan(3);
    else expect(failure?.message).toMatch(story);
  },
);

test('a request that is never answered hangs, although no command does', async () => {
  const files = { 'server.cjs': `require('node:http').createServer(() => {}).listen(80)` };
  const drive: TestOptions<string[]>['drive'] = ({ urls }) => fetch(`${urls[0]}/cart?token=1`);
  const { failure } = await run(files, { ...load, drive });
  // Calls are checked every 100 ms.
  expect(failure?.sentence).toMatch(/i1 has waited 6\.[01] s for its own answer to GET \/cart\./);
});

test('a request that is answered after its client has left does not hang', async () => {
  const files = {
    'server.cjs': `require('node:http').createServer((_, response) => setTimeout(() => response.end('late'), 2000)).listen(80)`,
  };
  const timeline = [{ at: 0, do: 'crash', who: 'n1', how: 'power' } as const];
  const { failure } = await run(files, { ...load, allowVacuous: true }, { timeline });
  expect(failure).toBeUndefined();
});

test.for([200, 404, 500])(
  'a server that always answers %i warns unless that is a success',
  async (status) => {
    const files = {
      'server.cjs': `require('node:http').createServer((_, response) => response.writeHead(${status}).end()).listen(80)`,
    };
    const { warnings } = await run(files, { ...load, allowVacuous: true });
    const warning = `seed 1: no request to an instance succeeded. Last: GET / with status ${status}`;
    expect(warnings.includes(warning)).toBe(status !== 200);
  },
);

test("a socket's idle timeout is not taken for the timeout of a command", async () => {
  const files = {
    'main.cjs': `const redis = new (require('ioredis').Redis)(process.env.REDIS_URL);
      setTimeout(() => { new (require('node:net').Socket)().setTimeout(200); redis.incr('n'); }, 500);`,
  };
  const timeline = [{ at: '300ms', do: 'crash', who: 'n1', how: 'power' } as const];
  const { failure } = await run(files, { liveness: { withinMs: 2000 } }, { timeline });
  expect(failure?.oracle).toBe('hung-call');
});

test('seeds give the same result in several processes', async () => {
  const entry = project({
    ...CACHE_ASIDE('{}'),
    'checks.mjs': `export async function drive({ urls, invariant }) {
      await fetch(urls[0]);
      invariant(Math.random() < 0.9, 'unlucky');
    }`,
  });
  const options = { entry, setup: join(dirname(entry), 'checks.mjs'), seeds: 30, quiet: true };
  const alone = await simulate(tiny(), options);
  expect([alone.failure?.sentence, alone.seed > 2]).toEqual(['unlucky', true]);
  expect(await simulate(tiny(), { ...options, jobs: 2 })).toEqual(alone);
});
