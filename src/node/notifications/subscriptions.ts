/** The subscription state of `pub-sub.ts`. */
import type { GlobMatcher } from '../exec/glob.ts';

/** A cluster-wide channel, a pattern of such channels, or a shard channel. */
export type ChannelKind = 'channel' | 'pattern' | 'shardChannel';

/** Names are Latin-1. */
export type Names<Value> = Record<ChannelKind, Map<string, Value>>;

/** The subscribers of one tenant. */
export interface Audience<Client> {
  readonly tenant: number;
  readonly sessions: Names<Set<Client>>;
  readonly matchers: Map<string, GlobMatcher>;
}

/** The subscriptions of one client. */
export interface Subscriptions<Client> {
  readonly audience: Audience<Client>;
  readonly names: Record<ChannelKind, Set<string>>;
  /** Their approximate memory use. */
  bytes: number;
}
