/**
 * Path patterns as glob(3) reads them in the C locale, which is what Redis calls. `fs.globSync` has other
 * rules: it expands braces and `+(…)`, follows no links in a wildcard, and resolves `..` in the text.
 *
 * Strings have one character for each byte.
 */
import { lstatSync, readdirSync } from 'node:fs';

/** An escaped character, a bracket expression, or any other character. */
const TOKEN = /\\(.)|\[([!^]|(?![!^]))((?:\[:\w+:\]|\\.|[^\\])(?:\[:\w+:\]|\\.|[^\]\\])*)\]|(.)/gs;
const MEMBER = /\[:(\w+):\]|\\?(.)(?:-\\?(.))?/gs;
const CLASSES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ...{ alpha: 'A-Za-z', digit: '0-9', alnum: 'A-Za-z0-9', upper: 'A-Z', lower: 'a-z' },
    ...{ xdigit: '0-9A-Fa-f', blank: ' \\t', space: ' \\t-\\r', cntrl: '\\0-\\x1f\\x7f' },
    ...{ graph: '!-~', print: ' -~', punct: '!-/:-@\\[-`{-~' },
  }),
);
/** The errors of a path that does not exist. Any other may hide a file. */
const ABSENT: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'ELOOP']);

const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1');
const escaped = (char: string): string => `\\x${bytesOf(char).toString('hex')}`;

/**
 * The paths that match, in byte order.
 *
 * @param directory where a relative pattern starts; it is not a pattern itself
 * @throws if a directory cannot be read
 */
export function glob(pattern: string, directory: string): string[] {
  let paths = [pattern.startsWith('/') ? '' : Buffer.from(directory).toString('latin1')];
  const parts = Buffer.from(pattern).toString('latin1').replace(/^\/+/, '').split(/\/+/);
  for (const part of parts) paths = paths.flatMap((path) => matchesIn(path, part));
  return paths.toSorted().map((path) => bytesOf(path).toString());
}

function matchesIn(path: string, part: string): string[] {
  try {
    if (!/[*?[]/.test(part)) {
      const child = `${path}/${part.replaceAll(/\\(.)/gs, '$1')}`;
      lstatSync(bytesOf(child));
      return [child];
    }
    const expression = expressionOf(part);
    const mayBeHidden = /^\\?\./.test(part);
    return ['.', '..', ...readdirSync(bytesOf(`${path}/`), 'latin1')]
      .filter((name) => (mayBeHidden || !name.startsWith('.')) && expression.test(name))
      .map((name) => `${path}/${name}`);
  } catch (error) {
    if (error instanceof Error && 'code' in error && ABSENT.has(error.code)) return [];
    throw error;
  }
}

function expressionOf(part: string): RegExp {
  const pieces = [...part.replaceAll(/(?<!\\)\*+/g, '*').matchAll(TOKEN)].map((match) => {
    const [quoted, negation, members, plain] = [1, 2, 3, 4].map((group) => match.at(group));
    if (members !== undefined) return `[${negation === '' ? '' : '^'}${setOf(members)}]`;
    return plain === '*' ? '.*' : plain === '?' ? '.' : escaped(quoted ?? plain ?? '');
  });
  return new RegExp(`^${pieces.join('')}$`, 's');
}

function setOf(members: string): string {
  const pieces = [...members.matchAll(MEMBER)].map((match) => {
    const [name, first = '', last = first] = [1, 2, 3].map((group) => match.at(group));
    if (name !== undefined) return CLASSES.get(name) ?? '';
    return first <= last ? `${escaped(first)}-${escaped(last)}` : '';
  });
  return pieces.join('');
}
