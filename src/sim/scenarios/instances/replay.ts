/**
 * The command that runs one seed again. It names the scenario by a hash, so other calls of
 * `simulate` in the same test file are not affected, and it still applies after the service changed.
 */
import { createHash } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join, relative } from 'node:path';
import { jestTest } from './sandbox/realms.ts';
import { vitestTest } from './sandbox/vitest.ts';

const VARIABLE = 'CACHECTL_SIM_REPLAY';

/**
 * How a seed becomes faults and a placement. A token names it, and so keeps its meaning. Version 1
 * is that of release 0.2.0: three kinds of faults, none aimed, and one placement for all seeds.
 */
export type SeedVersion = 1 | 2;
export const SEED_VERSION: SeedVersion = 2;

export interface Token {
  readonly seed: number;
  readonly seedVersion: SeedVersion;
}

/** @param identity what determines the faults of a seed */
const idOf = (identity: unknown): string =>
  createHash('sha256').update(JSON.stringify(identity)).digest('hex').slice(0, 6);

export class Replay {
  /** Read at the call, since concurrent tests change it. */
  readonly #test = vitestTest() ?? jestTest();

  /** The seed that the environment asks for. */
  tokenOf(identity: unknown): Token | undefined {
    const [, seed, mark, id] = /^(\d+)@(v2_)?(\w+)$/.exec(process.env[VARIABLE] ?? '') ?? [];
    if (id !== idOf(identity)) return undefined;
    return { seed: Number(seed), seedVersion: mark === undefined ? 1 : 2 };
  }

  command(identity: unknown, { seed, seedVersion }: Token): string {
    const token = `${seed}@${seedVersion === 1 ? '' : `v${seedVersion}_`}${idOf(identity)}`;
    return [`${VARIABLE}=${token}`, ...this.#words().map(quoted)].join(' ');
  }

  #words(): string[] {
    if (this.#test !== undefined) {
      const { runner, file, name } = this.#test;
      const filter =
        name === undefined ? [] : ['-t', name.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')];
      return ['npx', ...runner, relative('', file), ...filter];
    }
    const [, script, ...args] = process.argv;
    const node = isOnPath() ? 'node' : shortPath(process.execPath);
    // A file of `node:test` runs its tests when it is started directly.
    const flags = process.execArgv.filter((flag) => isLoaderFlag(flag));
    return [node, ...flags, ...(script === undefined ? [] : [relative('', script)]), ...args];
  }
}

/** The test runner adds many flags of its own, all in the form `--name=value`. */
const isLoaderFlag = (flag: string): boolean =>
  !flag.startsWith('--') || /^--(?:import|require|loader|conditions|env-file)(?:=|$)/.test(flag);

/** Relative for a program inside the project, so that the command works in another checkout. */
function shortPath(path: string): string {
  const inside = relative('', path);
  return inside.startsWith('node_modules') ? inside : path;
}

/**
 * Whether `node` in the user's shell is the Node.js that is running. npm scripts add
 * `node_modules/.bin` to `PATH`, where this package installs its own Node.js; a shell lacks it.
 */
function isOnPath(): boolean {
  const paths = (process.env['PATH'] ?? '')
    .split(delimiter)
    .filter((folder) => !folder.endsWith(join('node_modules', '.bin')))
    .map((folder) => join(folder, 'node'));
  const first = paths.find((path) => existsSync(path));
  return first !== undefined && realpathSync(first) === realpathSync(process.execPath);
}

export const quoted = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
