/**
 * Gives the shards of a dead primary to others.
 *
 * Reading order: `candidates.ts` (who may take over), `emptiest-nodes.ts` (who begins without a copy),
 * `promotion.ts`, `receipt.ts` (what it may have cost), `trim-receipts.ts`.
 */
export { candidatesFor } from './candidates.ts';
export { PromotionLoop } from './promotion.ts';
export { emptyStart, receiptOf, RECEIPTS_PER_COMMIT } from './receipt.ts';
export { TrimLoop } from './trim-receipts.ts';
