/** What a proxy remembers about one of its clients. Only `src/proxy` changes it. */
export class ProxyState {
  /** The key space of the requests that this batch has forwarded. */
  askedSpace = 0;
  /** The memory of its forwarded command that may block, until the reply. It counts as input. */
  blockedBytes = 0;
  /**
   * Set while a node holds a blocking command of this client: called when the client has
   * closed its side of the connection.
   */
  whenEnded: (() => void) | undefined;
}
