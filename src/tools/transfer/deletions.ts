/**
 * Decides which keys a live copy deletes on its target. The target's key may be the last copy, so it is not
 * enough that the source lacks it:
 *
 * 1. The source is checked after the read, and must have had no failover or flush that could have lost the
 *    key. After one, deletions wait for a sweep of the target. If that finds keys that disappeared
 *    unannounced, the source has lost data, and they are kept.
 * 2. The source must not have evicted keys, because the feed announces an eviction like a deletion.
 * 3. A key that was on the target from the start is kept if the source could not hold it, or if the
 *    source is cachectl and no import has recorded it as copied, or cachectl may have lost it since.
 * 4. If an unusual share of the keys disappears, the user must confirm it.
 *
 * A key that is about to expire on the target needs no proof.
 */
import { CachectlError } from '../../model/index.ts';
import type { RdbEntry } from '../../base/rdb/index.ts';
import { whyNotHeld } from './abilities.ts';
import { EXPIRING_MS } from './contracts.ts';
import { nameOf } from './key-set.ts';
import type { OutdatedKeys } from './outdated.ts';
import type { Overwrites } from './overwrites.ts';
import {
  absentKeys,
  Batch,
  KeyReader,
  totalOf,
  type ChangeFeed,
  type SlotSet,
} from './servers/index.ts';
import type { ServerWriter } from './sinks/index.ts';
import type { ServerSource } from './sources/index.ts';
import { RecentLoss, UNUSUAL, UNUSUAL_ON_WAY_BACK, isUnusual, WINDOW_MS } from './recent-loss.ts';
import type { Tally } from './tally.ts';
import type { Target } from './target.ts';

const PTTL = Batch.head('PTTL', 0);
const NO_KEY = -2;
/** The maximum number of keys that a sweep holds in memory. */
const SWEPT_KEYS_MAX = 500_000;
const PAGE_KEYS = 1000;

export interface DeletionOptions {
  /** Whether to delete keys that the source may have lost, and any share of them. */
  readonly allowsDeletion: boolean;
  /** Whether to delete keys that the source may have evicted. */
  readonly allowsEviction: boolean;
  /** Prompts the user. Resolves to false if the command is not interactive. */
  confirm(question: string): Promise<boolean>;
}

interface Parts {
  readonly source: ServerSource;
  readonly feed: ChangeFeed;
  readonly target: Target;
  readonly writer: ServerWriter;
  readonly tally: Tally;
  readonly overwrites: Overwrites;
  readonly outdated: OutdatedKeys;
}

export interface Key {
  readonly database: number;
  readonly key: Buffer;
}

export interface Sweep {
  /** Default: all slots. */
  readonly slots?: SlotSet | undefined;
  /** Whether the copy has written nothing yet. */
  readonly isFirst?: boolean;
  /** An event after which missing keys may have been lost instead of deleted. */
  readonly doubt?: string;
  /** Whether the feed has announced a change of this key that is not copied yet. */
  isAnnounced(key: Buffer): boolean;
  readonly stop?: AbortSignal | undefined;
}

export class Deletions {
  readonly #parts: Parts;
  readonly #options: DeletionOptions;
  readonly #recent: RecentLoss;
  /** Keys that were kept, and have been copied since. */
  readonly #replaced = new Set<string>();
  #allowsEviction: boolean;
  #confirmedUntilMs: number;

  constructor(parts: Parts, options: DeletionOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#recent = new RecentLoss(parts.source, parts.target, parts.tally);
    this.#allowsEviction = options.allowsEviction || options.allowsDeletion;
    this.#confirmedUntilMs = options.allowsDeletion ? Infinity : -Infinity;
  }

