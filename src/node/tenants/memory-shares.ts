/** A node's shares of a tenant's memory quotas, as the leader has last divided them. */
import type { QuotaShare } from '../../model/index.ts';

interface Limited {
  readonly record: { readonly maxMemoryBytes?: number | undefined };
}

interface Share {
  readonly bytes: number;
  /** The quota that it is a part of. */
  readonly ofBytes: number;
}

export type MemoryShares = ReadonlyMap<Limited, Share>;

export function memorySharesOf(
  { memoryBytes, namespaces = [] }: QuotaShare,
  tenant: Limited & { readonly namespaces: ReadonlyMap<string, Limited> },
): MemoryShares {
  const shares = new Map<Limited, Share>();
  const add = (owner: Limited | undefined, bytes: number | undefined): void => {
    if (owner !== undefined && bytes !== undefined)
      shares.set(owner, { bytes, ofBytes: owner.record.maxMemoryBytes ?? Infinity });
  };
  add(tenant, memoryBytes);
  for (const { name, bytes } of namespaces) add(tenant.namespaces.get(name), bytes);
  return shares;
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
