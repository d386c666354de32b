/** The source of a scenario or failure file, which maps fields to lines and columns for errors. */
import { isMap, isScalar, isSeq, LineCounter, parseDocument, type Document } from 'yaml';
import type { z } from 'zod';
import { suggest } from '../../model/suggest.ts';
import { yamlErrorText } from '../../model/yaml-errors.ts';

/** Thrown for an invalid scenario file or failure file. */
export class ScenarioFileError extends Error {
  override readonly name = 'ScenarioFileError';

  /** @param place line and column, from 1; `undefined` if the error has no location */
  constructor(file: string, place: Place | undefined, field: string, description: string) {
    const where = place === undefined ? file : `${file}:${place.line}:${place.col}`;
    super(field === '' ? `${where}: ${description}` : `${where}: ${field}: ${description}`);
  }
}

interface Place {
  readonly line: number;
  readonly col: number;
}

export interface Problem {
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

const PROBLEMS_SHOWN_MAX = 20;
/** Allows an alias in every step, but not the exponential growth of aliases within aliases. */
const ALIAS_USES_MAX = 10_000;

export type Raw = Readonly<Record<string, unknown>>;

export function isRecord(value: unknown): value is Raw {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export class Source {
  readonly #file: string;
  readonly #lines = new LineCounter();
  readonly #document: Document;

  /** @throws {ScenarioFileError} if the text is not valid YAML or JSON */
  constructor(text: string, file: string) {
    this.#file = file;
    this.#document = parseDocument(text, { lineCounter: this.#lines, merge: true });
    const [error] = this.#document.errors;
    if (error !== undefined) {
      const place = this.#lines.linePos(error.pos[0]);
      const description = yamlErrorText(error.message).replace(/ at line[\s\S]*$/, '');
      throw new ScenarioFileError(file, place, '', withTabHint(description));
    }
  }

  root(): Raw {
    let value: unknown;
    try {
      value = this.#document.toJS({ maxAliasCount: ALIAS_USES_MAX });
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      const tooMany = `an alias is used more than ${ALIAS_USES_MAX} times, counting nested uses`;
      this.fail([], /alias count/.test(error.message) ? tooMany : yamlErrorText(error.message));
    }
    if (!isRecord(value)) return this.fail([], 'is not a mapping of names to values');
    return value;
  }

  fail(path: readonly PropertyKey[], description: string): never {
    throw new ScenarioFileError(this.#file, this.#placeOf(path), path.join('.'), description);
  }

  /** Reports the problems together, one per line. There must be at least one. */
  failAll(problems: readonly Problem[]): never {
    const [first, ...others] = problems
      .slice(0, PROBLEMS_SHOWN_MAX)
      .map(({ path, message: description }) => {
        return new ScenarioFileError(this.#file, this.#placeOf(path), path.join('.'), description);
      });
    const lines = [...new Set([first, ...others].map(({ message }) => message))];
    if (problems.length > PROBLEMS_SHOWN_MAX) lines.push('… and more');
    first.message = lines.join('\n  ');
    throw first;
  }

  /**
   * @param root the validated value, which is at the path `prefix` in the file
   * @param fieldsAt the valid field names at a path, for suggestions
   */
  failBy(
    { issues }: Pick<z.ZodError, 'issues'>,
    prefix: readonly PropertyKey[],
    root?: unknown,
    fieldsAt: (path: readonly PropertyKey[], root: unknown) => readonly string[] = () => [],
  ): never {
    const typos = issues
      .flatMap((issue) =>
        issue.code === 'unrecognized_keys'
          ? issue.keys.map((key) => ({ at: issue.path, key }))
          : [],
      )
      .slice(0, PROBLEMS_SHOWN_MAX + 1)
      .map(({ at, key }) => ({ at, key, known: fieldsAt(at, root) }));
    // A field whose name is mistyped is not reported as missing too.
    const intended = new Set(
      typos.map(({ at, key, known }) => [...at, suggest(key, known)].join('.')),
    );
    const others = issues.filter(
      ({ code, path }) =>
        code !== 'unrecognized_keys' &&
        !(intended.has(path.join('.')) && valueAt(root, path) === undefined),
    );
    return this.failAll([
      ...typos.map(({ at, key, known }) => {
        return { path: [...prefix, ...at, key], message: `no such field${hintFor(key, known)}` };
      }),
      ...others.map((issue) => ({
        path: [...prefix, ...issue.path],
        message: messageOf(issue, root),
      })),
    ]);
  }

  /** Whether the file itself has a value at `path`. */
  has(path: readonly PropertyKey[]): boolean {
    return this.#document.hasIn(path);
  }

  #placeOf(path: readonly PropertyKey[]): Place | undefined {
    for (let length = path.length; length >= 0; length -= 1) {
      const offset = this.#offsetOf(path.slice(0, length));
      if (offset !== undefined) return this.#lines.linePos(offset);
    }
    return undefined;
  }

  /** The offset of the field's key. */
  #offsetOf(path: readonly PropertyKey[]): number | undefined {
    const parent =
      path.length <= 1 ? this.#document.contents : this.#document.getIn(path.slice(0, -1), true);
    const last = path.at(-1);
    if (isMap(parent) && last !== undefined) {
      const pair = parent.items.find(({ key }) => isScalar(key) && key.value === last);
      return isScalar(pair?.key) ? pair.key.range?.[0] : undefined;
    }
    const node = isSeq(parent) && typeof last === 'number' ? parent.get(last, true) : parent;
    return isScalar(node) || isMap(node) || isSeq(node) ? node.range?.[0] : undefined;
  }
}

function messageOf(issue: z.core.$ZodIssue, root: unknown): string {
  const choices = choicesOf(issue);
  const given = valueAt(root, issue.path);
  if (root !== undefined && given === undefined) return 'is missing';
  if (choices.length === 0 || typeof given !== 'string') return issue.message;
  return `there is no '${given}'${hintFor(given, choices)}`;
}

/** A suggestion for a typo, or else the list of valid names. */
function hintFor(given: string, known: readonly string[]): string {
  const near = suggest(given, known);
  if (near !== undefined) return `; did you mean '${near}'?`;
  return known.length === 0 ? '' : `; expected one of ${known.join(', ')}`;
}

function choicesOf(issue: z.core.$ZodIssue): string[] {
  if (issue.code === 'invalid_value') return issue.values.map(String);
  if (issue.code !== 'invalid_union' || !('options' in issue)) return [];
  return (issue.options ?? []).map(String);
}

function valueAt(root: unknown, path: readonly PropertyKey[]): unknown {
  let value = root;
  for (const key of path) {
    value = typeof value === 'object' && value !== null ? Reflect.get(value, key) : undefined;
  }
  return value;
}

function withTabHint(description: string): string {
  return /tab/i.test(description) ? `${description}: indent with spaces` : description;
}
