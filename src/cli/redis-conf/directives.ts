/** Typed access to a file's directives, which records those that were used and their problems. */
import { parseMemory } from '../../node/index.ts';
import { ALIASES } from './names.ts';
import { pathIn, type ConfFile, type Directive } from './read.ts';

/** The syntax of a directive's only argument. */
export interface Syntax<T> {
  readonly form: string;
  parse(text: string): T | undefined;
}

export const ANY_TEXT: Syntax<string> = { form: 'one argument', parse: (text) => text };
export const BYTES: Syntax<number> = { form: 'a size such as 100mb', parse: parseMemory };

export const oneOf = <T extends string>(...words: readonly T[]): Syntax<T> => ({
  form: `one of ${words.join(', ')}`,
  parse: (text) => words.find((word) => word.toLowerCase() === text.toLowerCase()),
});

export const YES_OR_NO = oneOf('yes', 'no');

export const integer = (min = 0, max = Number.MAX_SAFE_INTEGER): Syntax<number> => ({
  form: `an integer from ${min}${max === Number.MAX_SAFE_INTEGER ? '' : ` to ${max}`}`,
  parse: (text) =>
    /^-?\d+$/.test(text) && Number(text) >= min && Number(text) <= max ? Number(text) : undefined,
});

export class Directives {
  readonly problems: string[];
  /** Warnings for the operator. */
  readonly notices: string[];
  readonly #file: ConfFile;
  readonly #unused: Set<Directive>;

  constructor(file: ConfFile) {
    this.#file = file;
    this.problems = [...file.problems];
    this.notices = [...file.notices];
    this.#unused = new Set(file.directives);
  }

  /** Those that `all` has not returned. */
  get unused(): Directive[] {
    return [...this.#unused];
  }

  /** Every occurrence, also under an older name. */
  all(name: string): Directive[] {
    const found = this.#file.directives.filter((it) => (ALIASES.get(it.name) ?? it.name) === name);
    for (const directive of found) this.#unused.delete(directive);
    return found;
  }

  /** The last value. Each invalid one is a problem, as in Redis. */
  get<T>(name: string, syntax: Syntax<T>): T | undefined {
    let value: T | undefined;
    for (const directive of this.all(name)) {
      const { args } = directive;
      value = args.length === 1 ? syntax.parse(args[0]) : undefined;
      const comment = args.length > 1 ? ', with spaces quoted and no comment after it' : '';
      if (value === undefined) this.refuse(directive, `expected ${syntax.form}${comment}`);
    }
    return value;
  }

  /** An absolute path; undefined if the directive is absent or empty. */
  path(name: string): string | undefined {
    const text = this.get(name, ANY_TEXT);
    return text ? this.resolve(text) : undefined;
  }

  resolve(path: string): string {
    return pathIn(this.#file.directory, path);
  }

  /** @param which a directive, or the name of one whose last occurrence is meant */
  refuse(which: Directive | string, reason: string): void {
    this.problems.push(this.#describe(which, reason));
  }

  warn(which: Directive | string, text: string): void {
    this.notices.push(this.#describe(which, text));
  }

  #describe(which: Directive | string, text: string): string {
    const directive = typeof which === 'string' ? this.all(which).at(-1) : which;
    if (directive === undefined) return text;
    // What follows a mistyped separator may be a password.
    const name = directive.name.replace(/[^\w.-].*/s, '…');
    return `${directive.place}: ${name}: ${text}`;
  }
}
