/**
 * Failover: reassigns the shards of a dead primary, and records what may have been lost.
 *
 * It starts only when the old primary can no longer serve: it has shut down, or its lease has
 * expired and the witnesses have fenced it (docs/one-primary.md). The replicas are then fenced too,
 * and the most up-to-date copy is promoted in a new epoch, once it provably has every write that
 * replicas acknowledged or the failover wait is over (docs/durability.md). A shard with no copy
 * left restarts empty. Each promotion is committed together with its receipt.
 *
 * A node's death and its failover are separate commits, so that a failed decision cannot undo the
 * fencing in between, and a new leader can resume there.
 *
 * Start with `promotion.ts`, then `proof.ts` and `receipt.ts`.
 */
export { candidatesFor, leavingFrom } from './candidates.ts';
export { PromotionLoop } from './promotion.ts';
export { Proofs } from './proof.ts';
export { emptyStart, receiptOf, RECEIPTS_PER_COMMIT, type ReceiptContext } from './receipt.ts';
export { ReceiptBoundLoop } from './receipt-bounds.ts';
