/**
 * Where a key belongs, and how it may have gone, wherever a person reads it: in a terminal and in the
 * console's page. It loads nothing but how slots are reckoned.
 */
import { slotOfKey } from '../../cluster/slots.ts';
import { lossOfReceipts, mayHaveLost } from './receipt-words.ts';
import type { ReceiptView, ShardView } from './views.ts';

interface Place {
  readonly slot: number;
  /** Undefined: the cluster has no shards yet. */
  readonly shard: ShardView | undefined;
}

/** @param home the slot that its namespace keeps all keys in, where it has one */
export function placeOfKey(key: string, shards: readonly ShardView[], home?: number): Place {
  const bytes = new TextEncoder().encode(key);
  const slot = home ?? slotOfKey(bytes, 0, bytes.length);
  const shard = shards.find(({ slotFirst, slotLast }) => slot >= slotFirst && slot <= slotLast);
  return { slot, shard };
}

/** How many keys of the tenant are gone, over all shards. */
export interface GoneKeys {
  readonly evicted: number;
  /** Undefined: not known. */
  readonly expired: number | undefined;
  /** Where, and in which time. */
  readonly since: string;
}

/**
 * Nobody keeps a list of the keys that are gone: these are the ways in which keys went where it would
 * be, the likeliest first.
 *
 * @param lost of its shard, by the last failover that lost anything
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
 * What the last failover of a shard that lost anything has lost, if there was one.
 *
 * @param receipts of the shard, the newest first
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
