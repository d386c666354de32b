/**
 * Delivers changes to watches.
 *
 * A watch is a position in the history, so nothing is queued for it. It receives the changes
 * between its position and the newest revision, a limited number per event loop turn. A watch whose
 * position has been compacted is notified and ends.
 */
import type { Revision } from '../../model/index.ts';
import type { Timers } from '../../base/runtime/index.ts';
import type { Changed, Keyspace } from './keyspace.ts';
import type { Watch, WatchEvent, WatchHandler } from './metadata-store.ts';

/** Events per watch and turn. A commit is never split, so it can exceed this. */
const EVENTS_MAX = 1000;
/** Commits scanned per watch and turn. */
const COMMITS_MAX = 4096;

interface Watcher {
  readonly prefix: string;
  readonly handler: WatchHandler;
  /** All changes up to this revision have been delivered. */
  notified: Revision;
  isOver: boolean;
}

export class Watches {
  readonly #keyspace: Keyspace;
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #watchers = new Set<Watcher>();
  #isDue = false;

  constructor(keyspace: Keyspace, timers: Pick<Timers, 'defer'>) {
    this.#keyspace = keyspace;
    this.#timers = timers;
  }

  add(prefix: string, from: Revision, handler: WatchHandler): Watch {
    const watcher: Watcher = { prefix, handler, notified: from, isOver: false };
    this.#watchers.add(watcher);
    this.changed();
    return { cancel: () => this.#end(watcher) };
  }

  /** Schedules delivery after the keyspace has changed. */
  changed(): void {
    if (this.#isDue || this.#watchers.size === 0) return;
    this.#isDue = true;
    this.#timers.defer(() => this.#notifyAll());
  }

  #notifyAll(): void {
    this.#isDue = false;
    for (const watcher of [...this.#watchers]) if (!watcher.isOver) this.#notify(watcher);
  }

  #notify(watcher: Watcher): void {
    const { prefix, handler, notified } = watcher;
    const commits = this.#keyspace.since(notified);
    if (commits === undefined) {
      this.#end(watcher);
      handler.onCompacted(this.#keyspace.compactRevision);
      return;
    }
    const events: WatchEvent[] = [];
    let last = notified;
    let scanned = 0;
    for (const { revision, changes } of commits) {
      if (scanned === COMMITS_MAX || events.length >= EVENTS_MAX) break;
      scanned++;
      for (const change of changes) {
        if (!change.key.startsWith(prefix)) continue;
        events.push(eventOf(change, revision));
        last = revision;
      }
      watcher.notified = revision;
    }
    if (watcher.notified < this.#keyspace.revision) this.changed();
    if (events.length > 0) handler.onEvents(last, events);
  }

  #end(watcher: Watcher): void {
    watcher.isOver = true;
    this.#watchers.delete(watcher);
  }
}

function eventOf({ key, value }: Changed, modRevision: Revision): WatchEvent {
  if (value === undefined) return { kind: 'delete', key, modRevision };
  return { kind: 'put', key, value, modRevision };
}
