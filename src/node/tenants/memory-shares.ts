/** A node's shares of a tenant's memory quotas, as the leader has last divided them. */
import type { DomainAccount } from '../../engine/index.ts';
import { LAST_PART, type QuotaShare } from '../../model/index.ts';

interface Limited {
  readonly record: { readonly maxMemoryBytes?: number | undefined };
  readonly account: DomainAccount;
}

interface Share {
  readonly bytes: number;
  /** The quota that it is a part of. */
  readonly ofBytes: number;
  /** Those of its owner's account when the node got it. */
  readonly takenBytes: number;
  readonly copyBytes: number;
}

export type MemoryShares = ReadonlyMap<Limited, Share>;

/** @param floors the shares that these must not be below */
export function memorySharesOf(
  { memoryBytes, namespaces = [] }: QuotaShare,
  tenant: Limited & { readonly namespaces: ReadonlyMap<string, Limited> },
  floors?: MemoryShares,
): MemoryShares {
  const shares = new Map<Limited, Share>();
  const add = (owner: Limited | undefined, bytes: number | undefined): void => {
    if (owner !== undefined && bytes !== undefined)
      shares.set(owner, shareOf(owner, Math.max(bytes, floors ? memoryLimitOf(owner, floors) : 0)));
  };
  add(tenant, memoryBytes);
  for (const { name, bytes } of namespaces) add(tenant.namespaces.get(name), bytes);
  return shares;
}

/**
 * The shares of a node that has just taken or handed over shards: each follows its owner's data, with that
 * data's part of the last of the quota. More would let a full tenant outgrow its quota, at others' cost.
 *
 * What has left the node's replicas since then is room that their primaries had, and is added too.
 */
export function followingData(shares: MemoryShares): MemoryShares {
  return new Map(
    [...shares].map(([owner, share]) => {
      const { takenBytes, copyBytes, ownBytes } = owner.account;
      const gainedBytes = takenBytes - share.takenBytes;
      const freedBytes = Math.max(0, share.copyBytes - copyBytes - gainedBytes);
      const movedBytes = gainedBytes + freedBytes;
      // A node that hands over data keeps its room, which may be less than that part.
      const addedBytes = movedBytes < 0 ? movedBytes : Math.ceil(movedBytes / (1 - LAST_PART));
      const bytes = memoryLimitOf(owner, shares) + addedBytes;
      // A warm restart has loaded its data instead.
      return [owner, shareOf(owner, Math.max(bytes, ownBytes))];
    }),
  );
}

function shareOf({ record, account: { takenBytes, copyBytes } }: Limited, bytes: number): Share {
  return { bytes, ofBytes: record.maxMemoryBytes ?? Infinity, takenBytes, copyBytes };
}

/**
 * The node's limit for a tenant or namespace: the whole quota until it has a share. What the quota has
 * gained since the share is free, so each node may use all of it, as the next division will allow.
 */
export function memoryLimitOf(owner: Limited, shares: MemoryShares | undefined): number {
  const { maxMemoryBytes: quota = Infinity } = owner.record;
  const share = shares?.get(owner);
  if (share === undefined || quota === Infinity) return quota;
  return Math.min(quota, share.bytes + Math.max(0, quota - share.ofBytes));
}
