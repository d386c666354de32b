/** The `WATCH` state of a client; see `notifications/watches.ts`. */
import type { Domain } from '../../engine/index.ts';

/** A client that watches keys. */
export interface Watcher {
  readonly domain: Domain;
  readonly watched: Watched | undefined;
  setWatched(watched: Watched | undefined): void;
}

export interface Watch {
  readonly session: Watcher;
  readonly domain: Domain;
  readonly key: Uint8Array;
  readonly hash: number;
  /** Undefined if the key was missing. `CLIENT PAUSE` delays the removal of an expired one. */
  readonly expiresAtMs: number | undefined;
  /** In a cluster: the key's slot, and since when its primary had led it when the watch began. */
  readonly slot: number;
  readonly epoch: number;
}

/** What `EXEC` checks in place of each key. The keys themselves are in `Watches`. */
export interface FurtherWatches {
  readonly domains: Set<Domain>;
  /** By slot, as in `Watch`. */
  readonly epochs: Map<number, number>;
  /** When the first key expires. A new TTL is a change, so this needs no update. */
  expiresAtMs: number;
}

export interface Watched {
  /** By domain and key. */
  readonly watches: Map<string, Watch>;
  /** In a cluster, its keys beyond the first thousand. */
  further: FurtherWatches | undefined;
  /** Whether any watched key has changed. */
  hasChanged: boolean;
  /** Their approximate memory use. */
  bytes: number;
}
