/** The client's commands on one plain key. `client.ts` documents them. */
import { CachectlError, type ErrorCode } from '../model/errors.ts';
import type { Reply } from '../base/resp/index.ts';
import {
  type CallOptions,
  type CallSettings,
  conditionsOf,
  type DeleteOptions,
  type IncrOptions,
  type Key,
  NO_OPTIONS,
  readCallOptions,
  readDeleteOptions,
  readOwnOptions,
  type SetOptions,
  type Value,
} from './call-options.ts';
import type { Calls } from './calls.ts';
import { type Argument, wireKey } from './nodes/index.ts';
import type { Settings } from './options.ts';
import { deletionMarkerOf, formerKeysOf, type Reader } from './reads/index.ts';
import { bytesOf, integerOf, storedOf, sumOf } from './replies.ts';
import { checkBytes, checkText, refuse } from './values.ts';
import type { CacheWrites } from './writes/index.ts';

/** Special replies of `PTTL`. */
const NO_TTL = -1;
const NO_KEY = -2;

/** Failures of the cache, as opposed to errors of the caller. */
const TROUBLE: ReadonlySet<ErrorCode> = new Set([
  'ERR_CACHECTL_TIMEOUT',
  'ERR_CACHECTL_CONNECT',
  'ERR_CACHECTL_OVERLOADED',
  'ERR_CACHECTL_SERVER',
]);

export class KeyCommands {
  /** Keys that `get` has found. */
  hits = 0;
  misses = 0;
  readsFailedAsMiss = 0;
  readonly #calls: Calls;
  readonly #reader: Reader;
  readonly #writes: CacheWrites;
  readonly #onReadError: Settings['onReadError'];

  constructor(calls: Calls, reader: Reader, writes: CacheWrites, { onReadError }: Settings) {
    this.#calls = calls;
    this.#reader = reader;
    this.#writes = writes;
    this.#onReadError = onReadError;
  }

  get(key: Key, options: CallOptions): Promise<Uint8Array | undefined> {
    // Check first: setting up a network call costs more than a near cache hit.
    const known = this.#nearValue(key, options);
    if (known !== undefined) return Promise.resolve(known);
    return new Promise((resolve, reject) => {
      const onError = (error: CachectlError): void => {
        const isTrouble = error instanceof CachectlError && TROUBLE.has(error.code);
        if (this.#onReadError === 'throw' || !isTrouble) {
          reject(error);
        } else {
          this.readsFailedAsMiss++;
          this.misses++;
          resolve(undefined);
        }
      };
      const onValue = (value: Uint8Array | undefined): void => {
        if (value === undefined) this.misses++;
        else this.hits++;
        resolve(value);
      };
      const settings = readCallOptions('get', options);
      this.#call(key, ['GET', key], settings, bytesOf, onValue, onError);
    });
  }

  set(key: Key, value: Value, options: SetOptions): Promise<boolean> {
    return new Promise((resolve, reject) => {
      checkBytes('value', value);
      const settings = readOwnOptions('set', options);
      const args: Argument[] = ['SET', key, value];
      if (options !== NO_OPTIONS) args.push(...conditionsOf(options));
      this.#changes(key);
      this.#call(key, args, settings, storedOf, resolve, reject);
    });
  }

  delete(key: Key, options: DeleteOptions): Promise<boolean> {
    const isCall = typeof key === 'string' && deletionMarkerOf(key) !== undefined;
    return isCall ? this.#deleteCall(key, options) : this.#delete(key, options);
  }

  /** Also invalidates what 0.2.0 stored for a wrapped call, under another key. */
  async #deleteCall(key: string, options: DeleteOptions): Promise<boolean> {
    const [found] = await Promise.all([
      Promise.all([key, ...formerKeysOf(key)].map((each) => this.#delete(each, options))),
      this.#writes.markDeleted(key),
    ]);
    // A reader may have moved a former entry to the key meanwhile. A key that existed and has no
    // known former one is deleted only once: it may be a lock, which another client holds by now.
    const mayBeMoved = !found[0] || found.length > 1;
    const isMoved = mayBeMoved && (await this.#delete(key, options));
    return isMoved || found.includes(true);
  }

  #delete(key: Key, options: DeleteOptions): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const onReply = (removed: number): void => resolve(removed > 0);
      const { holdOffMs, keepTrying, ...settings } = readDeleteOptions(options);
      this.#changes(key);
      if (holdOffMs !== undefined || keepTrying) checkText('key', key);
      if (holdOffMs !== undefined) {
        this.#writes.removeAgain(String(key), holdOffMs);
      }
      const onError = (error: CachectlError): void => {
        if (keepTrying && TROUBLE.has(error.code)) this.#writes.removeLater(String(key));
        reject(error);
      };
      // It must not overtake an earlier write that waits.
      const awaited = this.#writes.awaitedDeletion(key);
      this.#calls.callAfter(awaited, key, ['DEL', key], settings, integerOf, onReply, onError);
    });
  }

  incr(key: Key, options: IncrOptions): Promise<number> {
    return new Promise((resolve, reject) => {
      const settings = readOwnOptions('incr', options);
      const { by = 1 } = options;
      if (!Number.isSafeInteger(by)) throw refuse('by', by, 'an integer below 2^53');
      this.#changes(key);
      this.#call(key, ['INCRBY', key, String(by)], settings, sumOf, resolve, reject);
    });
  }

  ttl(key: Key, options: CallOptions): Promise<number | undefined> {
    return new Promise((resolve, reject) => {
      const onReply = (ttlMs: number): void => {
        if (ttlMs === NO_KEY) resolve(undefined);
        else resolve(ttlMs === NO_TTL ? Infinity : ttlMs);
      };
      const settings = readCallOptions('ttl', options);
      this.#call(key, ['PTTL', key], settings, integerOf, onReply, reject);
    });
  }

  /** A failed deletion of the key goes first: a read would see the old value, and its retry would undo a write. */
  #call<T>(
    key: Key,
    args: readonly Argument[],
    settings: CallSettings,
    read: (reply: Reply) => T | CachectlError,
    resolve: (value: T) => void,
    reject: (error: CachectlError) => void,
  ): void {
    const overdue = this.#writes.deleteOverdue(key);
    this.#calls.callAfter(overdue, key, args, settings, read, resolve, reject);
  }

  #nearValue(key: Key, options: CallOptions): Uint8Array | undefined {
    const { near } = this.#calls;
    if (near === undefined) return undefined;
    try {
      checkBytes('key', key);
      if (readCallOptions('get', options).signal?.aborted === true) return undefined;
    } catch {
      // The regular path reports the error.
      return undefined;
    }
    const value = near.get(wireKey(key));
    if (value === undefined) return undefined;
    this.#calls.count++;
    this.hits++;
    return value;
  }

  /** Call on a write, so that later reads in this process see it. */
  #changes(key: Key): void {
    checkBytes('key', key);
    this.#reader.forget(key);
    this.#calls.near?.forget(wireKey(key));
  }
}
