/**
 * Text that explains where a key belongs and why it may be missing, shared by the CLI and the
 * console. It imports only the slot function.
 */
import { slotOfKey } from '../../model/slots.ts';
import { lossOfReceipts, mayHaveLost } from './receipt-text.ts';
import type { ReceiptView, ShardView } from './views.ts';

interface Place {
  readonly slot: number;
  /** Undefined: the cluster has no shards yet. */
  readonly shard: ShardView | undefined;
}

/** @param home the slot of a single-slot namespace */
export function placeOfKey(key: string, shards: readonly ShardView[], home?: number): Place {
  const bytes = new TextEncoder().encode(key);
  const slot = home ?? slotOfKey(bytes, 0, bytes.length);
  const shard = shards.find(({ slotFirst, slotLast }) => slot >= slotFirst && slot <= slotLast);
  return { slot, shard };
}

/** How many of the tenant's keys were evicted or expired, over all shards. */
export interface GoneKeys {
  readonly evicted: number;
  /** Undefined: not known. */
  readonly expired: number | undefined;
  /** A phrase for where and over which period they were counted. */
  readonly since: string;
}

/**
 * Possible reasons why a key is missing, the likeliest first. Removed keys are not recorded, so
 * these are inferred from counters.
 *
 * @param lost the result of `lossOfShard` for the key's shard
 */
export function reasonsFor(
  { evicted, expired, since }: GoneKeys,
  lost: string | undefined,
): string[] {
  return [
    ...(expired !== undefined && expired > 0
      ? [`it expired, like ${keys(expired)} of the tenant ${since}`]
      : []),
    ...(evicted > 0
      ? [`it was evicted under memory pressure, like ${keys(evicted)} of the tenant ${since}`]
      : []),
    ...(lost === undefined ? [] : [lost]),
    expired === undefined
      ? 'it expired, was deleted, or was never set'
      : 'it was deleted, or never set',
  ];
}

const keys = (count: number) => `${count} ${count === 1 ? 'key' : 'keys'}`;

/**
 * Describes the shard's last failover that may have lost data, if any.
 *
 * @param receipts the shard's receipts, newest first
 */
export function lossOfShard(
  receipts: readonly ReceiptView[],
  when: (atMs: number) => string,
): string | undefined {
  const lost = receipts.find(mayHaveLost);
  if (lost === undefined) return undefined;
  const what = lost.isEmpty === true ? 'lost all keys' : `may have lost ${lossOfReceipts([lost])}`;
  return `it was lost in a failover: shard ${lost.shard} ${what} at ${when(lost.atMs)}`;
}
