/** A client's `CLIENT TRACKING` options. */
export interface TrackingMode {
  broadcast: boolean;
  optIn: boolean;
  optOut: boolean;
  noLoop: boolean;
  prefixes: readonly string[];
  /** The id of the client that gets the invalidations; 0: the tracking client itself. */
  redirect: number;
  /** Whether that client was gone when an invalidation was due. */
  isBroken: boolean;
  /** The `CLIENT CACHING` setting for the next command that is not `CLIENT`, if any. */
  caching: boolean | undefined;
  /** Whether the keys of its current command were recorded in steps. */
  isRemembered: boolean;
}