  /** Call before copying these announced keys: those that the target lacks are recorded as new. */
  async noteChanged(database: number, keys: readonly Buffer[]): Promise<void> {
    for (let at = 0; at < keys.length; at += PAGE_KEYS) {
      const page = keys.slice(at, at + PAGE_KEYS);
      // If that is unknown, none counts as new, which only makes the guard stricter.
      const absent = await absentKeys(this.#parts.target.server, database, page).catch(() => []);
      for (const key of absent) this.#recent.noteNew(database, key);
    }
  }

  noteCopied(entry: RdbEntry): void {
    const { kept } = this.#parts.tally;
    if (kept.count === 0 || !kept.has(entry.database, entry.keyBytes())) return;
    this.#replaced.add(nameOf(entry.database, entry.keyBytes()));
  }

  /**
   * Deletes keys that the feed has announced, and that the source then lacked.
   *
   * @param sinceMs a lower bound on the time of the announcements
   * @returns the keys that must wait for a sweep
   */
  async settle(missing: readonly Key[], sinceMs: number): Promise<readonly Key[]> {
    const { source, feed, overwrites } = this.#parts;
    // Without a complete feed, a deletion can be as old as the last scan.
    this.#recent.advance(feed.isComplete ? this.#nowMs : 0);
    if (missing.some(({ database, key }) => overwrites.protects(database, key))) {
      await this.#checkSource();
      for (const { database, key } of missing) overwrites.noteDeleted(database, key, source);
    }
    const keys = await this.#needingProof(missing);
    if (keys.length === 0) return [];
    await this.#checkSource();
    if (source.suspicion !== undefined) return keys;
    await this.#confirmEviction(sinceMs - WINDOW_MS);
    await this.#confirmShare(this.#recent.with(keys.length), 'have disappeared from the source');
    await this.#delete(keys);
    return [];
  }

  /** Scans the target for keys that the source lacks, and deletes or keeps them. */
  async sweep(sweep: Sweep): Promise<void> {
    const { source, target } = this.#parts;
    const reader = sweep.isFirst === true ? new KeyReader(target.server) : undefined;
    let found: Key[] = [];
    for await (const { database, keys } of target.surplus(source, sweep.slots)) {
      await reader?.read(database, keys, (index, entry): undefined => {
        const reason =
          entry && whyNotHeld(source, entry, this.#allowsEviction, this.#options.allowsDeletion);
        if (reason !== undefined) this.#keep({ database, key: keys[index] }, reason);
      });
      found.push(...(await this.#needingProof(keys.map((key) => ({ database, key })))));
      sweep.stop?.throwIfAborted();
      if (found.length < SWEPT_KEYS_MAX) continue;
      await this.#settleSwept(found, Infinity, sweep);
      found = [];
    }
    await this.#settleSwept(found, found.length, sweep);
  }

  get #nowMs(): number {
    return this.#parts.source.server.endpoint.runtime.clock.monotonicUs() / 1000;
  }

  /** @param count an upper bound on the number of keys that the whole sweep finds */
  async #settleSwept(found: readonly Key[], count: number, sweep: Sweep): Promise<void> {
    const { source, target, tally } = this.#parts;
    await this.#checkSource();
    const unannounced = found.filter(({ key }) => !sweep.isAnnounced(key));
    if (unannounced.length === 0) return;
    const doubt = this.#options.allowsDeletion ? undefined : (sweep.doubt ?? source.suspicion);
    if (doubt !== undefined) {
      const loss = { ...this.#recent.with(count), lost: found.length };
      if (!(await this.#confirmShare(loss, `are missing from the source after ${doubt}`))) {
        for (const key of found) this.#keep(key, `missing from the source after ${doubt}`);
        return;
      }
    } else if (sweep.isFirst === true) {
      const had = totalOf(await target.countSelected(source)) - tally.kept.count;
      const lost = Math.min(count, had - totalOf(await source.countSelected()));
      const limit = source.server.isCachectl ? UNUSUAL_ON_WAY_BACK : UNUSUAL;
      await this.#confirmShare({ had, lost }, 'of the target are not on the source', limit);
    } else {
      await this.#confirmEviction(-Infinity);
      await this.#confirmShare(this.#recent.with(count), 'have disappeared from the source');
    }
    await this.#delete(unannounced, sweep.isFirst);
  }

  /** Leaves out the keys that the target lacks or keeps, and deletes those that are about to expire. */
  async #needingProof(missing: readonly Key[]): Promise<Key[]> {
    const { target, writer, tally, overwrites } = this.#parts;
    const isKept = ({ database, key }: Key): boolean =>
      overwrites.protects(database, key) ||
      (tally.kept.has(database, key) && !this.#replaced.has(nameOf(database, key)));
    const open = missing.filter((key) => !isKept(key));
    const needing: Key[] = [];
    for (const [database, all] of Map.groupBy(open, (key) => key.database)) {
      for (let at = 0; at < all.length; at += PAGE_KEYS) {
        const page = all.slice(at, at + PAGE_KEYS);
        const batch = new Batch(database);
        for (const { key } of page) batch.begin(PTTL, key);
        for (const [index, ttlMs] of (await target.server.run(batch)).entries()) {
          const isExpiring = typeof ttlMs === 'number' && ttlMs >= 0 && ttlMs <= EXPIRING_MS;
          if (isExpiring) writer.remove(database, page[index].key);
          if (isExpiring || ttlMs === NO_KEY) this.#noteGone(page[index], false);
          else needing.push(page[index]);
        }
      }
    }
    await writer.flush();
    return needing;
  }

  async #checkSource(): Promise<void> {
    await this.#parts.feed.sync();
    await this.#parts.source.check();
  }

  /** @param sinceMs evictions before this time cannot have affected the keys */
  async #confirmEviction(sinceMs: number): Promise<void> {
    const { name, evictedAtMs } = this.#parts.source;
    if (this.#allowsEviction || evictedAtMs <= sinceMs) return;
    const problem = `${name} evicts keys, and --live cannot tell those from deleted ones`;
    await this.#ask(
      problem,
      'Raise its memory limit, or pass --allow-eviction to delete evicted keys on the target too.',
    );
    this.#allowsEviction = true;
  }

  /** Whether the loss is unusual, and the user has confirmed it. */
  async #confirmShare(
    loss: { readonly had: number; readonly lost: number },
    how: string,
    limit = UNUSUAL,
  ): Promise<boolean> {
    if (!isUnusual(loss, limit)) return false;
    if (this.#nowMs < this.#confirmedUntilMs) return true;
    await this.#ask(
      `${loss.lost} of ${loss.had} keys ${how}`,
      'The target keeps those that it still has. If the source has the right data, run the command again with --allow-deletion.',
    );
    this.#confirmedUntilMs = this.#nowMs + 2 * WINDOW_MS;
    return true;
  }

  async #ask(problem: string, hint: string): Promise<void> {
    if (await this.#options.confirm(`${problem}. Delete them on the target?`)) return;
    throw new CachectlError('ERR_CACHECTL_REFUSED', `${problem}, so the command has stopped`, {
      hint,
    });
  }

  #keep({ database, key }: Key, reason: string): void {
    const { kept, warnings } = this.#parts.tally;
    kept.add(reason, database, key);
    this.#replaced.delete(nameOf(database, key));
    warnings.add(
      `keys that only the target has are kept, because it may have the last copy. Reason: ${reason}`,
    );
  }

  /** @param wereStale whether the keys were never part of this copy */
  async #delete(keys: readonly Key[], wereStale = false): Promise<void> {
    const { writer } = this.#parts;
    for (const { database, key } of keys) {
      writer.remove(database, key);
      await writer.backPressure();
    }
    await writer.flush();
    if (!wereStale) for (const key of keys) this.#noteGone(key, true);
  }

  #noteGone({ database, key }: Key, wasDeleted: boolean): void {
    this.#recent.noteGone(database, key, wasDeleted);
    this.#parts.outdated.forget(database, key);
  }
}
