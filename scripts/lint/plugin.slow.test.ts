import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { NODE_LAYERS } from './architecture.ts';

const root = join(import.meta.dirname, '../..');
let project: string;

/**
 * Lints one generated file per source with the project's own rules.
 *
 * @returns for each source, the architecture rules that it violates.
 */
function lint(files: ReadonlyArray<readonly [folder: string, source: string, name?: string]>) {
  const paths = files.map(([folder, source, name = 'planted.ts'], index) => {
    const path = join(folder, name.replace('planted', `planted-${index}`));
    mkdirSync(join(project, folder), { recursive: true });
    writeFileSync(join(project, path), source);
    return path;
  });
  const oxlint = join(root, 'node_modules/oxlint/bin/oxlint');
  const run = spawnSync(process.execPath, [oxlint, '--format', 'json', ...paths], {
    cwd: project,
    encoding: 'utf8',
  });
  for (const path of paths) rmSync(join(project, path));
  const report = JSON.parse(run.stdout) as {
    diagnostics: Array<{ code: string; filename: string }>;
  };
  expect(run.status).toBe(report.diagnostics.length === 0 ? 0 : 1);
  return paths.map((path) =>
    report.diagnostics
      .filter(({ code, filename }) => filename === path && code.startsWith('architecture'))
      .map(({ code }) => code),
  );
}

beforeAll(() => {
  project = mkdtempSync(join(tmpdir(), 'cachectl-lint-'));
  const config = JSON.parse(readFileSync(join(root, '.oxlintrc.json'), 'utf8')) as {
    jsPlugins: string[];
    options: Record<string, unknown>;
  };
  config.jsPlugins = config.jsPlugins.map((plugin) => join(root, plugin));
  config.options['typeAware'] = false;
  writeFileSync(join(project, '.oxlintrc.json'), JSON.stringify(config));
});

afterAll(() => {
  rmSync(project, { recursive: true });
});

const WORLDLY = [
  'export const at = Date.now();',
  'export const at = new Date();',
  'export const at = performance.now();',
  'export const at = globalThis.Date;',
  'setTimeout(() => undefined, 1);',
  'setInterval(() => undefined, 1);',
  'setImmediate(() => undefined);',
  'process.nextTick(() => undefined);',
  'export const draw = Math.random();',
  "export const draw = Math['random']();",
  "export const draw = Math['ran' + 'dom']();",
  'export const { random } = Math;',
  'export const maths = Math;',
  'export const id = crypto.randomUUID();',
  'export const ref = new WeakRef({});',
  'export const registry = new FinalizationRegistry(() => undefined);',
  'export const signal = AbortSignal.timeout(5);',
  "export const page = fetch('http://127.0.0.1');",
  'console.log(1);',
  'export const where = process.env.HOME;',
  "export const fs = require('node:fs');",
  "export { readFileSync } from 'node:fs';",
  "export * from 'node:net';",
  "import { connect } from 'net';\nconnect(1);",
  "import type { Socket } from 'node:net';\nexport type S = Socket;",
  "export type S = import('node:net').Socket;",
  "export const later = import('node:timers');",
  "import { randomBytes } from 'node:crypto';\nexport const b = randomBytes(4);",
  "import { createHash, randomInt } from 'node:crypto';\nexport const c = [createHash, randomInt];",
  "import * as crypto from 'node:crypto';\nexport const c = crypto;",
  "import 'node:worker_threads';",
  "import { createRequire } from 'node:module';\nexport const r = createRequire('/');",
  "import pino from 'pino';\nexport const log = pino();",
  "import { NodeRuntime } from '../base/runtime/node/index.ts';\nexport const r = NodeRuntime;",
];

describe('the seam', () => {
  test('rejects all direct I/O, clocks and randomness in a core', () => {
    const refusals = lint(WORLDLY.map((source) => ['src/raft', source]));
    const letThrough = WORLDLY.filter((_, at) => !refusals[at].includes('architecture(seam)'));
    expect(letThrough).toEqual([]);
  });

  test('exempts adapters, commands, tests, benchmarks and scripts', () => {
    const source = "import { connect } from 'node:net';\nconnect(Math.random() * Date.now());";
    const folders = ['src/base/runtime/node', 'src/commands', 'bench', 'scripts', 'test'];
    const refusals = lint([
      ...folders.map((folder) => [folder, source] as const),
      ['src/raft', source, 'planted.test.ts'],
    ]);
    expect(refusals).toEqual(refusals.map(() => []));
  });

  test('allows pure computation in a core', () => {
    const source = `
      import { createHash } from 'node:crypto';
      import type { Runtime } from '../base/runtime/index.ts';
      interface Date { day: number }
      export function performance(runtime: Runtime, process: string): Promise<Date> {
        const setTimeout = runtime.timers.after;
        setTimeout(Math.max(1, process.length), () => undefined);
        const day = createHash('sha1').update(new Uint8Array(4)).digest().length;
        return Promise.resolve({ day });
      }`;
    expect(lint([['src/raft', source]])).toEqual([[]]);
  });
});

