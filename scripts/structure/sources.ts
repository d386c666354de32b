/** The references between the files of `src`, in imports and comments. Tests are omitted. */
import { globSync, readFileSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import { parseSync } from 'oxc-parser';
import { isTest } from '../lint/architecture.ts';

export interface Source {
  /** The files that it imports, types included. */
  readonly imports: readonly string[];
  /** The files that it re-exports from. */
  readonly exports: readonly string[];
  /** The imported names, as they are exported. */
  readonly names: ReadonlySet<string>;
  /** The files and folders (ending in `/`) that its comments name, as written. */
  readonly mentions: readonly string[];
}

/** By their paths from the repository's root. */
export type Sources = ReadonlyMap<string, Source>;

const MENTION = /`([\w./-]+(?:\.(?:tsx?|js|md|json|yaml)|\/))`/g;

/** @param root the repository */
export function readSources(root: string): Sources {
  const paths = globSync('src/**/*.{ts,tsx}', { cwd: root })
    .map((path) => path.split(sep).join('/'))
    .filter((path) => !isTest(path))
    .toSorted();
  return new Map(
    paths.map((path) => [path, parseSource(path, readFileSync(join(root, path), 'utf8'))]),
  );
}

export function parseSource(path: string, text: string): Source {
  const { comments, module } = parseSync(path, text);
  const imported = [
    ...module.staticImports.map(({ moduleRequest }) => moduleRequest.value),
    ...module.dynamicImports.map(({ moduleRequest }) =>
      text.slice(moduleRequest.start + 1, moduleRequest.end - 1),
    ),
  ];
  const passedOn = module.staticExports.flatMap(({ entries }) =>
    entries.flatMap(({ moduleRequest }) => moduleRequest?.value ?? []),
  );
  const filesOf = (requests: readonly string[]) =>
    [...new Set(requests)]
      .filter((request) => request.startsWith('.'))
      .map((request) => posix.join(posix.dirname(path), request));
  const names = module.staticImports.flatMap(({ entries }) =>
    entries.flatMap(({ importName }) => importName.name ?? []),
  );
  return {
    imports: filesOf(imported),
    exports: filesOf(passedOn),
    names: new Set(names),
    mentions: comments.flatMap(({ value }) =>
      [...value.matchAll(MENTION)].map(([, mention]) => mention),
    ),
  };
}
