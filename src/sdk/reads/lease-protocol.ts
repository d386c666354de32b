/**
 * The client side of fill leases. `docs/leases.md` describes the commands; this file is the
 * reference for interpreting their replies.
 *
 * A server without fill leases, such as Redis, is read with `GET` and `PTTL`. Each process then
 * loads for itself, with an empty token.
 */
import { CachectlError } from '../../model/errors.ts';
import { type Reply, replyText, isList } from '../../base/resp/index.ts';
import type { Clock } from '../../base/runtime/index.ts';
import type { Argument, Ask } from '../nodes/call.ts';
import { DURATION_MS_MAX } from '../values.ts';
import type { Found } from './fill.ts';
import { markedGraceMs } from './grace-mark.ts';

/** Still packed. For a negative entry, `packed` holds its tags. */
export type FoundPacked =
  | Exclude<Found<Uint8Array>, { readonly state: 'negative' }>
  | { readonly state: 'negative'; readonly packed: Uint8Array };

/** The parameters of a read. */
export interface LeaseRequest {
  /** How long after its TTL the reader accepts a value. */
  readonly graceMs: number;
  /** A value with a lower TTL, grace included, must be reloaded. */
  readonly windowMs: number;
  /** How long a load may take; 0: this client does not want to load. */
  readonly loadMs: number;
  /** Whether this process is already loading the key, which a server without leases cannot know. */
  readonly isLoading: boolean;
}

interface Answer {
  readonly state: string;
  readonly value: Uint8Array | undefined;
  /** The TTL of the value or the token; `Infinity` if there is none. */
  readonly leftMs: number;
  readonly token: string | undefined;
}

/** Covers every TTL. Used to claim a value for replacement, which bypasses the near cache. */
export const CLAIM_WINDOW_MS = DURATION_MS_MAX;
/** How long to remember that a server has no fill leases. */
const PLAIN_US = 60_000_000;
/** The longest lease that `LEASE.GET` accepts. */
const LEASE_MS_MAX = 3_600_000;
const NO_BYTES = new Uint8Array();

export class LeaseProtocol {
  readonly #clock: Clock;
  readonly #ask: Ask;
  #plainUntilUs = -Infinity;

  constructor(clock: Clock, ask: Ask) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /** Returns the key's state, and whether this client should load it. */
  async get(key: string, request: LeaseRequest): Promise<FoundPacked> {
    const answer = await this.#answer(key, request, request.windowMs);
    const found = this.#interpret(key, answer, request);
    if (found !== undefined) return found;
    // The value is stale, but the node cannot tell: its grace is longer than the reader's.
    const next = await this.#answer(key, request, Math.ceil(answer.leftMs));
    return this.#interpret(key, next, request) ?? foundIn({ ...next, state: 'hit' }, request);
  }

