/**
 * The state machine of one read-through: query the cache, load if this client wins the lease, or
 * wait if another has it. Pure: inputs and time go in, effects come out.
 *
 * - The caller is settled once, by the first of: a fresh value, a stale one whose reload exceeds
 *   the soft timeout, the loaded value, or the source's error.
 * - A cache failure does not fail the caller: the value is loaded, and not stored.
 * - A reader waits for one load. If that ends without a value, all waiters load at once instead of
 *   in turn. If its process died, one of them loads for all.
 * - A loaded value is stored only under the token that it was loaded for.
 */

/** A key's state in the cache. `leftMs` is the TTL of the value or the token. */
export type Found<Value> =
  /** `freshMs`: time until it becomes stale; undefined if unknown. */
  | { readonly state: 'hit'; readonly value: Value; readonly freshMs?: number | undefined }
  | {
      readonly state: 'stale';
      readonly value: Value;
      readonly leftMs: number;
      readonly token: string | undefined;
    }
  /** `isReplacing`: there is a value, but it is too stale for this reader. */
  | { readonly state: 'miss-won'; readonly token: string; readonly isReplacing?: boolean }
  | { readonly state: 'miss-wait'; readonly leftMs: number }
  | { readonly state: 'negative' };

export type FillInput<Value> =
  | { readonly kind: 'found'; readonly found: Found<Value> }
  /** The cached value does not decode, or its tags were invalidated. */
  | { readonly kind: 'unusable' }
  /** The cache is unreachable, or replied with an error. */
  | { readonly kind: 'trouble' }
  /** Undefined: the source has no value. `isSkipped`: the result must not be cached. */
  | { readonly kind: 'loaded'; readonly value: Value | undefined; readonly isSkipped?: boolean }
  | { readonly kind: 'load-failed'; readonly error: unknown }
  | { readonly kind: 'woken'; readonly by: Alarm };

/** `pause`: time to poll again. `soft`: the soft timeout for a fresh value has expired. */
export type Alarm = 'pause' | 'soft';

export type FillEffect<Value> =
  | { readonly kind: 'ask' }
  /** Delete the value, then ask. */
  | { readonly kind: 'discard' }
  | { readonly kind: 'load'; readonly stale: Value | undefined }
  | { readonly kind: 'store'; readonly token: string; readonly value: Value }
  /**
   * The source has no value: cache that, or release the token. `isReplacing`: delete the old value.
   */
  | { readonly kind: 'negate'; readonly token: string; readonly isReplacing: boolean }
  | { readonly kind: 'drop'; readonly token: string }
  /** Release the token after a delay. */
  | { readonly kind: 'pause'; readonly token: string }
  | { readonly kind: 'wake'; readonly afterMs: number; readonly by: Alarm }
  | { readonly kind: 'settle'; readonly value: Value | undefined; readonly isStale: boolean }
  | { readonly kind: 'fail'; readonly error: unknown };

export interface FillRules {
  /** A value with a lower TTL is stale. With a higher one, a reload is only a refresh-ahead. */
  readonly graceMs: number;
  /** How long a caller waits for a fresh value if there is a stale one. */
  readonly softTimeoutMs: number;
  /** Total time to wait for other clients' loads, before loading without a token. */
  readonly waitLimitMs: number;
}

const PAUSE_MS_FIRST = 5;
const PAUSE_MS_MAX = 100;
const PAUSE_GROWTH = 1.5;
/** Allowed clock drift during the wait for a load. */
const CLOCK_MS = 10;
/** A node shortens a token to no more than this when its client disconnects. */
const SHORTENED_MS_MAX = 400;

export class Fill<Value> {
  readonly #rules: FillRules;
  readonly #startedMs: number;
  #state: 'asking' | 'waiting' | 'loading' | 'over' = 'asking';
  #isSettled = false;
  #stale: { readonly value: Value } | undefined;
  #token: string | undefined;
  #isReplacing = false;
  #pauseMs = PAUSE_MS_FIRST;
  #hasDiscarded = false;
  #askedMs: number;
  /** Bounds on the expiry time of the token that is being waited for. */
  #awaitedEnd: { readonly fromMs: number; readonly toMs: number } | undefined;

  constructor(rules: FillRules, nowMs: number) {
    this.#rules = rules;
    this.#startedMs = nowMs;
    this.#askedMs = nowMs;
  }

  get isOver(): boolean {
    return this.#state === 'over';
  }

  /** Whether it is waiting for a reply from the cache. */
  get isAsking(): boolean {
    return this.#state === 'asking';
  }

  start(): ReadonlyArray<FillEffect<Value>> {
    return [{ kind: 'ask' }];
  }

