/**
 * The one way to find the keys of a request. Routing, ACL, guardrails, tracking, key locks, hot keys,
 * `COMMAND GETKEYS` and the proxy all use it, so they cannot disagree.
 *
 * No command has more than two runs of keys: `ZUNIONSTORE` has its destination and then its sources.
 * Finding them allocates nothing:
 *
 *     const keys = command.keysOf(call);
 *     for (let key = 0; key < keys.count; key++) use(keys.at(key), keys.accessAt(key));
 *
 * A run whose count is invalid is empty. The command then fails before it touches a key.
 */
import { invariant } from '../../base/runtime/index.ts';
import { parseInteger } from './numbers.ts';
import type { Arguments } from './request.ts';

/** A run of keys: the arguments from `first` to `last` (negative: from the end), in steps. */
export interface KeyPositions {
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /** The argument that has the number of keys, which then replaces `last`. */
  readonly countAt?: number;
  /** The keyword, in lower case, that is followed by the keys and as many values. */
  readonly behind?: string;
  /** Redis' key flags, as in `RW access update`; `not_key` marks a shard channel. */
  readonly access: string;
  /** Replaces `access` where that depends on the request's options. */
  readonly accessOf?: (request: Arguments) => KeyAccess;
}

/** The part of a command's specification that declares its keys. */
export interface KeySpec {
  /** Where its keys are, and what it does to them. At most two runs. */
  readonly keys?: readonly KeyPositions[];
  /** The keys of a script: they follow their number, which is the argument `at`. */
  readonly counted?: {
    readonly at: number;
    readonly access: string;
    /** What the first argument is. */
    readonly subject: 'script' | 'sha1' | 'function';
  };
  /** Finds a key that an option names and the command overwrites; 0: there is none. */
  readonly destinationOf?: (request: Arguments) => number;
  /** Whether its `not_key` argument has no slot, so that the command routes itself. */
  readonly routesItself?: boolean;
}

/** What a command does to a key. */
export interface KeyAccess {
  /** Redis' key flags. */
  readonly flags: readonly string[];
  /** Whether the reply or another key reveals its value. */
  readonly reads: boolean;
  readonly writes: boolean;
}

export function keyAccess(text: string): KeyAccess {
  const flags = text.split(' ');
  const writes = flags.some((flag) => flag === 'insert' || flag === 'update' || flag === 'delete');
  return { flags, reads: flags.includes('access'), writes };
}

const OVERWRITE = keyAccess('OW update');

/** The keys of one command's current request. `find` overwrites those of the one before. */
export class RequestKeys {
  /** Whether the command can have any. */
  readonly areDeclared: boolean;
  /** Whether they are shard channels, which have a slot but are no keys. */
  readonly areChannels: boolean;
  /** Whether each request has exactly one, at the same position. */
  readonly isSingle: boolean;
  /** The distance between keys of the first run. */
  readonly step: number;
  count = 0;
  readonly #runs: readonly Run[];
  readonly #destinationOf: KeySpec['destinationOf'];
  /** Whether `find` has nothing to do, as for most commands. */
  readonly #isFixed: boolean;
  #first = 0;
  #firstCount = 0;
  readonly #firstAccess: KeyAccess;
  #second: number;
  readonly #secondAccess: KeyAccess;

  constructor(spec: KeySpec) {
    const runs = runsOf(spec);
    const [first, second] = [runs.at(0), runs.at(1)];
    invariant(
      runs.length <= 2 && (second?.step ?? 1) === 1,
      'a command declares unsupported runs of keys',
    );
    this.#runs = runs.map(runOf);
    this.#destinationOf = spec.destinationOf;
    this.step = first?.step ?? 1;
    this.#firstAccess = keyAccess(first?.access ?? '');
    this.#second = second?.first ?? 0;
    this.#secondAccess = second === undefined ? OVERWRITE : keyAccess(second.access);
    this.areDeclared = first !== undefined;
    this.areChannels = first?.access === 'not_key';
    this.isSingle = runs.length === 1 && isOneKey(runs[0]) && spec.destinationOf === undefined;
    this.#isFixed = first === undefined || this.isSingle;
    if (!this.isSingle) return;
    this.#first = runs[0].first;
    this.count = this.#firstCount = 1;
  }

