/**
 * Branded types for the cluster's ids.
 *
 * Their schemas are in `id-schemas.ts`, because loading them takes longer than a CLI command runs.
 */
import type { z } from 'zod';
import type { epochSchema, nodeIdSchema, revisionSchema, shardIdSchema } from './id-schemas.ts';

export type NodeId = z.infer<typeof nodeIdSchema>;
export type ShardId = z.infer<typeof shardIdSchema>;
export type Epoch = z.infer<typeof epochSchema>;
export type Revision = z.infer<typeof revisionSchema>;

/** There are at most as many shards as slots. A power of two minus one, so it works as a mask. */
export const SHARD_ID_MAX = 16_383;

/** @throws {TypeError} */
export function asNodeId(text: string): NodeId {
  if (isNodeId(text)) return text;
  throw new TypeError(`a node id must be 40 hex digits, not '${text}'`);
}

function isNodeId(text: string): text is NodeId {
  return /^[0-9a-f]{40}$/.test(text);
}

/**
 * Cheap: each row of a replication stream names a shard.
 *
 * @throws {TypeError}
 */
export function asShardId(shard: number): ShardId {
  if (isShardId(shard)) return shard;
  throw new TypeError(`a shard must be an integer from 0 to ${SHARD_ID_MAX}, not ${shard}`);
}

function isShardId(shard: number): shard is ShardId {
  return (shard & SHARD_ID_MAX) === shard;
}

/** @throws {TypeError} */
export function asEpoch(epoch: number): Epoch {
  if (isCount(epoch)) return epoch;
  throw new TypeError(`an epoch must be a non-negative integer, not ${epoch}`);
}

/** @throws {TypeError} */
export function asRevision(revision: number): Revision {
  if (isCount(revision)) return revision;
  throw new TypeError(`a revision must be a non-negative integer, not ${revision}`);
}

function isCount(value: number): value is Epoch & Revision {
  return Number.isSafeInteger(value) && value >= 0;
}
