/** Options of key commands. Most calls have none, and take a fast path. */
import { checkSignal, type Signal } from './signals.ts';
import {
  checkBytes,
  checkNames,
  type Duration,
  readChoice,
  readDuration,
  refuse,
} from './values.ts';

/** Strings are sent as UTF-8. */
export type Key = string | Uint8Array;
export type Value = string | Uint8Array;

export interface CallOptions {
  /** Time limit for this call. Overrides the client's. */
  readonly timeout?: Duration;
  /** Aborts the wait for the reply. A write may still be executed. */
  readonly signal?: Signal;
}

export interface SetOptions extends CallOptions {
  /** Time to live. Default: no expiry. */
  readonly ttl?: Duration;
  /** Stores only if the key is absent, or only if it is present. */
  readonly onlyIf?: 'absent' | 'present';
}

export interface DeleteOptions extends CallOptions {
  /**
   * Maximum lag of the source's replicas. The key is deleted again after this delay, which removes
   * stale values loaded from them in the meantime. Default: the key is deleted once.
   */
  readonly holdOff?: Duration;
  /**
   * Keeps retrying in the background if the cache is unreachable. Do not use it for keys that
   * others may acquire in the meantime, such as locks. Default: false.
   */
  readonly keepTrying?: boolean;
}

export interface IncrOptions extends CallOptions {
  /** The integer to add. Default 1. */
  readonly by?: number;
}

export interface LookupOptions {
  /** How long after its TTL a value is still returned, as `stale`. Default 0. */
  readonly grace?: Duration;
}

/** `CallOptions`, checked. */
export interface CallSettings {
  /** Undefined: the client's. */
  readonly timeoutMs: number | undefined;
  readonly signal: Signal | undefined;
}

export const NO_OPTIONS: CallOptions = Object.freeze({});
export const NO_SETTINGS: CallSettings = Object.freeze({ timeoutMs: undefined, signal: undefined });

const CALL_NAMES = ['timeout', 'signal'] satisfies Array<keyof CallOptions>;
const NAMES_OF = {
  set: ['ttl', 'onlyIf', ...CALL_NAMES] satisfies Array<keyof SetOptions>,
  delete: ['holdOff', 'keepTrying', ...CALL_NAMES] satisfies Array<keyof DeleteOptions>,
  incr: ['by', ...CALL_NAMES] satisfies Array<keyof IncrOptions>,
};

/** @throws {CachectlError} `ERR_CACHECTL_VALUE`, naming the option. */
export function readCallOptions(verb: string, options: CallOptions): CallSettings {
  return isPlaceOfItem(options) ? NO_SETTINGS : read(verb, options, CALL_NAMES);
}

export function readDeleteOptions(options: DeleteOptions) {
  if (isPlaceOfItem(options)) return { ...NO_SETTINGS, holdOffMs: undefined, keepTrying: false };
  const settings = read('delete', options, NAMES_OF.delete);
  const { holdOff, keepTrying = false } = options;
  if (typeof keepTrying !== 'boolean') throw refuse('keepTrying', keepTrying, 'true or false');
  const holdOffMs = holdOff === undefined ? undefined : readDuration('holdOff', holdOff);
  return { ...settings, holdOffMs, keepTrying };
}

/** If a method is passed to `map` or `forEach`, its second argument is an index or the item. */
function isPlaceOfItem(options: CallOptions): boolean {
  return options === NO_OPTIONS || typeof options !== 'object';
}

/** Like `readCallOptions`, for methods with additional options. */
export function readOwnOptions(verb: keyof typeof NAMES_OF, options: CallOptions): CallSettings {
  return options === NO_OPTIONS ? NO_SETTINGS : read(verb, options, NAMES_OF[verb]);
}

function read(verb: string, options: CallOptions, names: readonly string[]): CallSettings {
  checkNames(verb, options, names);
  const { timeout, signal } = options;
  if (signal !== undefined) checkSignal(signal);
  const timeoutMs = timeout === undefined ? undefined : readDuration('timeout', timeout);
  return { timeoutMs, signal };
}

/** The arguments of `SET` after the key and the value. */
export function conditionsOf({ ttl, onlyIf }: SetOptions): string[] {
  const words = ttl === undefined ? [] : ['PX', String(readDuration('ttl', ttl))];
  if (onlyIf === undefined) return words;
  const isAbsent = readChoice('onlyIf', onlyIf, ['absent', 'present']) === 'absent';
  return [...words, isAbsent ? 'NX' : 'XX'];
}

/** Validates all entries before any is stored. */
export function pairsOf(
  entries: Iterable<readonly [key: Key, value: Value]>,
): Array<readonly [key: Key, value: Value]> {
  const isIterable = typeof entries === 'object' && entries !== null && Symbol.iterator in entries;
  if (!isIterable) throw refuse('entries', entries, 'a list of [key, value]');
  const pairs = [...entries];
  for (const pair of pairs) {
    if (!Array.isArray(pair)) throw refuse('an entry', pair, '[key, value]');
    checkBytes('key', pair[0]);
    checkBytes('value', pair[1]);
  }
  return pairs;
}

export function checkKeys(keys: readonly Key[]): void {
  const isList: boolean = Array.isArray(keys);
  if (!isList) throw refuse('keys', keys, 'a list of keys');
  for (const key of keys) checkBytes('key', key);
}