  /** @param request with a number of arguments that the command takes */
  find(request: Arguments): this {
    if (!this.#isFixed) this.#search(request);
    return this;
  }

  /** Returns the function that makes these the current keys again. */
  save(): () => void {
    const [count, first, firstCount, second] = [
      this.count,
      this.#first,
      this.#firstCount,
      this.#second,
    ];
    return () => {
      this.count = count;
      this.#first = first;
      this.#firstCount = firstCount;
      this.#second = second;
    };
  }

  /** The argument that is this key. */
  at(key: number): number {
    const inSecond = key - this.#firstCount;
    return inSecond < 0 ? this.#first + key * this.step : this.#second + inSecond;
  }

  /** The argument that is the first key; 0: there is none. */
  get first(): number {
    return this.count === 0 ? 0 : this.at(0);
  }

  /** Which key this argument is; -1: none. */
  keyIn(argument: number): number {
    const key = (argument - this.#first) / this.step;
    if (key >= 0 && key < this.#firstCount && Number.isInteger(key)) return key;
    const inSecond = argument - this.#second;
    const isInSecond = inSecond >= 0 && this.#firstCount + inSecond < this.count;
    return isInSecond ? this.#firstCount + inSecond : -1;
  }

  accessAt(key: number, request: Arguments): KeyAccess {
    if (key >= this.#firstCount) return this.#secondAccess;
    return this.#runs[0].accessOf?.(request) ?? this.#firstAccess;
  }

  #search(request: Arguments): void {
    const first = this.#runs[0];
    if (first.behind === undefined) {
      this.#first = first.first;
      this.#firstCount = countOf(first, request);
    } else {
      this.#first = afterKeyword(request, first.behind);
      this.#firstCount = (request.count - this.#first) >>> 1;
    }
    this.count = this.#firstCount;
    if (this.#runs.length > 1) {
      this.count += countOf(this.#runs[1], request);
    } else if (this.#destinationOf !== undefined) {
      this.#second = this.#destinationOf(request);
      if (this.#second !== 0) this.count++;
    }
  }
}

function runsOf({ keys = [], counted, routesItself }: KeySpec): readonly KeyPositions[] {
  if (counted === undefined) return routesItself === true ? [] : keys;
  const { at, access } = counted;
  return [{ first: at + 1, last: at + 1, step: 1, countAt: at, access }];
}

/** All runs get the same fields, so that reading them is monomorphic. */
const runOf = ({ first, last, step, countAt, behind, accessOf }: KeyPositions) => ({
  first,
  last,
  step,
  countAt,
  behind,
  accessOf,
});
type Run = ReturnType<typeof runOf>;

const isOneKey = ({ first, last, countAt, behind }: KeyPositions): boolean =>
  first === last && countAt === undefined && behind === undefined;

function countOf({ first, last, step, countAt }: Run, request: Arguments): number {
  const { bytes, starts, ends, count } = request;
  if (countAt === undefined) {
    const lastGiven = last < 0 ? count + last : last;
    return Math.max(0, Math.floor((lastGiven - first) / step) + 1);
  }
  const given = parseInteger(bytes, starts[countAt], ends[countAt]);
  return given > 0 && first + given * step <= count ? given : 0;
}

/** Skips the values of `XREADGROUP`'s `GROUP` option: a group or consumer may be named `streams`. */
function afterKeyword(request: Arguments, keyword: string): number {
  for (let at = 1; at < request.count; at++) {
    if (request.is(at, keyword)) return at + 1;
    if (request.is(at, 'group')) at += 2;
  }
  return request.count;
}
