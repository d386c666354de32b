/** The syntax of `redis.conf`: comments, quoting, `include` and `dir`. */
import { isUtf8 } from 'node:buffer';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';
import { decodeText } from '../../model/text.ts';
import { glob } from './glob.ts';

export interface Directive {
  /** In lower case. */
  readonly name: string;
  readonly args: readonly string[];
  /** The file and line. */
  readonly place: string;
}

export interface ConfFile {
  /** In order, with includes expanded. */
  readonly directives: Directive[];
  /** The directory that relative paths start from, after the last `dir`. */
  directory: string;
  /** Each starts with its place. None contains an argument that may be a password. */
  readonly problems: string[];
  /** Warnings, in the same form. */
  readonly notices: string[];
}

/** A bare part, then perhaps a quoted one, which must end the argument. */
const ARGUMENT =
  /[ \t\v\f\r]*(?=[^ \t\v\f\r])([^ \t\r"']*)(?:"((?:\\.|[^"\\])*)"|'((?:\\'|\\(?!')|[^'\\])*)')?(?=[ \t\v\f\r]|$)/sy;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/** Splits a trimmed line, with one character for each byte. Undefined if quotes are unbalanced. */
export function splitArguments(line: string): string[] | undefined {
  const args: string[] = [];
  for (ARGUMENT.lastIndex = 0; ARGUMENT.lastIndex < line.length;) {
    const match = ARGUMENT.exec(line);
    if (match === null) return undefined;
    const [, bare, doubleQuoted = '', singleQuoted = ''] = match;
    const unescaped = doubleQuoted.replaceAll(/\\(x[\dA-Fa-f]{2}|.)/gs, (_, code: string) =>
      code.length === 1
        ? (ESCAPES[code] ?? code)
        : String.fromCodePoint(Number.parseInt(code.slice(1), 16)),
    );
    args.push(bare + unescaped + singleQuoted.replaceAll("\\'", "'"));
  }
  return args;
}

/**
 * A file's trimmed lines, with one character for each byte: comments may be in any encoding. As in
 * Redis, a CR ends no line, unless the file has no other line ends.
 */
export function linesOf(path: string): string[] {
  const bytes = readFileSync(path);
  const utf8 = bytes.includes(0) ? Buffer.from(decodeText(bytes)) : bytes;
  const text = utf8.toString('latin1');
  return text
    .split(text.includes('\n') ? '\n' : '\r')
    .map((line) => line.replaceAll(/^(?:\xEF\xBB\xBF)?[ \t\v\f\r]*|[ \t\v\f\r]+$/g, ''));
}

/** Undefined unless all are valid UTF-8. */
export function decodeArguments(args: readonly string[]): string[] | undefined {
  const all = args.map((arg) => Buffer.from(arg, 'latin1'));
  return all.every((bytes) => isUtf8(bytes)) ? all.map(String) : undefined;
}

export const reasonOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

export function readConf(path: string): ConfFile {
  const conf: ConfFile = { directives: [], directory: process.cwd(), problems: [], notices: [] };
  readInto(conf, path, path, []);
  return conf;
}

/**
 * @param from the place to blame if the file cannot be read
 * @param open the real paths of the files that include it
 */
function readInto(conf: ConfFile, path: string, from: string, open: readonly string[]): void {
  let lines: string[];
  let realPath: string;
  try {
    lines = linesOf(path);
    realPath = realpathSync.native(path);
  } catch (error) {
    conf.problems.push(`${from}: ${reasonOf(error)}`);
    return;
  }
  if (open.includes(realPath)) {
    conf.problems.push(`${from}: the includes form a cycle: ${[...open, realPath].join(' -> ')}`);
    return;
  }
  for (const [index, line] of lines.entries()) {
    const place = `${path}:${index + 1}`;
    if (/^#.*\r/s.test(line)) {
      conf.notices.push(
        `${place}: a carriage return ends no line, so the comment continues after it`,
      );
    }
    if (line === '' || line.startsWith('#')) continue;
    const raw = splitArguments(line);
    const words = raw && decodeArguments(raw);
    if (words === undefined) {
      const problem = raw ? 'an argument is not valid UTF-8' : 'unbalanced quotes';
      conf.problems.push(`${place}: ${problem}`);
      continue;
    }
    const [name, args] = [words[0].toLowerCase(), words.slice(1)];
    if (name !== 'include' && name !== 'dir') conf.directives.push({ name, args, place });
    else if (args.length !== 1) conf.problems.push(`${place}: ${name} takes one argument`);
    else if (name === 'dir') changeDirectory(conf, args[0], place);
    else {
      for (const included of pathsOf(conf, args[0], place)) {
        readInto(conf, included, `${place}: include`, [...open, realPath]);
      }
    }
  }
}

/** An absolute path. `..` is left to the system, because after a link it leads to the target's parent. */
export function pathIn(directory: string, path: string): string {
  if (!path.split('/').includes('..')) return resolve(directory, path);
  if (isAbsolute(path)) return path;
  return existsSync(directory) ? `${directory}/${path}` : resolve(directory, path);
}

/** Redis refuses a missing `dir`, where it would save its data. A node needs it only for relative paths. */
function changeDirectory(conf: ConfFile, path: string, place: string): void {
  try {
    conf.directory = realpathSync.native(`${pathIn(conf.directory, path)}/`);
  } catch (error) {
    conf.directory = resolve(conf.directory, path);
    conf.notices.push(`${place}: dir: ${reasonOf(error)}. Redis would not start`);
  }
}

const isDirectory = (path: string): boolean =>
  statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

/** As in Redis, a pattern may match nothing, and is not relative to the file that has it. */
function pathsOf(conf: ConfFile, pattern: string, place: string): string[] {
  if (!/[*?[]/.test(pattern)) return [pathIn(conf.directory, pattern)];
  try {
    const files = glob(pattern, conf.directory).filter((match) => !isDirectory(match));
    if (files.length > 0) return files;
    const none = `${place}: include: no file matches ${pattern}`;
    if (isAbsolute(pattern) || isDirectory(conf.directory)) conf.notices.push(none);
    else conf.problems.push(`${none}, because dir ${conf.directory} is not a directory`);
    return [];
  } catch (error) {
    conf.problems.push(`${place}: include: ${reasonOf(error)}`);
    return [];
  }
}
