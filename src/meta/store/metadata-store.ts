/**
 * The store interface of the control plane: a small, strongly consistent key-value space.
 *
 * - Keys are strings, ordered by UTF-16 units (byte order for ASCII); values are opaque JSON text.
 * - Each commit that changes something creates one revision, shared by all its changes. Revisions
 *   count from 1 without gaps, and are never reused. Revision 0 is the empty store.
 * - A commit is atomic and durable.
 * - A watch receives each change once and in order, whatever happens to the peer's log, or is
 *   notified that the changes it needs were compacted.
 *
 * The interface does not expose consensus, so etcd could implement it too.
 */
import type { Revision } from '../../model/index.ts';

export interface Entry {
  readonly key: string;
  readonly value: string;
  /** The revision at which the key was last created. */
  readonly createRevision: Revision;
  /** The revision of the last put. */
  readonly modRevision: Revision;
}

/** A condition on a key that must hold for a commit to succeed. */
export type Compare =
  /** The key's last change has this revision; 0: the key is absent. */
  { readonly key: string; readonly modRevision: Revision } | IsPresent;

interface IsPresent {
  readonly key: string;
  readonly isPresent: true;
}

/** Applied in order: of two puts to one key, the later wins. */
export type KeyChange =
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  /** If the key is absent, nothing changes. */
  | { readonly kind: 'delete'; readonly key: string }
  | { readonly kind: 'deletePrefix'; readonly prefix: string };

export interface Transaction {
  /** All must hold. */
  readonly compares: readonly Compare[];
  readonly changes: readonly KeyChange[];
}

/**
 * Why a request was refused, without any effect.
 *
 * - `unavailable`: no majority of peers could be reached; try again.
 * - `overloaded`: too many requests are in flight; try again later.
 * - `tooLarge`: the transaction exceeds the size limit.
 * - `stopped`: this peer has stopped.
 */
export type StoreRefusal = 'unavailable' | 'overloaded' | 'tooLarge' | 'stopped';

export type CommitOutcome =
  /** `revision` is the store's after the commit; unchanged if the commit changed nothing. */
  | { readonly kind: 'committed'; readonly revision: Revision }
  /** Some compares did not hold, at `revision`. Nothing was changed. */
  | {
      readonly kind: 'conflict';
      readonly revision: Revision;
      /** The failed compares, in order, with each key's current entry. */
      readonly failed: ReadonlyArray<{ readonly key: string; readonly current: Entry | undefined }>;
    }
  /** Not applied, and never will be. */
  | { readonly kind: 'refused'; readonly reason: StoreRefusal }
  /** Timed out: it may have been applied, or may still be. */
  | { readonly kind: 'unknown' };

export type ReadQuery =
  | { readonly key: string }
  | {
      readonly prefix: string;
      /** The first entry of the page is the one after this key. */
      readonly after?: string;
      /** The maximum number of entries. Default: all. */
      readonly limit?: number;
    };

export interface ReadPage {
  readonly revision: Revision;
  /** Sorted by key. */
  readonly entries: readonly Entry[];
  /** There are more entries after the last one. */
  readonly isMore: boolean;
}

export type ReadOutcome =
  | ({ readonly kind: 'read' } & ReadPage)
  | { readonly kind: 'refused'; readonly reason: StoreRefusal };

/** A consistent view of the state, valid until control returns to the event loop. */
export interface StoreView {
  readonly revision: Revision;
  get(key: string): Entry | undefined;
  /** Sorted by key. */
  list(prefix: string): readonly Entry[];
}

export type WatchEvent =
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: string;
      readonly modRevision: Revision;
    }
  | { readonly kind: 'delete'; readonly key: string; readonly modRevision: Revision };

export interface WatchHandler {
  /**
   * All changes of one or more complete revisions, in order; never empty. `revision` is the last of
   * them, from which another watch can resume. A key changed twice by one commit appears once.
   */
  onEvents(revision: Revision, events: readonly WatchEvent[]): void;
  /**
   * The requested changes were compacted: the history now starts after `compactRevision`. The watch
   * has ended. Read the state again, and watch from the revision of that read.
   */
  onCompacted(compactRevision: Revision): void;
}

export interface Watch {
  /** The handler is never called after this. */
  cancel(): void;
}

export type CompactOutcome =
  /** Changes through `compactRevision` can no longer be watched. */
  | { readonly kind: 'compacted'; readonly compactRevision: Revision }
  | { readonly kind: 'refused'; readonly reason: StoreRefusal }
  | { readonly kind: 'unknown' };

/** Callbacks and handlers are always called asynchronously. */
export interface MetadataStore {
  /** Linearizable: sees every commit that was acknowledged before the call. */
  read(query: ReadQuery, done: (outcome: ReadOutcome) => void): void;
  /** This peer's local state, which may be stale. */
  view(): StoreView;
  commit(transaction: Transaction, timeoutMs: number, done: (outcome: CommitOutcome) => void): void;
  /** Changes after revision `from`, of keys that begin with `prefix`, as they reach this peer. */
  watch(prefix: string, from: Revision, handler: WatchHandler): Watch;
  /** Discards the history up to and including `through`. Current entries are kept. */
  compact(through: Revision, done: (outcome: CompactOutcome) => void): void;
}
