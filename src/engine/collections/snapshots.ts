/**
 * Copy-on-write snapshots, for commands that read collections over several turns while other
 * commands change them.
 *
 * Taking a snapshot copies nothing. A part is copied before it is changed or freed, and a deleted
 * collection's trees are kept until the last snapshot of them ends.
 */
import { invariant } from '../../base/runtime/index.ts';
import type { Leftovers } from './leftovers.ts';
import type { Parts, PartWatcher } from './parts.ts';

export class Snapshot implements PartWatcher {
  /** Total size of the saved parts. */
  bytes = 0;
  /** The records of its collections that still exist. */
  readonly refs: Set<number>;
  /** The trees of those that were deleted: the depth of each, by its top. */
  readonly trees = new Map<number, number>();
  /** The saved parts. */
  readonly earlier = new Map<number, Uint8Array>();

  constructor(refs: Iterable<number>) {
    this.refs = new Set(refs);
  }

  seen(part: number): Uint8Array | undefined {
    return this.earlier.get(part);
  }
}

export class Snapshots {
  readonly #parts: Parts;
  readonly #leftovers: Leftovers;
  readonly #taken: Snapshot[] = [];

  constructor(parts: Parts, leftovers: Leftovers) {
    this.#parts = parts;
    this.#leftovers = leftovers;
  }

  get areTaken(): boolean {
    return this.#taken.length > 0;
  }

  /** @param refs records of collections */
  take(refs: Iterable<number>): Snapshot {
    const snapshot = new Snapshot(refs);
    this.#taken.push(snapshot);
    return snapshot;
  }

  /** Releases a snapshot. */
  end(snapshot: Snapshot): void {
    const at = this.#taken.indexOf(snapshot);
    invariant(at !== -1, 'the snapshot was already released');
    this.#taken.splice(at, 1);
    for (const [top, depth] of snapshot.trees) {
      if (!this.#taken.some(({ trees }) => trees.has(top))) this.#leftovers.add(top, depth);
    }
  }

  /** Shows the snapshot's contents until `leave`. Nothing may be changed in between. */
  enter(snapshot: Snapshot): void {
    this.#parts.watcher = snapshot;
  }

  leave(): void {
    this.#parts.watcher = undefined;
  }

  /** Call before editing a collection. Until `leave`, each part is saved on first access. */
  guard(ref: number): void {
    const readers = this.#taken.filter(({ refs }) => refs.has(ref));
    if (readers.length === 0) return;
    this.#parts.watcher = {
      seen: (part) => {
        let copy: Uint8Array | undefined;
        for (const reader of readers) {
          if (reader.earlier.has(part)) continue;
          reader.earlier.set(part, (copy ??= this.#parts.copyOf(part)));
          reader.bytes += copy.length;
        }
        return undefined;
      },
    };
  }

  /** Follows a collection to its new record. */
  moved(from: number, to: number): void {
    for (const { refs } of this.#taken) if (refs.delete(from)) refs.add(to);
  }

  /** Retains a deleted tree if a snapshot includes its collection, and returns whether one does. */
  keepTree(ref: number, top: number, depth: number): boolean {
    const readers = this.#taken.filter(({ refs }) => refs.has(ref));
    if (readers.length === 0 || top === 0) return false;
    for (const { trees } of readers) trees.set(top, depth);
    return true;
  }

  /** Forgets a freed record, whose ref may be reused. */
  released(ref: number): void {
    for (const { refs } of this.#taken) refs.delete(ref);
  }
}
