/**
 * Each tag has a random version in the cache. A value records the versions from before its load,
 * and is invalid once one differs. So invalidating a tag deletes one key, and a lost version
 * invalidates values instead of keeping them. No clocks are compared.
 *
 * Versions expire after their values. Storing a value extends their TTLs if necessary.
 */
import { CachectlError } from '../../model/errors.ts';
import { type Reply, replyText } from '../../base/resp/index.ts';
import { boottimeUs, type ClientRuntime } from '../../base/runtime/index.ts';
import type { Ask } from '../nodes/call.ts';
import type { TagVersions } from './packing.ts';
import { inPortions, PORTION_MAX } from '../portions.ts';
import type { FillSettings } from './read-options.ts';
import { DURATION_MS_MAX } from '../values.ts';

/** The lifetimes and load timeout of the tagged values. */
type Lives = Pick<FillSettings, 'ttlMs' | 'graceMs' | 'negativeTtlMs' | 'loadTimeoutMs'>;

/** Limit for remembered version expiries. */
const ENDS_MAX = 10_000;

export class Tags {
  readonly #runtime: ClientRuntime;
  readonly #ask: Ask;
  readonly #portion: number;
  /** Each tag's version, and a lower bound on its expiry time. */
  readonly #ends = new Map<string, { readonly version: string; readonly untilMs: number }>();

  /** @param callsMax limit for concurrent calls */
  constructor(runtime: ClientRuntime, ask: Ask, callsMax: number) {
    this.#runtime = runtime;
    this.#ask = ask;
    this.#portion = Math.min(PORTION_MAX, callsMax);
  }

  /** Returns the tags' versions, creating missing ones. */
  async versions(tags: readonly string[], lives: Lives): Promise<TagVersions> {
    if (tags.length === 0) return {};
    const pairs = await inPortions(tags, this.#portion, async (tag) => {
      return [tag, await this.#versionOf(tag, lives)] as const;
    });
    return Object.fromEntries(pairs);
  }

  /** Ensures that these versions outlive a value that is stored now. */
  async prolong(versions: TagVersions, lives: Lives): Promise<void> {
    const neededMs = valueMs(lives);
    const untilMs = this.#nowMs() + neededMs;
    const short = Object.entries(versions).filter(([tag, version]) => {
      const end = this.#ends.get(tag);
      return end?.version !== version || end.untilMs < untilMs;
    });
    if (short.length === 0) return;
    await inPortions(short, this.#portion, async ([tag, version]) => {
      const key = keyOf(tag);
      const leftMs = await this.#ask(key, ['PTTL', key]);
      if (typeof leftMs === 'number' && leftMs >= neededMs) {
        this.#remember(tag, version, leftMs);
      } else if (leftMs !== NO_KEY) {
        // A version without a TTL was written by an earlier release.
        await this.#ask(key, ['PEXPIRE', key, String(versionMs(lives))]);
        this.#remember(tag, version, versionMs(lives));
      }
    });
  }

  /** Whether none of them was invalidated since. */
  async areCurrent(versions: TagVersions): Promise<boolean> {
    const current = await inPortions(
      Object.entries(versions),
      this.#portion,
      async ([tag, version]) => {
        const known = await this.#ask(keyOf(tag), ['GET', keyOf(tag)]);
        return known !== null && textOf(known) === version;
      },
    );
    return !current.includes(false);
  }

  async invalidate(tags: readonly string[]): Promise<void> {
    await inPortions(tags, this.#portion, (tag) => this.#ask(keyOf(tag), ['DEL', keyOf(tag)]));
  }

  async #versionOf(tag: string, lives: Lives): Promise<string> {
    const key = keyOf(tag);
    const known = await this.#ask(key, ['GET', key]);
    if (known !== null) return textOf(known);
    const fresh = Buffer.from(this.#runtime.random.bytes(9)).toString('base64');
    const livesMs = versionMs(lives);
    if ((await this.#ask(key, ['SET', key, fresh, 'NX', 'PX', String(livesMs)])) === 'OK') {
      this.#remember(tag, fresh, livesMs);
      return fresh;
    }
    const theirs = await this.#ask(key, ['GET', key]);
    // If it was invalidated again, return a version that no reader will match.
    return theirs === null ? fresh : textOf(theirs);
  }

  /** @param livesMs the TTL that the node has just reported or set */
  #remember(tag: string, version: string, livesMs: number): void {
    this.#ends.delete(tag);
    this.#ends.set(tag, { version, untilMs: this.#nowMs() + livesMs });
    if (this.#ends.size <= ENDS_MAX) return;
    const [oldest] = this.#ends.keys();
    this.#ends.delete(oldest);
  }

  /** Includes suspensions of this machine, during which versions keep expiring. */
  #nowMs(): number {
    return boottimeUs(this.#runtime.clock) / 1000;
  }
}

/** What `PTTL` answers for a missing key. */
const NO_KEY = -2;

function valueMs({ ttlMs, graceMs, negativeTtlMs }: Lives): number {
  return Math.min(DURATION_MS_MAX, Math.max(ttlMs + graceMs, negativeTtlMs));
}

/** Twice a value's lifetime, so that one extension per lifetime suffices for all values. */
function versionMs(lives: Lives): number {
  return Math.min(DURATION_MS_MAX, 2 * valueMs(lives) + lives.loadTimeoutMs);
}

const KEY_PREFIX = 'cachectl:tag:';

function keyOf(tag: string): string {
  return `${KEY_PREFIX}${tag}`;
}

/** The tag whose version is stored under this key, if any. */
export function tagIn(key: string): string | undefined {
  return key.startsWith(KEY_PREFIX) ? key.slice(KEY_PREFIX.length) : undefined;
}

function textOf(reply: Reply): string {
  const text = reply === null ? undefined : replyText(reply);
  if (text !== undefined) return text;
  throw new CachectlError('ERR_CACHECTL_SERVER', 'the version of a tag is not a string');
}