  /** An input that is no longer expected has no effect. */
  step(input: FillInput<Value>, nowMs: number): ReadonlyArray<FillEffect<Value>> {
    const state = this.#state;
    switch (input.kind) {
      case 'found':
        return state === 'asking' ? this.#found(input.found, nowMs) : [];
      case 'unusable':
        if (state !== 'asking') return [];
        if (this.#hasDiscarded) return this.#load();
        this.#hasDiscarded = true;
        return [{ kind: 'discard' }];
      case 'trouble':
        return state === 'asking' ? this.#load() : [];
      case 'loaded':
        return state === 'loading' ? this.#loaded(input.value, input.isSkipped) : [];
      case 'load-failed':
        return state === 'loading' ? this.#failed(input.error) : [];
      case 'woken':
        return this.#woken(input.by, nowMs);
    }
  }

  #found(found: Found<Value>, nowMs: number): ReadonlyArray<FillEffect<Value>> {
    switch (found.state) {
      case 'hit':
        return this.#end(this.#settle(found.value, false));
      case 'negative':
        return this.#end(this.#settle(undefined, false));
      case 'miss-won':
        this.#isReplacing = found.isReplacing === true;
        return this.#load(found.token);
      case 'stale': {
        const isPast = found.leftMs <= this.#rules.graceMs;
        if (found.token === undefined) return this.#end(this.#settle(found.value, isPast));
        this.#stale = found;
        const { softTimeoutMs } = this.#rules;
        const load = this.#load(found.token);
        if (!isPast || softTimeoutMs === 0) return [...this.#settle(found.value, isPast), ...load];
        return [...load, { kind: 'wake', afterMs: softTimeoutMs, by: 'soft' }];
      }
      case 'miss-wait': {
        if (this.#isAnotherLoad(found.leftMs, nowMs)) return this.#load();
        const waitLimitMs = this.#startedMs + this.#rules.waitLimitMs - nowMs;
        if (waitLimitMs <= 0) return this.#load();
        this.#state = 'waiting';
        const afterMs = Math.max(1, Math.min(this.#pauseMs, found.leftMs, waitLimitMs));
        this.#pauseMs = Math.min(PAUSE_MS_MAX, this.#pauseMs * PAUSE_GROWTH);
        return [{ kind: 'wake', afterMs, by: 'pause' }];
      }
    }
  }

  /**
   * Whether the awaited load has ended without a value and another has begun, which shows in a
   * different token expiry, allowing for latency. If the first token has expired, its process may
   * have died: then the next load is awaited like the first.
   */
  #isAnotherLoad(leftMs: number, nowMs: number): boolean {
    const end = { fromMs: this.#askedMs + leftMs, toMs: nowMs + leftMs };
    const first = (this.#awaitedEnd ??= end);
    const isEarlier = end.toMs < first.fromMs - CLOCK_MS;
    const isAnother = isEarlier || end.fromMs > first.toMs + CLOCK_MS;
    const isShortened = isEarlier && leftMs <= SHORTENED_MS_MAX;
    if (!isAnother || (!isShortened && nowMs < first.fromMs - CLOCK_MS)) return isAnother;
    this.#awaitedEnd = end;
    return false;
  }

  #load(token?: string): ReadonlyArray<FillEffect<Value>> {
    this.#state = 'loading';
    this.#token = token;
    return [{ kind: 'load', stale: this.#stale?.value }];
  }

  #loaded(value: Value | undefined, isSkipped = false): ReadonlyArray<FillEffect<Value>> {
    const token = this.#token;
    const settled = this.#settle(value, false);
    if (token === undefined) return this.#end(settled);
    if (isSkipped) return this.#end([...settled, { kind: 'drop', token }]);
    const isReplacing = this.#isReplacing || this.#stale !== undefined;
    return this.#end([
      ...settled,
      value === undefined
        ? { kind: 'negate', token, isReplacing }
        : { kind: 'store', token, value },
    ]);
  }

  /**
   * If there is a stale value to serve, the token is held briefly, so that the next caller does not
   * hit a failing source at once.
   */
  #failed(error: unknown): ReadonlyArray<FillEffect<Value>> {
    const token = this.#token;
    if (this.#stale !== undefined) {
      const pause = token === undefined ? [] : [{ kind: 'pause', token } as const];
      return this.#end([...this.#settle(this.#stale.value, true), ...pause]);
    }
    return this.#end([
      { kind: 'fail', error },
      ...(token === undefined ? [] : [{ kind: 'drop', token } as const]),
    ]);
  }

  #woken(by: Alarm, nowMs: number): ReadonlyArray<FillEffect<Value>> {
    if (by === 'pause' && this.#state === 'waiting') {
      this.#state = 'asking';
      this.#askedMs = nowMs;
      return [{ kind: 'ask' }];
    }
    if (by === 'soft' && this.#state === 'loading' && this.#stale !== undefined) {
      return this.#settle(this.#stale.value, true);
    }
    return [];
  }

  #settle(value: Value | undefined, isStale: boolean): ReadonlyArray<FillEffect<Value>> {
    if (this.#isSettled) return [];
    this.#isSettled = true;
    return [{ kind: 'settle', value, isStale }];
  }

  #end(effects: ReadonlyArray<FillEffect<Value>>): ReadonlyArray<FillEffect<Value>> {
    this.#state = 'over';
    return effects;
  }
}
