/** What went without anybody having asked for it: whose, how much, since when, and what to do. */
import {
  LOSS_OVER_MS,
  lossInWords,
  lossRecordSchema,
  METADATA_KEYS,
  plural,
  receiptSchema,
  type Receipt,
} from '../../cluster/index.ts';
import type { Reading } from './handlers.ts';
import type { LossView } from './views.ts';
import { roughTime } from './words.ts';

const SHOWN = 5;
const MINUTE_MS = 60_000;

/** What was lost in the last day, the newest first. */
export function readLosses({ draft }: Pick<Reading, 'draft'>): LossView[] {
  return draft
    .readAll(METADATA_KEYS.losses, lossRecordSchema)
    .map(({ value: { toldMs: _toldMs, ...record } }) => ({ ...record, words: lossInWords(record) }))
    .toSorted((one, other) => other.lastMs - one.lastMs);
}

/** A line for each that goes on, and one for what failovers may have cost. */
export function* lossWarnings(context: Reading): Generator<string> {
  const { nowMs } = context;
  const recent = readLosses(context).filter(({ lastMs }) => nowMs - lastMs < LOSS_OVER_MS);
  for (const { tenant, sinceMs, words } of recent.slice(0, SHOWN)) {
    yield `tenant ${tenant}, in the last ${timeSince(sinceMs, nowMs)}: ${words}`;
  }
  const more = recent.length - SHOWN;
  if (more > 0) yield `${more} more tenants lost data. See: cachectl event list --operation loss`;
  const costly = costlyFailovers(context);
  if (costly.length === 0) return;
  const writes = costly.reduce((sum, { writesAtRisk }) => sum + writesAtRisk, 0);
  const empty = costly.filter(({ isEmpty }) => isEmpty === true).length;
  const losses = [
    ...(writes > 0 ? [`may have lost ${plural(writes, 'acknowledged write')}`] : []),
    ...(empty > 0 ? [`restarted ${plural(empty, 'shard')} empty, losing all keys there`] : []),
  ];
  const time = timeSince(Math.min(...costly.map(({ atMs }) => atMs)), nowMs);
  yield `failovers in the last ${time} ${losses.join(', and ')}. See: cachectl receipt list --since 1h`;
}

/** Failovers of the last hour that may have lost data. */
function costlyFailovers({ draft, nowMs }: Reading): Receipt[] {
  const found: Receipt[] = [];
  for (const { value } of draft.list(METADATA_KEYS.receipts).toReversed()) {
    const receipt = receiptSchema.safeParse(JSON.parse(value)).data;
    if (receipt === undefined) continue;
    if (nowMs - receipt.atMs >= LOSS_OVER_MS) break;
    if (receipt.writesAtRisk > 0 || receipt.isEmpty === true) found.push(receipt);
  }
  return found;
}

const timeSince = (atMs: number, nowMs: number): string =>
  roughTime(Math.max(MINUTE_MS, nowMs - atMs));
