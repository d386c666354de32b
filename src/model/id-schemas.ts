/** Schemas that validate the ids of `ids.ts` in external input. */
import { z } from 'zod';
import { SHARD_ID_MAX } from './ids.ts';

/** 40 hex digits. */
export const nodeIdSchema = z
  .string()
  .regex(/^[0-9a-f]{40}$/, 'a node id must be 40 hex digits')
  .brand<'NodeId'>();

/** From 0, in the order of the shards' slots. */
export const shardIdSchema = z.int().min(0).max(SHARD_ID_MAX).brand<'ShardId'>();

/** The version of the shard map: strictly increasing, never reused; 0 before there is a map. */
export const epochSchema = z.int().min(0).brand<'Epoch'>();

/** Counts the commits of the metadata store. */
export const revisionSchema = z.int().min(0).brand<'Revision'>();

const NAME_WORDS =
  'a name must have up to 63 characters from a-z, 0-9, - and _, and start with a letter or digit';

/** Names tenants, namespaces, nodes, zones, config documents and contexts. */
export const nameSchema = z.string().regex(/^[a-z0-9][a-z0-9_-]{0,62}$/, NAME_WORDS);
