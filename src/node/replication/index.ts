/**
 * Primary-backup replication, with one stream for each shard.
 *
 * The primary appends the effect of each write to the shard's backlog before it replies. A follower
 * opens one connection to each primary, and presents its position: an epoch and an offset. If that
 * lies in the primary's history and backlog, the stream resumes. Otherwise the primary runs a full
 * sync, interleaved with the stream, while writes continue.
 *
 * Replication is asynchronous unless a write waits for acknowledgements. The effects of a
 * transaction or script are applied together. A fenced follower ignores primaries of older epochs.
 * A follower that runs out of memory stops acknowledging until it has synced again.
 * A shard can be split while it is being replicated: see `split.ts`.
 *
 * A full sync scans all records, because an index by slot would cost memory and time on every write. It
 * sends a chunk when the previous one is applied, so clients wait for at most one. A follower hides an
 * expired key that is replicated in parts until the primary deletes it, since its TTL may have been
 * extended. It measures lag with its own timestamps, echoed back, so clocks are never compared.
 *
 * Start with `replication.ts` (roles), `held-shard.ts` (one shard) and `frames.ts` (the protocol).
 */
export type { Writes } from './durability.ts';
export { FrameReader, writeFrame, type Frame } from './frames.ts';
export type { HeldShard } from './held-shard.ts';
export type { PrimaryTerm } from './primary-term.ts';
export { digestShards, evictableBytesOf, shardsBySlot, type ShardDigest } from './shard-records.ts';
export { Replication } from './replication.ts';
export type { ReplicationOptions, ReplicationRules } from './replication-options.ts';
export { DESCRIBED_BYTES } from './shard-block.ts';
export type { Ranges } from './string-patches.ts';
export type { StreamPosition } from './stream-history.ts';
