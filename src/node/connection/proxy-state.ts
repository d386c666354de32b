import type { Timer } from '../../base/runtime/index.ts';

/** What a proxy remembers about one of its clients. */
export class ProxyState {
  /** The key space of the requests that this batch has forwarded. */
  askedSpace = 0;
  /** The map's epoch at its first write that no `WAIT` has confirmed, or 0. */
  unconfirmedSince = 0;
  /** Whether a failover came between a write and its last `WAIT`. */
  mayHaveLostWrite = false;
  /** The memory of its forwarded command that may block, until the reply. It counts as input. */
  blockedBytes = 0;
  /** Whether that command has been unanswered for long enough to count as blocked. */
  isBlocked = false;
  blockedTimer: Timer | undefined;
  /**
   * Set while a node holds a blocking command of this client: called when the client has
   * closed its side of the connection.
   */
  whenEnded: (() => void) | undefined;

  /** Call when all replies have been sent. */
  endWait(): void {
    if (this.blockedBytes === 0) return;
    this.blockedTimer?.cancel();
    this.blockedBytes = 0;
    this.isBlocked = false;
  }
}
