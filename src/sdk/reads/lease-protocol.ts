/**
 * What a client says to a node of a key that it reads through to a source. `docs/leases.md` shows the
 * commands; who writes such a client in another language finds here what to make of the answers.
 *
 * A server without fill leases, such as Redis, is asked by `GET` and `PTTL`. Each process then loads for
 * itself, with an empty token.
 */
import { CachectlError } from '../../cluster/errors.ts';
import { type Reply, replyText } from '../../resp/index.ts';
import type { Clock } from '../../runtime/index.ts';
import type { Argument, Ask } from '../nodes/call.ts';
import { isArray } from '../nodes/topology.ts';
import { DURATION_MS_MAX } from '../values.ts';
import type { Found } from './fill.ts';
import { markedGraceMs } from './grace-mark.ts';

/** As stored; `packed` has the tags of a key that is known to be absent. */
export type FoundPacked =
  | Exclude<Found<Uint8Array>, { readonly state: 'negative' }>
  | { readonly state: 'negative'; readonly packed: Uint8Array };

/** What is asked of a key. */
export interface Wish {
  /** How long past its time its reader takes a value. */
  readonly graceMs: number;
  /** A value with less to live, this grace included, is to be loaded anew. */
  readonly windowMs: number;
  /** How long a load may take; 0: this client does not want to load. */
  readonly loadMs: number;
  /** This process loads the key already, which a server without fill leases does not know. */
  readonly isLoading: boolean;
}

interface Answer {
  readonly state: string;
  readonly value: Uint8Array | undefined;
  /** How long the value or the token lives; `Infinity`: without an end. */
  readonly leftMs: number;
  readonly token: string | undefined;
}

/** Whatever ends ends within this: for who wants to replace a value, and so asks its node itself. */
export const CLAIM_WINDOW_MS = DURATION_MS_MAX;
/** How long a node without fill leases is taken for one. */
const PLAIN_US = 60_000_000;
/** What `LEASE.GET` takes at most. */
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

  /** What the cache has of a key, and whether this client is to load it. */
  async get(key: string, wish: Wish): Promise<FoundPacked> {
    const answer = await this.#answer(key, wish, wish.windowMs);
    const found = this.#judge(key, answer, wish);
    if (found !== undefined) return found;
    // Past its time, which a node cannot know of a value that has a longer grace than its reader.
    const next = await this.#answer(key, wish, Math.ceil(answer.leftMs));
    return this.#judge(key, next, wish) ?? foundIn({ ...next, state: 'hit' }, wish);
  }

  /** What is stored, as if it were past its time: one of those who ask gets a token. */
  async claim(key: string, loadMs: number): Promise<FoundPacked> {
    const wish = { graceMs: 0, windowMs: 0, loadMs, isLoading: false };
    return foundIn(await this.#answer(key, wish, CLAIM_WINDOW_MS), wish);
  }

  /** @returns whether it was stored: nobody has written the key since the token was given */
  async set(key: string, token: string, packed: Uint8Array, livesMs: number): Promise<boolean> {
    const life = ['PX', String(livesMs)];
    if (token === '') return (await this.#ask(key, ['SET', key, packed, ...life])) === 'OK';
    return (await this.#ask(key, ['LEASE.SET', key, token, packed, ...life])) === 1;
  }

  /**
   * The source has nothing, nor has the cache after this.
   *
   * @param note for those who ask; a node of an earlier release may refuse it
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

  /** By the value's own grace, where it says it. Undefined: the node has to be asked again. */
  #judge(key: string, answer: Answer, { graceMs, windowMs }: Wish): FoundPacked | undefined {
    const { state, value, leftMs, token } = answer;
    const ownGraceMs = value === undefined ? undefined : markedGraceMs(value);
    if (value === undefined || ownGraceMs === undefined || state === 'negative') {
      return foundIn(answer, { graceMs });
    }
    // As if its grace were that of the reader.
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

  async #answer(key: string, wish: Wish, windowMs: number): Promise<Answer> {
    if (this.#clock.monotonicUs() < this.#plainUntilUs) {
      return this.#plainAnswer(key, wish, windowMs);
    }
    const forMs = Math.min(wish.loadMs, LEASE_MS_MAX);
    try {
      const args = ['LEASE.GET', key, 'GRACE', `${windowMs}`, 'FOR', `${forMs}`];
      return readAnswer(await this.#ask(key, args));
    } catch (error) {
      if (!(error instanceof CachectlError && /unknown command/i.test(error.message))) throw error;
      this.#plainUntilUs = this.#clock.monotonicUs() + PLAIN_US;
      return this.#plainAnswer(key, wish, windowMs);
    }
  }

  async #plainAnswer(key: string, { isLoading }: Wish, windowMs: number): Promise<Answer> {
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

/** The token in an answer to `LEASE.GET`, where there is one. */
export function tokenIn([name]: readonly Argument[], reply: Reply): string | undefined {
  const token = name === 'LEASE.GET' && isArray(reply) ? reply[3] : undefined;
  return token === undefined || token === null ? undefined : replyText(token);
}

/** Whether another client loads the key that was asked for. */
export function isLoadedElsewhere([name]: readonly Argument[], reply: Reply): boolean {
  if (name !== 'LEASE.GET' || !isArray(reply)) return false;
  const [state = null] = reply;
  return state !== null && replyText(state) === 'miss-wait';
}

/** How long a value that `LEASE.GET` called fresh will be so, for whoever asks. */
export function freshMsIn(value: Uint8Array, leftMs: Reply | undefined, windowMs: number): number {
  const isEndless = typeof leftMs !== 'number' || leftMs < 0;
  return isEndless ? Infinity : leftMs - Math.max(windowMs, markedGraceMs(value) ?? 0);
}

/** @param reply state, value, milliseconds, token */
function readAnswer(reply: Reply): Answer {
  const [name, value, leftMs, token] = isArray(reply) ? reply : [];
  return {
    state: (name === undefined || name === null ? undefined : replyText(name)) ?? '',
    value: value instanceof Uint8Array ? value : undefined,
    leftMs: typeof leftMs === 'number' && leftMs >= 0 ? leftMs : Infinity,
    token: token === undefined || token === null ? undefined : replyText(token),
  };
}

/** Undefined for a value that has no end, or whose end is not known. */
function freshMsOf(leftMs: number, graceMs: number): number | undefined {
  return leftMs === Infinity ? undefined : Math.max(0, leftMs - graceMs);
}

function foundIn(
  { state, value, leftMs, token }: Answer,
  { graceMs }: Pick<Wish, 'graceMs'>,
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
