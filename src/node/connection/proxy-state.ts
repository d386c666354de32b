import type { Timer } from '../../base/runtime/index.ts';

/** The writes of a client that its next `WAIT` is about: see `proxy/lost-writes.ts`. */
export interface AwaitedWrites {
  /** The map's epoch at the first of them. */
  readonly since: number;
  /** The slot of their one-shard namespace, or -1 if they may be in any shard. */
  slot: number;
  /** The replicas that a `WAIT` has counted for all of them. */
  replicas: number;
  /** Whether that `WAIT` was satisfied, or has reported a loss. Later writes are then counted apart. */
  isSettled: boolean;
}

/** What a proxy remembers about one of its clients. */
export class ProxyState {
  /** The key space of the requests that this batch has forwarded. */
  askedSpace = 0;
  /** Undefined until its first write. */
  writes: AwaitedWrites | undefined;
  /** When this batch forwarded its first write, on the wall clock; 0 if it has none. */
  wroteAtMs = 0;
  /** The memory of its forwarded command that may block, until the reply. It counts as input. */
  blockedBytes = 0;
  /** Whether that command has been unanswered for long enough to count as blocked. */
  isBlocked = false;
  blockedTimer: Timer | undefined;
  /**
   * Set for a blocking command or `WAIT` that is sent to a node: called when the client has
   * closed its side of the connection.
   */
  whenEnded: (() => void) | undefined;

  /** Call when all replies have been sent. */
  endWait(): void {
    this.wroteAtMs = 0;
    if (this.blockedBytes === 0) return;
    this.blockedTimer?.cancel();
    this.blockedBytes = 0;
    this.isBlocked = false;
  }
}
