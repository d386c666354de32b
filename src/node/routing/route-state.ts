/** What routing remembers about one connection. Unused on a standalone node. */
export class RouteState {
  /** Whether it has sent `READONLY`. */
  readonlyMode = false;
  /** The maximum lag of a replica that serves its reads. */
  lagMsMax = Infinity;
  /** Requests for keys so far. */
  keyRequests = 0;
  /** Whether it has pipelined requests with keys. A pipelined handshake does not count. */
  sendsPipelines = false;
  /** When it was last redirected, or told to refresh its slot map. */
  sentForMapUs = -Infinity;
  /** On a proxy's connection: 1 for each slot whose refused requests it must resend first. */
  sentBack: Uint8Array | undefined;
  /** On a proxy's connection: the `lastPrimaryChange` of the map by which it fans out. */
  primariesEpoch: number | undefined;
}