describe('the layer rules', () => {
  const up = (folder: string) => '../'.repeat(folder.split('/').length);
  const above: ReadonlyArray<readonly [floor: string, above: readonly string[]]> = [
    ['base/runtime', ['base/resp', 'engine', 'model', 'node']],
    ['base/resp', ['engine', 'raft', 'model', 'rpc', 'node']],
    ['engine', ['base/resp', 'raft', 'model', 'node']],
    ['model', ['base/resp', 'engine', 'raft', 'meta', 'sdk']],
    ['raft', ['engine', 'model', 'meta', 'sim']],
    ['meta', ['node', 'sdk', 'observe', 'sim']],
    ['node', ['meta', 'sdk', 'observe', 'sim']],
    ['sdk', ['meta', 'node', 'observe', 'sim']],
    ['observe', ['meta', 'node', 'sdk', 'sim']],
    ['sim', ['commands']],
    ['console', ['base/runtime', 'node', 'sdk', 'commands']],
  ];

  test('reject every form of import from a higher layer', () => {
    const planted = above.flatMap(([from, targets]) =>
      targets
        .flatMap((to) => [
          `import { a } from '${up(from)}${to}/index.ts';\nexport const b = a;`,
          `import type { A } from '${up(from)}../src/${to}/index.ts';\nexport type B = A;`,
          `export * from '${up(from)}${to}/a.ts';`,
          `export const a = import('${up(from)}${to}/a.ts');`,
        ])
        .map((source) => [`src/${from}`, source] as const),
    );
    const refusals = lint(planted);
    expect(planted.filter((_, at) => !refusals[at].includes('architecture(floors)'))).toEqual([]);
  });

  test('allow imports from lower layers', () => {
    const down = [
      ['base/resp', 'base/runtime'],
      ['raft', 'base/resp'],
      ['node', 'engine'],
      ['sdk', 'model'],
      ['tools/load', 'sdk'],
      ['sim', 'node'],
      ['commands', 'sim'],
    ];
    const refusals = lint(
      down.map(([from, to]) => [
        `src/${from}`,
        `import { a } from '${up(from)}${to}/index.ts';\nexport const b = a;`,
      ]),
    );
    expect(refusals).toEqual(down.map(() => []));
  });

  test('let a subfolder of the node import only those in lower layers', () => {
    const folders = NODE_LAYERS.flatMap((parts, layer) =>
      parts.filter((part) => !part.endsWith('.ts')).map((name) => ({ name, layer })),
    );
    const pairs = folders.flatMap((from) => folders.map((to) => ({ from, to })));
    const refusals = lint(
      pairs.map(({ from, to }) => [`src/node/${from.name}`, `export * from '../${to.name}/a.ts';`]),
    );
    const allowed = pairs.filter((_, at) => refusals[at].length === 0);
    expect(allowed).toEqual(pairs.filter(({ from, to }) => to === from || to.layer < from.layer));
  });

  test('apply the layers of the node to types too', () => {
    const cases = [
      ['exec', "import type { A } from '../connection/session.ts';", true],
      ['connection', "import type { A } from '../exec/call.ts';", false],
      ['connection', "import { type A } from '../exec/call.ts';", false],
      ['connection', "type A = import('../exec/call.ts').A;", false],
      ['exec', "import type { A } from '../node.ts';", false],
      ['exec', "import type { A } from '../misc/a.ts';", false],
      ['stats', "import type { A } from '../connection/session.ts';", false],
      ['misc', "import type { A } from '../slots.ts';", false],
    ] as const;
    const refusals = lint(
      cases.map(([from, line]) => [`src/node/${from}`, `${line}\nexport type B = A;`]),
    );
    expect(refusals).toEqual(cases.map(([, , isOk]) => (isOk ? [] : ['architecture(floors)'])));
  });

  test('allow a nested folder to have the name of a layer', () => {
    const source = "import { a } from './node/a.ts';\nexport const b = a;";
    expect(lint([['src/raft', source]])).toEqual([[]]);
  });

  test('also apply to test support, including imports of other test support', () => {
    const targets = [
      ['../../model/placement/test-support.ts', true],
      ['../../../test/harness/effort.ts', true],
      ['../../sim/index.ts', false],
      ['../../meta/store/test-support.ts', false],
      ['../../../test/harness/simulated/world.ts', false],
      ['./a.test.ts', false],
    ] as const;
    const refusals = lint(
      targets.map(([to], at) => [`src/node/f${at}`, `export * from '${to}';`, 'test-support.ts']),
    );
    expect(refusals).toEqual(targets.map(([, isOk]) => (isOk ? [] : ['architecture(floors)'])));
  });

  test('reject folders outside any layer, and imports that no layer allows', () => {
    const refused = [
      ['src/misc', 'export const a = 1;'],
      ['src/node', "export * from '../../bench/a.ts';"],
      ['src/node', "export * from './a.test.ts';"],
      ['src/node', "export * from './test-support.ts';"],
      ['src/console', "import { readFileSync } from 'node:fs';\nreadFileSync('a');"],
      ['src/commands', "export * from 'cachectl';"],
      ['src/commands', 'export const a = (b: string) => import(b);'],
    ] as const;
    expect(lint(refused)).toEqual(refused.map(() => ['architecture(floors)']));
  });
});
