/** Parses `GEOSEARCH`, `GEORADIUS` and their variants, reporting errors in Redis's order. */
import type { SortedSet } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { Arguments } from '../../request/request.ts';
import { positionOf, type Position } from './geohash.ts';
import { positionIn, shapeIn, type MeasuredShape } from './notation.ts';

/** How a command names its area. */
export interface QueryForm {
  /** What follows the key: a position and a radius, a member and a radius, or only options. */
  readonly center: 'position' | 'member' | 'option';
  readonly mayStore: boolean;
}

const FLAGS = ['withdist', 'withhash', 'withcoord', 'any'] as const;

export interface Query {
  /** Both are set if the key exists. */
  center: Position | undefined;
  shape: MeasuredShape | undefined;
  readonly flags: Set<(typeof FLAGS)[number]>;
  /** By distance: 1 ascending, -1 descending, 0 unsorted. */
  order: number;
  count: number;
  /** The argument with the key to store at; 0: none. */
  destination: number;
  storesDistances: boolean;
}

/** The argument with the key that is searched. */
export const sourceOf = ({ center, mayStore }: QueryForm): number =>
  center === 'option' && mayStore ? 2 : 1;

const optionsAt = (form: QueryForm): number =>
  sourceOf(form) + { position: 5, member: 4, option: 1 }[form.center];

/** The key of the last `STORE` or `STOREDIST` of a `GEORADIUS`; 0: there is none. */
export function destinationOfRadius(request: Arguments, form: QueryForm): number {
  let found = 0;
  for (let at = optionsAt(form); at + 1 < request.count; at++) {
    if (request.is(at, 'store') || request.is(at, 'storedist')) found = ++at;
  }
  return found;
}

/** @param set opened; undefined: the key does not exist */
export function readQuery(call: Call, form: QueryForm, set?: SortedSet): Query | undefined {
  return new QueryReader(call, form, set).read();
}

class QueryReader {
  readonly #call: Call;
  readonly #form: QueryForm;
  readonly #set: SortedSet | undefined;
  readonly #query: Query;
  #centerOption: string | undefined;

  constructor(call: Call, form: QueryForm, set: SortedSet | undefined) {
    this.#call = call;
    this.#form = form;
    this.#set = set;
    this.#query = {
      center: undefined,
      shape: undefined,
      flags: new Set(),
      order: 0,
      count: Infinity,
      destination: sourceOf(form) - 1,
      storesDistances: false,
    };
  }

  read(): Query | undefined {
    const [call, query, { center }] = [this.#call, this.#query, this.#form];
    let at = optionsAt(this.#form);
    if (center !== 'option') {
      query.center = center === 'position' ? positionIn(call, 2) : this.#positionOfMember(2);
      if (query.center !== undefined) query.shape = shapeIn(call, at - 2, false);
    }
    while (at < call.count && !call.failed) at += 1 + this.#readOption(at + 1);
    const problem = call.failed ? undefined : this.#problem();
    if (problem !== undefined) call.fail(`ERR ${problem}`);
    if (query.count !== Infinity && !query.flags.has('any')) query.order ||= 1;
    return call.failed ? undefined : query;
  }

  /** Reads the option whose values begin at `at`, and returns their number. */
  #readOption(at: number): number {
    const [call, query, { center, mayStore }] = [this.#call, this.#query, this.#form];
    const word = call.word(at - 1);
    const flag = FLAGS.find((name) => name === word);
    const hasValue = at < call.count;
    if (flag !== undefined) {
      query.flags.add(flag);
    } else if (word === 'asc' || word === 'desc') {
      query.order = word === 'asc' ? 1 : -1;
    } else if (word === 'count' && hasValue) {
      query.count = call.integer(at);
      if (query.count <= 0) call.fail('ERR COUNT must be > 0');
      return 1;
    } else if (center === 'option') {
      return this.#readSearchOption(word, at);
    } else if ((word === 'store' || word === 'storedist') && hasValue && mayStore) {
      query.destination = at;
      query.storesDistances = word === 'storedist';
      return 1;
    } else {
      call.fail(ERRORS.syntax);
    }
    return 0;
  }

  #readSearchOption(word: string, at: number): number {
    const [call, query] = [this.#call, this.#query];
    const left = call.count - at;
    const isBox = word === 'bybox';
    if (word === 'storedist' && this.#form.mayStore) {
      query.storesDistances = true;
      return 0;
    }
    if (
      (word === 'frommember' || word === 'fromlonlat') &&
      (this.#centerOption ??= word) === word
    ) {
      const values = word === 'frommember' ? 1 : 2;
      if (left < values) call.fail(ERRORS.syntax);
      else query.center = values === 1 ? this.#positionOfMember(at) : positionIn(call, at);
      return values;
    }
    const values = isBox ? 3 : 2;
    const isShape = (isBox || word === 'byradius') && (query.shape?.isBox ?? isBox) === isBox;
    if (isShape && left >= values) query.shape = shapeIn(call, at, isBox);
    else call.fail(ERRORS.syntax);
    return values;
  }

  #positionOfMember(at: number): Position | undefined {
    const [call, set] = [this.#call, this.#set];
    if (set === undefined) return undefined;
    if (set.find(call.bytes, call.starts[at], call.length(at))) return positionOf(set.score);
    call.fail('ERR could not decode requested zset member');
    return undefined;
  }

  #problem(): string | undefined {
    const { flags, destination, shape, count } = this.#query;
    const isSearch = this.#form.center === 'option';
    if (destination !== 0 && flags.size > Number(flags.has('any'))) {
      const subject = isSearch ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS';
      return `${subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`;
    }
    if (isSearch && (this.#centerOption === undefined || shape === undefined)) {
      const options = this.#centerOption ? 'BYRADIUS and BYBOX' : 'FROMMEMBER or FROMLONLAT';
      return `exactly one of ${options} can be specified for ${this.#call.text(0)}`;
    }
    const lacksCount = flags.has('any') && count === Infinity;
    return lacksCount ? 'the ANY argument requires COUNT argument' : undefined;
  }
}
