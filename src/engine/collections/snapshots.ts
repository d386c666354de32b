/**
 * Copy-on-write snapshots, for commands that read collections over several turns while other
 * commands change them.
 *
 * Taking a snapshot copies nothing. A part is copied before it is changed or freed, and a deleted
 * collection's trees are kept until the last snapshot of them ends. They count towards their tenant's
 * share of a full node, and are given up if that tenant keeps too much: see `Crowding`.
 */
import { invariant } from '../../base/runtime/index.ts';
import type { Arena } from '../arena.ts';
import type { DomainAccount } from '../domain-account.ts';
import type { Domain } from '../domain.ts';
import type { Leftovers } from './leftovers.ts';
import type { Parts } from './parts.ts';
import { SavedParts, type Copy } from './saved-parts.ts';

/** Inner nodes and indexes are smaller, and are written without notice. A larger part is a leaf. */
const SAVED_ON_ACCESS_BYTES_MAX = 4096;

/** What a deleted collection's record was. Its trees count as the same while they are kept. */
type Kind = 'copy' | 'evictable' | 'permanent';

interface KeptTree {
  readonly depth: number;
  readonly bytes: number;
  readonly kind: Kind;
}

/** The trees that are kept for one owner. */
export interface Kept {
  readonly bytes: Record<Kind, number>;
  /** The owner's size and limit before the first of them was deleted. */
  readonly before: Pick<DomainAccount, 'bytes' | 'bytesMax'>;
}

export class Snapshot extends SavedParts {
  /** The records of its collections that still exist. */
  readonly refs: Set<number>;
  /** The trees of those that were deleted, by their tops. */
  readonly trees = new Map<number, KeptTree>();
  /** Set if those were given up, or its copies would exceed `bytesMax`. It must not be read any more. */
  isLost = false;
  bytesMax = Infinity;
  readonly domain: Domain;
  /** The root account of its collections. */
  readonly owner: DomainAccount;
  readonly before: Kept['before'];

  constructor(refs: Iterable<number>, domain: Domain) {
    super();
    this.refs = new Set(refs);
    this.domain = domain;
    this.owner = domain.account.top;
    this.before = { bytes: this.owner.bytes, bytesMax: this.owner.bytesMax };
  }
}

export class Snapshots {
  readonly kept = new Map<DomainAccount, Kept>();
  /** Called with the size of a deleted tree that is kept. */
  onKept: (bytes: number) => void = () => {};
  readonly #arena: Arena;
  readonly #parts: Parts;
  readonly #leftovers: Leftovers;
  readonly #taken: Snapshot[] = [];

  constructor(arena: Arena, parts: Parts, leftovers: Leftovers) {
    this.#arena = arena;
    this.#parts = parts;
    this.#leftovers = leftovers;
  }

  get areTaken(): boolean {
    return this.#taken.length > 0;
  }

  includes(ref: number): boolean {
    return this.#taken.some(({ refs }) => refs.has(ref));
  }

  /** @param refs records of collections */
  take(refs: Iterable<number>, domain: Domain): Snapshot {
    const snapshot = new Snapshot(refs, domain);
    this.#taken.push(snapshot);
    return snapshot;
  }

  /** Releases a snapshot. */
  end(snapshot: Snapshot): void {
    const at = this.#taken.indexOf(snapshot);
    invariant(at !== -1, 'the snapshot was already released');
    this.#taken.splice(at, 1);
    snapshot.free();
    this.#freeTrees(snapshot);
  }

  /** Frees the owner's kept trees. Their snapshots are lost. */
  giveUp(owner: DomainAccount): void {
    for (const snapshot of this.#taken.filter((it) => it.owner === owner && it.trees.size > 0)) {
      snapshot.isLost = true;
      snapshot.refs.clear();
      this.#freeTrees(snapshot);
    }
  }

  #freeTrees(snapshot: Snapshot): void {
    for (const [top, { depth, bytes, kind }] of snapshot.trees) {
      snapshot.trees.delete(top);
      if (this.#taken.some(({ trees }) => trees.has(top))) continue;
      this.#leftovers.add(top, depth);
      this.#count(snapshot, kind, -bytes);
    }
  }

  #count({ owner, before }: Snapshot, kind: Kind, bytes: number): void {
    const kept = this.kept.get(owner) ?? { bytes: { copy: 0, evictable: 0, permanent: 0 }, before };
    kept.bytes[kind] += bytes;
    if (kind === 'copy') this.#arena.bytesOfKeptCopies += bytes;
    if (Object.values(kept.bytes).some((each) => each > 0)) this.kept.set(owner, kept);
    else this.kept.delete(owner);
  }

  #kindOf(ref: number, { policyName, evictsAnyKey }: Domain): Kind {
    if (this.#arena.isCopy(ref)) return 'copy';
    const isVolatile = policyName !== 'noeviction' && this.#arena.hasDeadline(ref);
    return evictsAnyKey || isVolatile ? 'evictable' : 'permanent';
  }

  /** Shows the snapshot's contents until `leave`. Nothing may be changed in between. */
  enter(snapshot: Snapshot): void {
    this.#parts.watcher = snapshot;
  }

  leave(): void {
    this.#parts.watcher = undefined;
  }

  /** Call before editing a collection. Until `leave`, each part is saved before it can change. */
  guard(ref: number): void {
    const readers = this.#taken.filter(({ refs }) => refs.has(ref));
    if (readers.length === 0) return;
    const save = (part: number, bytesMax = Infinity): undefined => {
      let copy: Copy | undefined;
      for (const reader of readers) {
        if (reader.isLost || reader.seen(part) !== undefined) continue;
        const contents = this.#parts.contentsOf(part);
        if (contents.length > bytesMax) return;
        reader.isLost = reader.bytes + contents.length > reader.bytesMax;
        if (reader.isLost) continue;
        this.#parts.willCopy(contents.length);
        // The oldest lends its page: later readers need all that is copied there after their start.
        reader.add(part, (copy ??= reader.copy(contents)));
      }
    };
    this.#parts.watcher = { seen: (part) => save(part, SAVED_ON_ACCESS_BYTES_MAX), changes: save };
  }

  /** Follows a collection to its new record. */
  moved(from: number, to: number): void {
    for (const { refs } of this.#taken) if (refs.delete(from)) refs.add(to);
  }

  /** Retains a deleted tree if a snapshot includes its collection, and returns whether one does. */
  keepTree(ref: number, top: number, depth: number, bytes: number): boolean {
    const readers = this.#taken.filter(({ refs }) => refs.has(ref));
    if (readers.length === 0 || top === 0) return false;
    const kind = this.#kindOf(ref, readers[0].domain);
    for (const { trees } of readers) trees.set(top, { depth, bytes, kind });
    this.#count(readers[0], kind, bytes);
    this.onKept(bytes);
    return true;
  }

  /** Forgets a freed record, whose ref may be reused. */
  released(ref: number): void {
    for (const { refs } of this.#taken) refs.delete(ref);
  }
}
