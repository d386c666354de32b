/** Receipts as operators see them: a count is an upper bound, or unknown. */
import {
  LOSS_OVER_MS,
  lossBoundOf,
  METADATA_KEYS,
  plural,
  readKnown,
  receiptSchema,
  type Receipt,
} from '../../model/index.ts';
import type { Reading, ReadHandlers } from './handlers.ts';
import { readShard } from './moves.ts';
import { lossOfReceipts, mayHaveLost } from './receipt-text.ts';
import { nameOf, readViewInputs, type Nodes } from './shard-views.ts';
import type { ReceiptView } from './views.ts';
import { roughTime } from './format.ts';

const MINUTE_MS = 60_000;

export const receiptReads = {
  'receipt.list': (context, { limit, shard, sinceMs = 0 }) => {
    const { draft, revision } = context;
    const receipts: ReceiptView[] = [];
    for (const receipt of newestReceipts(context, shard)) {
      if (receipts.length === limit) break;
      if (receipt.atMs >= sinceMs) receipts.push(receipt);
    }
    // An unknown shard is an error, not an empty list.
    if (shard !== undefined && receipts.length === 0) readShard(draft, shard);
    return { receipts, revision };
  },
} satisfies Partial<ReadHandlers>;

/** What the failovers of the last hour may have lost. */
export function* receiptWarnings(context: Reading): Generator<string> {
  const { nowMs } = context;
  const costly: ReceiptView[] = [];
  for (const receipt of newestReceipts(context)) {
    if (nowMs - receipt.atMs >= LOSS_OVER_MS) break;
    if (mayHaveLost(receipt)) costly.push(receipt);
  }
  if (costly.length === 0) return;
  const kept = costly.filter(({ isEmpty }) => isEmpty !== true);
  const empty = costly.length - kept.length;
  const losses = [
    ...(kept.length > 0 ? [`may have lost ${lossOfReceipts(kept)}`] : []),
    ...(empty > 0 ? [`restarted ${plural(empty, 'shard')} empty, losing all keys there`] : []),
  ];
  const time = roughTime(Math.max(MINUTE_MS, ...costly.map(({ atMs }) => nowMs - atMs)));
  const hint = 'See: cachectl receipt list --since 1h';
  const hasSyncTenants = [...context.fleet.state.tenants.values()].some(
    ({ ack }) => ack !== 'primary',
  );
  const areSyncWritesKept = hasSyncTenants && costly.every(({ isProven }) => isProven === true);
  const safe = areSyncWritesKept
    ? ' None of them was acknowledged with --ack replica or quorum.'
    : '';
  yield `failovers in the last ${time} ${losses.join(', and ')}.${safe} ${hint}`;
  const unproven = kept.filter(({ isUnproven }) => isUnproven === true).length;
  if (unproven === 0) return;
  yield `${plural(unproven, 'shard')} failed over without the nodes that may have had writes acknowledged with --ack replica or quorum. ${hint}`;
}

/** There may be thousands, so they are parsed on demand. */
function* newestReceipts(context: Reading, shard?: number): Generator<ReceiptView> {
  const { nodes } = readViewInputs(context);
  for (const { key, value } of context.draft.list(METADATA_KEYS.receipts).toReversed()) {
    if (shard !== undefined && Number(key.slice(key.lastIndexOf('/') + 1)) !== shard) continue;
    const read = readKnown(receiptSchema, JSON.parse(value));
    if (read.success) yield receiptView(read.data, nodes);
  }
}

export function receiptView(receipt: Receipt, nodes: Nodes): ReceiptView {
  const { oldEpoch, bound: _bound, writesAtRisk: writesEstimated, ...shown } = receipt;
  const bound = lossBoundOf(receipt);
  return {
    ...shown,
    writesAtRisk: bound?.writes ?? null,
    bytesAtRisk: bound?.bytes ?? null,
    ...(bound === undefined && writesEstimated > 0 ? { writesEstimated } : {}),
    // Receipts from below feature version 3 have neither field, and prove nothing.
    ...(oldEpoch === undefined || receipt.isUnproven === true ? {} : { isProven: true }),
    oldPrimaryName: nameOf(nodes, receipt.oldPrimary),
    newPrimaryName: nameOf(nodes, receipt.newPrimary),
  };
}
