/**
 * Placement decides which nodes hold which shards. It is a pure, deterministic function.
 *
 * It computes each node's ideal share, keeps the existing copies, fills missing ones by rendezvous
 * hashing, and balances copies and then primaries. The difference from the current map is the plan.
 *
 * Guarantees: a shard's copies are spread over as many zones, and then machines, as possible. As
 * far as that allows, each node holds its weighted share of copies and primaries to within one
 * shard, or its share of bytes and operations if loads are known. No more shards move than
 * necessary.
 *
 * Start with `plan.ts`, then `ideal.ts` and `copies.ts`.
 */
export type { PlacementNode } from './ideal.ts';
export type { ShardLoad } from './loads.ts';
export {
  mapAfter,
  placeShards,
  planMoves,
  replicaSetAfter,
  type PlacementRequest,
  type Plan,
} from './plan.ts';
