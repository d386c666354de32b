/**
 * The command that runs one seed again. It names the scenario by a hash, so other calls of
 * `simulate` in the same test file are not affected, and it still applies after the service changed.
 */
import { createHash } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join, relative } from 'node:path';
import { vitestTest } from './sandbox/vitest.ts';

const VARIABLE = 'CACHECTL_SIM_REPLAY';

export class Replay {
  readonly #id: string;
  /** Read at the call, since concurrent tests change it. */
  readonly #test = vitestTest();

  /** @param identity what determines the faults of a seed */
  constructor(identity: unknown) {
    this.#id = createHash('sha256').update(JSON.stringify(identity)).digest('hex').slice(0, 6);
  }

  /** The seed that the environment asks for. */
  get seed(): number | undefined {
    const [, seed, id] = /^(\d+)@(\w+)$/.exec(process.env[VARIABLE] ?? '') ?? [];
    return id === this.#id ? Number(seed) : undefined;
  }

  command(seed: number): string {
    return [`${VARIABLE}=${seed}@${this.#id}`, ...this.#words().map(quoted)].join(' ');
  }

  #words(): string[] {
    if (this.#test !== undefined) {
      const { file, name } = this.#test;
      const filter =
        name === undefined ? [] : ['-t', name.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')];
      return ['npx', 'vitest', 'run', relative('', file), ...filter];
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

const quoted = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
