/** `--match`, `--exclude` and `--map-db`: which keys a transfer copies, and where they go. */
import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { Selection } from '../../tools/transfer/index.ts';

const repeatable = { multiple: true, multipleNonGreedy: true } as const;

export const selectionFlags = {
  match: Flags.string({
    summary:
      'Only keys that match this glob pattern, as for SCAN. Other keys are not touched on either side. Repeatable.',
    helpValue: '<pattern>',
    ...repeatable,
  }),
  exclude: Flags.string({
    summary: 'Leave out keys that match this glob pattern. Repeatable.',
    helpValue: '<pattern>',
    ...repeatable,
  }),
  'map-db': Flags.string({
    summary:
      "Map a database of the source to one of the target, such as 3=0. cachectl's side can be NAMESPACE or NAMESPACE/DATABASE. Unmapped databases are left out. Repeatable.",
    helpValue: '<from=to>',
    ...repeatable,
  }),
};

export interface SelectionFlags {
  readonly match: string[] | undefined;
  readonly exclude: string[] | undefined;
  readonly 'map-db': string[] | undefined;
}

type Direction = 'import' | 'export';

/** A database of Redis or of a file, and its counterpart in cachectl. */
interface Pair {
  readonly outer: number;
  /** Undefined: the namespace of the login. */
  readonly namespace: string | undefined;
  readonly inner: number;
}

const NUMBER = /^\d{1,9}$/;
const PLACE = /^([a-z\d][\w-]{0,62})(?:\/(\d{1,9}))?$/;

const usage = (message: string, hint: string): CachectlError =>
  new CachectlError('ERR_CACHECTL_USAGE', message, { hint });

export class Plan {
  readonly #direction: Direction;
  readonly #flags: SelectionFlags;
  /** Undefined: all databases. */
  readonly #pairs: readonly Pair[] | undefined;

  /** @param database the one in the URL */
  constructor(direction: Direction, flags: SelectionFlags, database?: number) {
    this.#direction = direction;
    this.#flags = flags;
    if ([...(flags.match ?? []), ...(flags.exclude ?? [])].includes('')) {
      throw usage('a pattern is empty', "Quote a glob pattern, such as --match 'shop:*'.");
    }
    const pairs = flags['map-db']?.flatMap((it) => it.split(',')).map((it) => this.#pairOf(it));
    const other = pairs?.find(({ outer }) => outer !== database);
    if (database !== undefined && other !== undefined) {
      throw usage(
        `the URL selects database ${database}, but --map-db names its database ${other.outer}`,
        'Remove the database from the URL.',
      );
    }
    const ofUrl = database === undefined ? undefined : [database];
    this.#pairs = pairs ?? ofUrl?.map((it) => ({ outer: it, namespace: undefined, inner: it }));
    this.byNamespace('');
  }

  get namesNamespaces(): boolean {
    return this.#pairs?.some(({ namespace }) => namespace !== undefined) ?? false;
  }

  /** The selection, without regard to namespaces. */
  get whole(): Selection {
    return this.#selectionOf(this.#pairs);
  }

  /** @param current the namespace of the login */
  byNamespace(current: string): Map<string, Selection> {
    const pairs = this.#pairs;
    if (pairs === undefined) return new Map([[current, this.whole]]);
    const places = pairs.flatMap(({ outer, namespace = current, inner }) => [
      `database ${outer} of the ${this.#direction === 'import' ? 'source' : 'target'}`,
      `database ${inner} of ${namespace === '' ? 'cachectl' : `the namespace '${namespace}'`}`,
    ]);
    const repeated = places.find((place, at) => places.indexOf(place) !== at);
    if (repeated !== undefined) {
      throw usage(
        `--map-db names ${repeated} twice`,
        'Map each database to one of its own. To merge two, run the command for each, without --live.',
      );
    }
    const groups = Map.groupBy(pairs, ({ namespace }) => namespace ?? current);
    return new Map([...groups].map(([name, own]) => [name, this.#selectionOf(own)]));
  }

  #selectionOf(pairs: readonly Pair[] | undefined): Selection {
    const { match, exclude } = this.#flags;
    if ((pairs ?? match ?? exclude) === undefined) return Selection.ALL;
    const entries = pairs?.map(({ outer, inner }): [number, number] =>
      this.#direction === 'import' ? [outer, inner] : [inner, outer],
    );
    return new Selection({ match, exclude, databases: entries && new Map(entries) });
  }

  #pairOf(text: string): Pair {
    const isImport = this.#direction === 'import';
    const sides = text.trim().split(/[=:]/);
    const [outer = '', inner = ''] = isImport ? sides : sides.toReversed();
    const place = PLACE.exec(NUMBER.test(inner) ? '' : inner);
    if (sides.length !== 2 || !NUMBER.test(outer) || (place === null && !NUMBER.test(inner))) {
      const examples = isImport
        ? '3=0, 3=sessions or 3=sessions/1'
        : '0=3, sessions=3 or sessions/1=3';
      const message = `--map-db is '${text}', which is not FROM=TO, such as ${examples}`;
      throw new CachectlError('ERR_CACHECTL_VALUE', message);
    }
    const number = place === null ? inner : (place.at(2) ?? 0);
    return { outer: Number(outer), namespace: place?.[1], inner: Number(number) };
  }
}
