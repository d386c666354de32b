/**
 * The part of a source that a transfer concerns, and where its databases go on the target.
 *
 * A source applies it: a key outside the selection is never read, put into a sink, removed from a sink or
 * reported as lacking. Databases have the source's numbers throughout a transfer. Only the target's
 * `Server` and the file sink translate them.
 */
import { globMatcher, type GlobMatcher } from '../../node/request/glob.ts';

/** The target's database for each selected database of the source. No two have the same target. */
export type DatabaseMap = ReadonlyMap<number, number>;

interface Options {
  /** Glob patterns, as for `SCAN`. A key must match one of them, if there are any. */
  readonly match?: readonly string[] | undefined;
  /** A key must match none of these. */
  readonly exclude?: readonly string[] | undefined;
  readonly databases?: DatabaseMap | undefined;
}

const compile = (pattern: string): GlobMatcher => globMatcher(Buffer.from(pattern));

export class Selection {
  static readonly ALL = new Selection({});
  /** Undefined: all databases, with their own numbers. */
  readonly databases: DatabaseMap | undefined;
  /** If true, the counts of `INFO` include keys outside the selection, on both sides. */
  readonly hasPatterns: boolean;
  readonly #match: readonly GlobMatcher[];
  readonly #exclude: readonly GlobMatcher[];

  constructor({ match = [], exclude = [], databases }: Options) {
    this.databases = databases;
    this.hasPatterns = match.length + exclude.length > 0;
    this.#match = match.map((pattern) => compile(pattern));
    this.#exclude = exclude.map((pattern) => compile(pattern));
  }

  covers(database: number): boolean {
    return this.databases?.has(database) ?? true;
  }

  targetOf(database: number): number {
    return this.databases?.get(database) ?? database;
  }

  has(database: number, key: Uint8Array): boolean {
    return this.covers(database) && this.matches(key);
  }

  /** Whether the patterns select this key. */
  matches(key: Uint8Array, start = 0, end = key.length): boolean {
    if (!this.hasPatterns) return true;
    const isMatch = (matcher: GlobMatcher): boolean => matcher(key, start, end);
    return (this.#match.length === 0 || this.#match.some(isMatch)) && !this.#exclude.some(isMatch);
  }

  /** The keys that the patterns select. */
  filter(keys: readonly Buffer[]): readonly Buffer[] {
    return this.hasPatterns ? keys.filter((key) => this.matches(key)) : keys;
  }
}
