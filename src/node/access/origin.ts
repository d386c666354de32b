/** The kind of peer on a connection. Decided once, when it logs in. */
export interface Origin {
  readonly kind: 'client' | 'node' | 'proxy';
  /**
   * Whether it multiplexes many clients. Their connections, bytes, operations and pipelines are
   * counted and limited where they are connected.
   */
  readonly isShared: boolean;
  /** Whether the sender has applied the guardrails that need no data. */
  readonly isPrechecked: boolean;
  /**
   * Whether the sender has the shard map. It splits requests by shard, not by slot, and retries
   * those that cannot be served now.
   */
  readonly routesItself: boolean;
  /** When it can distinguish a pushed message from a reply. */
  readonly takesPushes: 'never' | 'by-protocol' | 'always';
}

export const ORIGINS: Readonly<Record<Origin['kind'], Origin>> = Object.freeze({
  client: {
    kind: 'client',
    isShared: false,
    isPrechecked: false,
    routesItself: false,
    takesPushes: 'by-protocol',
  },
  /** Forwards requests for a shard that it has handed over, and delivers published messages. */
  node: {
    kind: 'node',
    isShared: true,
    isPrechecked: false,
    routesItself: false,
    takesPushes: 'never',
  },
  proxy: {
    kind: 'proxy',
    isShared: true,
    isPrechecked: true,
    routesItself: true,
    takesPushes: 'always',
  },
});
