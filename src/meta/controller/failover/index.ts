/**
 * Failover: gives the shards of a dead primary to other nodes, and records what that may have lost.
 *
 * `promotion.ts` decides. It takes the best of the copies in `candidates.ts` once `proof.ts` shows that they
 * have every acknowledged write, or once the failover wait is over. Without a copy, a node from
 * `emptiest-nodes.ts` starts the shard empty. `receipt.ts` writes the receipt, `receipt-bounds.ts` completes
 * it, and `trim-receipts.ts` deletes the oldest.
 */
export { candidatesFor } from './candidates.ts';
export { PromotionLoop } from './promotion.ts';
export { Proofs } from './proof.ts';
export { emptyStart, receiptOf, RECEIPTS_PER_COMMIT, type ReceiptContext } from './receipt.ts';
export { ReceiptBoundLoop } from './receipt-bounds.ts';
export { TrimLoop } from './trim-receipts.ts';
