/**
 * The values of `CommandSpec.proxy`: how a proxy handles a command. `src/proxy/handling.ts` has the
 * rules of each, and `src/proxy/cluster-proxy.ts` implements them.
 */

/** The proxy executes the command itself: it has the client's connection state and channels. */
type LocalHandling =
  | 'local'
  /** Once the libraries have arrived with the shard map. */
  | 'functions'
  | 'select'
  | 'multi'
  /** After ending the client's watches at the node. */
  | 'unwatch';

/** The same, once the feed of messages that it needs from the nodes is connected. */
export type FeedHandling = 'subscribe' | 'tracking' | 'monitor';

/** The command involves other processes. */
export type RemoteHandling =
  /** The default for one key: sent to its primary on a shared connection. */
  | 'key'
  /** The default for several keys, which must share a slot. */
  | 'slot'
  /** Like `key`, but a hot key may be served from the near cache. */
  | 'near-cache'
  /** Split by shard: its arguments are only keys, or pairs, and no part depends on another. */
  | 'shards'
  /** Like `slot`, after sending the script if the node may lack it. */
  | 'script'
  /** Like `slot`, on a dedicated connection, because it may block. */
  | 'blocking'
  /** Like `blocking`, but it needs the dedicated connection inside a transaction too. */
  | 'lease'
  | 'watch'
  /** Sent to all primaries or all nodes, and merged, as the spec's `tips` say. */
  | 'fan-out'
  /** Fan-outs with their own way to ask or to merge, named after their commands. */
  | ('wait' | 'scan' | 'randomkey' | 'info' | 'slowlog' | 'channels')
  | ('config-get' | 'config-set' | 'config-resetstat')
  | ('script-load' | 'script-exists' | 'script-flush' | 'kill' | 'function-stats')
  /** Executed here, and counted or repeated at the proxies that share this one's port. */
  | ('publish' | 'clients' | 'client-list')
  /** A cluster command, which fails because the proxy appears standalone. */
  | 'refused';

export type ProxyHandling = LocalHandling | FeedHandling | RemoteHandling | 'exec';

/** `key` and `slot` are never declared: they are only safe for the commands that default to them. */
export type DeclaredHandling = Exclude<ProxyHandling, 'key' | 'slot'>;
