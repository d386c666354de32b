/**
 * Tags: each has a version in the cache, a random word. A value remembers the versions that were
 * there before it was loaded, and is of no use once one differs. So to invalidate a tag is to delete
 * one key, whatever has the tag; and a version that the cache has lost makes values go, never stay.
 * No clock is compared.
 *
 * Versions end some time after the values that have them. Whoever stores a value sees to it that its
 * versions live longer, which costs a call only where they would not.
 */
import { CachectlError } from '../../cluster/errors.ts';
import { type Reply, replyText } from '../../resp/index.ts';
import { boottimeUs, type ClientRuntime } from '../../runtime/index.ts';
import type { Ask } from '../nodes/call.ts';
import type { TagVersions } from './packing.ts';
import { inPortions, PORTION_MAX } from '../portions.ts';
import type { FillSettings } from './read-options.ts';
import { DURATION_MS_MAX } from '../values.ts';

/** How long the values live that have the tags, and how long it takes to load them. */
type Lives = Pick<FillSettings, 'ttlMs' | 'graceMs' | 'negativeTtlMs' | 'loadTimeoutMs'>;

/** Tags for which it is remembered how long their versions live. */
const ENDS_MAX = 10_000;

export class Tags {
  readonly #runtime: ClientRuntime;
  readonly #ask: Ask;
  readonly #portion: number;
  /** The version of each tag, and until when it lives at least. */
  readonly #ends = new Map<string, { readonly version: string; readonly untilMs: number }>();

  /** @param callsMax that may be under way at a time */
  constructor(runtime: ClientRuntime, ask: Ask, callsMax: number) {
    this.#runtime = runtime;
    this.#ask = ask;
    this.#portion = Math.min(PORTION_MAX, callsMax);
  }

  /** Tags that have no version get one. */
  async versions(tags: readonly string[], lives: Lives): Promise<TagVersions> {
    if (tags.length === 0) return {};
    const pairs = await inPortions(tags, this.#portion, async (tag) => {
      return [tag, await this.#versionOf(tag, lives)] as const;
    });
    return Object.fromEntries(pairs);
  }

  /** Has these versions outlive a value that is stored now. */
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
        // One without an end is of an earlier release.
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
    // It was invalidated again: then no value is to match.
    return theirs === null ? fresh : textOf(theirs);
  }

  /** @param livesMs as the node counted it a moment ago */
  #remember(tag: string, version: string, livesMs: number): void {
    this.#ends.delete(tag);
    this.#ends.set(tag, { version, untilMs: this.#nowMs() + livesMs });
    if (this.#ends.size <= ENDS_MAX) return;
    const [oldest] = this.#ends.keys();
    this.#ends.delete(oldest);
  }

  /** Versions come nearer to their end while this machine sleeps. */
  #nowMs(): number {
    return boottimeUs(this.#runtime.clock) / 1000;
  }
}

/** What `PTTL` answers for a missing key. */
const NO_KEY = -2;

function valueMs({ ttlMs, graceMs, negativeTtlMs }: Lives): number {
  return Math.min(DURATION_MS_MAX, Math.max(ttlMs + graceMs, negativeTtlMs));
}

/** Twice the life of a value, so that one call in that time is enough, however many are stored. */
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
