import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../test/harness/directories.ts';
import { breaksBetween } from './compare.ts';
import { readPublicTypes } from './read.ts';
import type { PublicTypes } from './shapes.ts';

const SOURCE = `
  interface Options { mistakes?: string[]; mode?: 'a' | 'b' }
  interface Clock { goOn(): void; next?: Clock }
  export class Process { clock!: Clock; id = 0; }
  export declare function run(options: Options, seed?: number): Promise<Process[]>;
  export const VERSION: number = 1;`;

function typesOf(source: string): PublicTypes {
  const root = testDirectory();
  mkdirSync(join(root, 'src'));
  const files = {
    'src/index.ts': source,
    'package.json': JSON.stringify({ exports: { '.': { types: './dist/index.d.ts' } } }),
    'tsconfig.build.json': JSON.stringify({ compilerOptions: { strict: true, lib: ['es2015'] } }),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
  return readPublicTypes(root);
}

test.each([
  ['export const', 'const', 'cachectl VERSION is no longer exported'],
  ['goOn', 'proceed', 'Clock.goOn is removed'],
  ['string[]', "'x'[]", 'Options.mistakes has lost string'],
  [" | 'b'", '', 'Options.mode has lost "b"'],
  ['mode?', 'zone: string; mode?', 'Options.zone is now required'],
  ['seed?', 'seed', 'typeof run needs more arguments'],
  ['id = 0', 'id?: number', 'Process.id can now be undefined'],
])('replacing `%s` with `%s` is a break', (from, to, message) => {
  expect(breaksBetween(typesOf(SOURCE), typesOf(SOURCE.replace(from, to)))).toContain(message);
});

test('additions, wider inputs and renamed internal types are no breaks', () => {
  const grown = SOURCE.replace("'a' | 'b'", 'string; zone?: string')
    .replace('string[]', 'readonly string[]')
    .replace('id = 0', 'id = 0; name = ""')
    .replace('seed?: number', 'seed?: number, more?: boolean')
    .replaceAll('Clock', 'Timer');
  expect(breaksBetween(typesOf(SOURCE), typesOf(grown))).toEqual([]);
});
