/**
 * How many of the selected keys a source has lost in the last one to two minutes. The loss is net of new
 * keys: a job queue deletes all its keys many times over, and loses none. The source's counts alone
 * cannot show that, because they also fall when keys expire.
 */
import { nameOf } from './key-set.ts';
import { totalOf } from './servers/index.ts';
import type { ServerSource } from './sources/index.ts';
import type { Tally } from './tally.ts';
import type { Target } from './target.ts';

export const WINDOW_MS = 60_000;
/** Further new keys count as old ones. */
const NEW_KEYS_MAX = 200_000;

export interface Loss {
  readonly had: number;
  readonly lost: number;
}

/** A loss is unusual above both this share and this number of keys. */
export const UNUSUAL = { share: 0.25, keys: 50 };
/** At the start of an export, the old server has hardly any key that cachectl has deleted since the import. */
export const UNUSUAL_ON_WAY_BACK = { share: 0.1, keys: 20 };

export function isUnusual({ had, lost }: Loss, { share, keys }: typeof UNUSUAL): boolean {
  return lost > keys && lost > had * share;
}

interface Window {
  readonly startMs: number;
  /** `Tally.updates` at its start. */
  readonly updates: number;
  /** The source's count at its start. A burst of keys that comes and goes is no loss. */
  readonly keys: number;
  deleted: number;
  /** Keys that were created since its start, and still exist. */
  readonly created: Set<string>;
  /** Deletions since its start, of keys that are older. */
  deletedOld: number;
}

export class RecentLoss {
  readonly #source: ServerSource;
  readonly #target: Target;
  readonly #tally: Tally;
  #previous: Window;
  #current: Window;

  constructor(source: ServerSource, target: Target, tally: Tally) {
    this.#source = source;
    this.#target = target;
    this.#tally = tally;
    this.#previous = this.#open(0);
    this.#current = this.#open(0);
  }

  /** Starts a new window if the current one has ended. */
  advance(nowMs: number): void {
    if (nowMs - this.#current.startMs >= WINDOW_MS) {
      [this.#previous, this.#current] = [this.#current, this.#open(nowMs)];
    }
  }

  noteNew(database: number, key: Buffer): void {
    const name = nameOf(database, key);
    for (const { created } of [this.#previous, this.#current]) {
      if (created.size < NEW_KEYS_MAX) created.add(name);
    }
  }

  /** @param wasDeleted false if the key expired, or never reached the target */
  noteGone(database: number, key: Buffer, wasDeleted: boolean): void {
    const name = nameOf(database, key);
    if (wasDeleted) this.#current.deleted++;
    for (const window of [this.#previous, this.#current]) {
      if (!window.created.delete(name) && wasDeleted) window.deletedOld++;
    }
  }

  /** The loss, if this many more keys are deleted. */
  with(count: number): Loss {
    const [source, previous, current] = [this.#source, this.#previous, this.#current];
    const { keys, updates } = this.#tally;
    const deleted = previous.deleted + current.deleted;
    const keysMax = Math.max(previous.keys, current.keys);
    const shrinkage = keysMax - totalOf(source.keys);
    const netOf = ({ deletedOld, created }: Window): number => deletedOld + count - created.size;
    const net = Math.max(netOf(previous), netOf(current));
    if (!source.selection.hasPatterns) return { had: keysMax, lost: Math.min(net, shrinkage) };
    // The counts of both sides can include other keys, and each update can have been a new key.
    const had = Math.min(keysMax, totalOf(this.#target.keysOf(source)) + deleted, keys + updates);
    const unreplaced = deleted + count - (updates - previous.updates);
    return { had, lost: Math.min(net, had, Math.max(shrinkage, unreplaced)) };
  }

  #open(startMs: number): Window {
    return {
      startMs,
      updates: this.#tally.updates,
      keys: totalOf(this.#source.keys),
      deleted: 0,
      created: new Set(),
      deletedOld: 0,
    };
  }
}
