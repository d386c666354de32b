/** Builds a node's report of its top keys for the meta leader. Pure. */
import type { ShardId, ReportedKey } from '../../../model/index.ts';
import { newCounter } from './key-counters.ts';
import { keyText } from '../../key-text.ts';
import type { KeyRate } from './tracker.ts';

/**
 * @param recent per-second rates over the last few seconds; `minute` over the last minute
 * @param shardOf the shard of a slot; undefined if there is no map yet
 */
export function reportedKeys(
  recent: readonly KeyRate[],
  minute: readonly KeyRate[],
  shardOf: (slot: number) => ShardId | undefined,
  isHot: (rate: KeyRate) => boolean,
): ReportedKey[] {
  const ofMinute = new Map(minute.map((rate) => [rate.id, rate]));
  const known = new Set(recent.map(({ id }) => id));
  const before = minute.filter(({ id }) => !known.has(id));
  return [...recent, ...before.map(({ id, key }) => newCounter(id, key))].flatMap((rate) => {
    const { id, key } = rate;
    const shard = shardOf(key.slot);
    const [now, lately] = [rate, ofMinute.get(id)].map((one) => ({
      opsPerSecond: Math.round(one?.operations ?? 0),
      bytesPerSecond: Math.round(one?.bytes ?? 0),
    }));
    const isSpread = isHot(rate);
    const isUsed = now.opsPerSecond + lately.opsPerSecond > 0 || isSpread;
    if (shard === undefined || !isUsed) return [];
    const text = (key.text ??= keyText(key.bytes));
    const { isCut, tenant } = key;
    return { key: text, isCut, tenant, shard, ...now, isSpread, minute: lately };
  });
}
