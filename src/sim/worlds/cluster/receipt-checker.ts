/**
 * Compares the receipts, as `receipt list` shows them, with the acknowledged writes that were really lost.
 * A receipt may say "unknown", but a number must cover the loss, and a lost quorum write must be flagged.
 */
import { hasFeature, METADATA_KEYS, receiptSchema, type ShardId } from '../../../model/index.ts';
import { receiptView, type ReceiptView } from '../../../meta/admin/index.ts';
import type { MetaPeer } from '../../../meta/index.ts';
import { OracleViolation } from '../../kernel/simulation.ts';
import type { Ledger } from './ledger.ts';
import type { TrackedWrite } from './shard-checker.ts';

/** @throws {OracleViolation} */
export function checkReceipts({ state, store }: MetaPeer, ledger: Ledger): void {
  const receipts = store
    .view()
    .list(METADATA_KEYS.receipts)
    .map(({ value }) => receiptView(receiptSchema.parse(JSON.parse(value)), state.nodes));
  const areFlagged = hasFeature(state.featureVersion, 'countedReceipts');
  for (const { id } of state.map.shards) {
    // A write that found nothing to change has no effect of its own to lose.
    const lost = ledger.checkerOf(id).lost.filter(({ place }) => place?.kind === 'own');
    for (const [epoch = 0, writes] of Map.groupBy(lost, ({ place }) => place?.epoch)) {
      const lastEpoch = Math.max(...writes.map(({ loss }) => loss?.epoch ?? 0));
      const covering = receipts.filter(
        (receipt) => receipt.shard === id && receipt.epoch > epoch && receipt.epoch <= lastEpoch,
      );
      checkCount(id, writes, covering);
      if (areFlagged) checkFlag(id, writes, covering);
    }
  }
}

function checkCount(
  shard: ShardId,
  lost: readonly TrackedWrite[],
  receipts: readonly ReceiptView[],
): void {
  const bound = receipts.reduce((sum, { writesAtRisk }) => sum + (writesAtRisk ?? Infinity), 0);
  if (lost.length <= bound) return;
  const sentence = `shard ${shard} lost ${lost.length} acknowledged writes, and its receipts say at most ${bound}`;
  throw new OracleViolation('true-receipts', sentence);
}

function checkFlag(
  shard: ShardId,
  lost: readonly TrackedWrite[],
  receipts: readonly ReceiptView[],
): void {
  if (!lost.some(({ promised }) => promised === 'quorum' || promised === 'replica')) return;
  if (receipts.some(({ isEmpty, isUnproven }) => isEmpty === true || isUnproven === true)) return;
  const sentence = `shard ${shard} lost a write that replicas had acknowledged, and no receipt says that it may have`;
  throw new OracleViolation('true-receipts', sentence);
}
