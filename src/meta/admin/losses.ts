/** Reports of unexpected data loss: the tenant, the amount, the time and a remedy. */
import { LOSS_OVER_MS, describeLoss, lossRecordSchema, METADATA_KEYS } from '../../model/index.ts';
import type { Reading } from './handlers.ts';
import type { LossView } from './views.ts';
import { roughTime } from './format.ts';

const SHOWN = 5;
const MINUTE_MS = 60_000;

/** What was lost in the last day, the newest first. */
export function readLosses({ draft }: Pick<Reading, 'draft'>): LossView[] {
  return draft
    .readAll(METADATA_KEYS.losses, lossRecordSchema)
    .map(({ value: { toldMs: _reportedMs, ...record } }) => ({
      ...record,
      words: describeLoss(record),
    }))
    .toSorted((one, other) => other.lastMs - one.lastMs);
}

/** A line for each loss that is recent. */
export function* lossWarnings(context: Reading): Generator<string> {
  const { nowMs } = context;
  const recent = readLosses(context).filter(({ lastMs }) => nowMs - lastMs < LOSS_OVER_MS);
  for (const { tenant, sinceMs, words: message } of recent.slice(0, SHOWN)) {
    yield `tenant ${tenant}, in the last ${timeSince(sinceMs, nowMs)}: ${message}`;
  }
  const more = recent.length - SHOWN;
  if (more > 0) yield `${more} more tenants lost data. See: cachectl event list --operation loss`;
}

const timeSince = (atMs: number, nowMs: number): string =>
  roughTime(Math.max(MINUTE_MS, nowMs - atMs));
