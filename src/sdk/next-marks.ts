/**
 * Records when the tags of a Next.js application were revalidated, in keys that may be evicted.
 *
 * A missing mark means "unknown", never "not revalidated". Marks form a tree of three levels: the
 * root, groups of tags, and tags. Each has a floor: a time up to which renders are invalid.
 *
 * - A missing mark is loaded from its parent, and a missing root from the clock. The fill lease
 *   keeps such a load from overwriting a revalidation.
 * - A revalidation deletes the root, then the tag's group, and then writes the tag's mark. So a
 *   parent's floor is never before a revalidation below it, and losing a mark costs only misses.
 * - The parents let a render be stored although its tags are known only at its end. Groups keep one
 *   revalidation from raising the floor of every tag that has no mark yet.
 *
 * Earlier releases share the marks of tags, and ignore their floors.
 */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { CachectlError } from '../model/errors.ts';
import type { CacheNamespace } from './namespace.ts';

/** Times are in Unix milliseconds. */
interface Mark {
  /** Renders that began up to this time are invalid. */
  readonly floorMs?: number;
  /** Renders that began up to this time are served while they are regenerated. */
  readonly staleMs?: number;
  /** From this time on, earlier renders are invalid. */
  readonly expiredMs?: number;
}

export type Validity = 'fresh' | 'stale' | 'expired';

export interface Durations {
  /** Seconds. */
  readonly expire?: number;
}

const ROOT = 'tags';
const MARK_TTL = '31d';
/** Every requested path has a mark, so those that were never revalidated expire sooner. */
const INHERITED_TTL = '1d';
const LOAD = { jitter: 0, refreshAhead: 0, loadTimeout: '2s' } as const;
const RETRY_MS = 500;
/** After a timer of this length, `Date.now()` has advanced. */
const TICK_MS = 2;

export class TagMarks {
  readonly #keys: CacheNamespace;
  /** Tags whose revalidation failed, each with an object that identifies the failure. */
  readonly #undelivered = new Map<string, object>();
  #isRetrying = false;

  constructor(keys: CacheNamespace) {
    this.#keys = keys;
  }

  /** Creates the root of an empty cache, for renders since the handler was created. */
  async open(createdMs: number): Promise<void> {
    await this.#read(ROOT, MARK_TTL, () => ({ floorMs: createdMs - 1 }));
  }

  /** Call before a render, so that the marks that will judge it are older than it. */
  async prepare(tags: readonly string[]): Promise<void> {
    await Promise.all([this.#root(), ...tags.map((tag) => this.#markOf(tag))]);
  }

  /** @param startedMs when the render began */
  async validityOf(tags: readonly string[], startedMs: number): Promise<Validity> {
    if (tags.some((tag) => this.#undelivered.has(tag)) && !(await this.#deliver())) {
      return 'expired';
    }
    const marks = await Promise.all(tags.map((tag) => this.#markOf(tag)));
    const wholeMs = Math.floor(startedMs);
    if (marks.some((mark) => wholeMs <= floorOf(mark))) return 'expired';
    return marks.some(({ staleMs = 0 }) => wholeMs <= staleMs) ? 'stale' : 'fresh';
  }

  /**
   * If it rejects, the tags are expired as soon as the cache can be reached.
   *
   * @param durations if given, stale values are served for this long while they are regenerated
   */
  async revalidate(tags: readonly string[], durations: Durations | undefined): Promise<void> {
    try {
      // Separates the renders before this call from those after it.
      await sleep(TICK_MS);
      if (durations === undefined || durations.expire === 0) await this.#expire(tags);
      else await this.#markStale(tags, durations);
      await Promise.all(tags.map((tag) => this.#groupOf(tag)));
    } catch (error) {
      for (const tag of tags) this.#undelivered.set(tag, {});
      void this.#retry();
      throw error;
    }
  }

  async #expire(tags: readonly string[]): Promise<void> {
    await this.#deleteParents(tags);
    const floorMs = lastMs();
    await this.#write(tags, () => ({ floorMs, expiredMs: floorMs }));
    await this.#keys.invalidateTags(tags.map(valueTagOf));
  }

  async #markStale(tags: readonly string[], { expire }: Durations): Promise<void> {
    const before = await Promise.all(tags.map((tag) => this.#markOf(tag)));
    await this.#deleteParents(tags);
    const staleMs = lastMs();
    const end = expire === undefined ? {} : { expiredMs: staleMs + expire * 1000 };
    await this.#write(tags, (at) => ({ floorMs: floorOf(before[at]), staleMs, ...end }));
  }

  async #write(tags: readonly string[], markAt: (index: number) => Mark): Promise<void> {
    const marks = tags.map((tag, at) => [keyOf(tag), JSON.stringify(markAt(at))] as const);
    await this.#keys.setMany(marks, { ttl: MARK_TTL });
  }

  async #deleteParents(tags: readonly string[]): Promise<void> {
    await this.#keys.delete(ROOT);
    await this.#keys.deleteMany([...new Set(tags.map(groupKeyOf))]);
  }

  async #retry(): Promise<void> {
    if (this.#isRetrying) return;
    this.#isRetrying = true;
    while (this.#undelivered.size > 0) {
      if (!(await this.#deliver())) await sleep(RETRY_MS, undefined, { ref: false });
    }
    this.#isRetrying = false;
  }

  /** Only deletes, which a node that refuses writes for lack of memory still accepts. */
  async #deliver(): Promise<boolean> {
    const failures = [...this.#undelivered];
    const tags = failures.map(([tag]) => tag);
    try {
      await this.#deleteParents(tags);
      await this.#keys.deleteMany(tags.map(keyOf));
      await this.#keys.invalidateTags(tags.map(valueTagOf));
    } catch (error) {
      const isClosed = error instanceof CachectlError && error.code === 'ERR_CACHECTL_CLOSED';
      if (isClosed) this.#undelivered.clear();
      return false;
    }
    for (const [tag, failure] of failures) {
      if (this.#undelivered.get(tag) === failure) this.#undelivered.delete(tag);
    }
    return true;
  }

  #markOf(tag: string): Promise<Mark> {
    return this.#read(keyOf(tag), INHERITED_TTL, () => this.#groupOf(tag));
  }

  #groupOf(tag: string): Promise<Mark> {
    return this.#read(groupKeyOf(tag), MARK_TTL, () => this.#root());
  }

  #root(): Promise<Mark> {
    return this.#read(ROOT, MARK_TTL, () => ({ floorMs: lastMs() }));
  }

  /** A mark that cannot be read in time invalidates every render so far. */
  #read(key: string, ttl: string, load: () => Promise<Mark> | Mark): Promise<Mark> {
    return this.#keys.getOrSet({ ...LOAD, key, ttl, load }).catch(() => ({ floorMs: Date.now() }));
  }
}

/** The SDK's tag for values with this tag of Next.js. Earlier releases rely on it. */
export function valueTagOf(tag: string): string {
  return `next:${tag}`;
}

function keyOf(tag: string): string {
  return `tag:${tag}`;
}

/** One of 256 groups. */
function groupKeyOf(tag: string): string {
  return `${ROOT}:${createHash('sha256').update(tag).digest()[0]}`;
}

/** The last millisecond that has ended. */
function lastMs(): number {
  return Date.now() - 1;
}

function floorOf({ floorMs = 0, staleMs, expiredMs = Infinity }: Mark): number {
  return expiredMs <= Date.now() ? Math.max(floorMs, staleMs ?? expiredMs) : floorMs;
}