  /** Reads the value as if it were stale, so that one of the callers gets a token. */
  async claim(key: string, loadMs: number): Promise<FoundPacked> {
    const request = { graceMs: 0, windowMs: 0, loadMs, isLoading: false };
    return foundIn(await this.#answer(key, request, CLAIM_WINDOW_MS), request);
  }

  /** @returns whether it was stored; false if the key was written since the token was issued */
  async set(key: string, token: string, packed: Uint8Array, livesMs: number): Promise<boolean> {
    const life = ['PX', String(livesMs)];
    if (token === '') return (await this.#ask(key, ['SET', key, packed, ...life])) === 'OK';
    return (await this.#ask(key, ['LEASE.SET', key, token, packed, ...life])) === 1;
  }

  /**
   * Replaces any cached value with a negative entry.
   *
   * @param note returned to readers; a node of an earlier release may refuse it
   */
  async setAbsent(key: string, token: string, note: Uint8Array, livesMs: number): Promise<boolean> {
    if (token === '') return typeof (await this.#ask(key, ['DEL', key])) === 'number';
    const args = ['LEASE.SET', key, token, note, 'PX', String(livesMs), 'NEGATIVE'];
    return (await this.#ask(key, args)) === 1;
  }

  /** Releases a token, so that others may load. Returns false if it was no longer valid. */
  async drop(key: string, token: string): Promise<boolean> {
    return token === '' || (await this.#ask(key, ['LEASE.DROP', key, token])) !== 0;
  }

  /** Classifies a reply by the value's own grace, if marked. Undefined: read it again. */
  #interpret(
    key: string,
    answer: Answer,
    { graceMs, windowMs }: LeaseRequest,
  ): FoundPacked | undefined {
    const { state, value, leftMs, token } = answer;
    const ownGraceMs = value === undefined ? undefined : markedGraceMs(value);
    if (value === undefined || ownGraceMs === undefined || state === 'negative') {
      return foundIn(answer, { graceMs });
    }
    // The TTL that it would have with the reader's grace.
    const comparableMs = leftMs - ownGraceMs + graceMs;
    if (comparableMs > windowMs) {
      if (token !== undefined) void this.drop(key, token).catch(() => {});
      return { state: 'hit', value, freshMs: freshMsOf(leftMs, ownGraceMs) };
    }
    if (state === 'hit') return undefined;
    if (comparableMs > 0) return { state: 'stale', value, leftMs: comparableMs, token };
    return token === undefined
      ? { state: 'miss-wait', leftMs: Infinity }
      : { state: 'miss-won', token, isReplacing: true };
  }

  async #answer(key: string, request: LeaseRequest, windowMs: number): Promise<Answer> {
    if (this.#clock.monotonicUs() < this.#plainUntilUs) {
      return this.#plainAnswer(key, request, windowMs);
    }
    const forMs = Math.min(request.loadMs, LEASE_MS_MAX);
    try {
      const args = ['LEASE.GET', key, 'GRACE', `${windowMs}`, 'FOR', `${forMs}`];
      return readAnswer(await this.#ask(key, args));
    } catch (error) {
      if (!(error instanceof CachectlError && /unknown command/i.test(error.message))) throw error;
      this.#plainUntilUs = this.#clock.monotonicUs() + PLAIN_US;
      return this.#plainAnswer(key, request, windowMs);
    }
  }

  async #plainAnswer(key: string, { isLoading }: LeaseRequest, windowMs: number): Promise<Answer> {
    const [value, ttlMs] = await Promise.all([
      this.#ask(key, ['GET', key]),
      this.#ask(key, ['PTTL', key]),
    ]);
    const leftMs = typeof ttlMs === 'number' && ttlMs >= 0 ? ttlMs : Infinity;
    if (!(value instanceof Uint8Array)) {
      return { state: 'miss-won', value: undefined, leftMs, token: '' };
    }
    const isPast = leftMs <= windowMs;
    return {
      state: isPast ? 'stale' : 'hit',
      value,
      leftMs,
      token: isPast && !isLoading ? '' : undefined,
    };
  }
}

/** The token in a `LEASE.GET` reply, if any. */
export function tokenIn([name]: readonly Argument[], reply: Reply): string | undefined {
  const token = name === 'LEASE.GET' && isList(reply) ? reply[3] : undefined;
  return token === undefined || token === null ? undefined : replyText(token);
}

/** Whether another client loads the key that was asked for. */
export function isLoadedElsewhere([name]: readonly Argument[], reply: Reply): boolean {
  if (name !== 'LEASE.GET' || !isList(reply)) return false;
  const [state = null] = reply;
  return state !== null && replyText(state) === 'miss-wait';
}

/** How much longer a `LEASE.GET` hit stays fresh, for any reader. */
export function freshMsIn(value: Uint8Array, leftMs: Reply | undefined, windowMs: number): number {
  const isEndless = typeof leftMs !== 'number' || leftMs < 0;
  return isEndless ? Infinity : leftMs - Math.max(windowMs, markedGraceMs(value) ?? 0);
}

/** @param reply state, value, milliseconds, token */
function readAnswer(reply: Reply): Answer {
  const [name, value, leftMs, token] = isList(reply) ? reply : [];
  return {
    state: (name === undefined || name === null ? undefined : replyText(name)) ?? '',
    value: value instanceof Uint8Array ? value : undefined,
    leftMs: typeof leftMs === 'number' && leftMs >= 0 ? leftMs : Infinity,
    token: token === undefined || token === null ? undefined : replyText(token),
  };
}

/** Undefined if the value has no known TTL. */
function freshMsOf(leftMs: number, graceMs: number): number | undefined {
  return leftMs === Infinity ? undefined : Math.max(0, leftMs - graceMs);
}

function foundIn(
  { state, value, leftMs, token }: Answer,
  { graceMs }: Pick<LeaseRequest, 'graceMs'>,
): FoundPacked {
  if (value !== undefined) {
    if (state === 'hit') return { state, value, freshMs: freshMsOf(leftMs, graceMs) };
    if (state === 'stale') return { state, value, leftMs, token };
  }
  if (state === 'miss-won' && token !== undefined) return { state, token };
  if (state === 'miss-wait' || state === 'miss') return { state: 'miss-wait', leftMs };
  if (state === 'negative') return { state, packed: value ?? NO_BYTES };
  throw new CachectlError('ERR_CACHECTL_SERVER', 'the node sent an invalid reply to LEASE.GET');
}
