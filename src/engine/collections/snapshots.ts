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

/** A tree of a deleted collection. */
interface KeptTree {
  readonly top: number;
  readonly depth: number;
  /** The number of snapshots that include it. */
  readers: number;
}

export class Snapshot implements PartWatcher {
  /** Total size of the saved parts. */
  bytes = 0;
  /** The records of its collections that still exist. */
  readonly refs: Set<number>;
  readonly trees: KeptTree[] = [];
  readonly #earlier = new Map<number, Uint8Array>();

  constructor(refs: Iterable<number>) {
    this.refs = new Set(refs);
  }

  seen(part: number): Uint8Array | undefined {
    return this.#earlier.get(part);
  }

  keep(part: number, contents: () => Uint8Array): void {
    if (this.#earlier.has(part)) return;
    const bytes = contents();
    this.#earlier.set(part, bytes);
    this.bytes += bytes.length;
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
    for (const tree of snapshot.trees) {
      if (--tree.readers === 0) this.#leftovers.add(tree.top, tree.depth);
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
        const contents = (): Uint8Array => (copy ??= this.#parts.copyOf(part));
        for (const reader of readers) reader.keep(part, contents);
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
    const tree: KeptTree = { top, depth, readers: readers.length };
    for (const { trees } of readers) trees.push(tree);
    return true;
  }

  /** Forgets a freed record, whose ref may be reused. */
  released(ref: number): void {
    for (const { refs } of this.#taken) refs.delete(ref);
  }
}
