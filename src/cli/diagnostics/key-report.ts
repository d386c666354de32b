/** The text report of `why`. */
import { formatAddress } from '../../model/quantities.ts';
import type { CopyView, NodeView, ReceiptView, ShardView } from '../../meta/admin/index.ts';
import { lossOfShard, reasonsFor } from '../../meta/admin/key-text.ts';
import { copyState, lagOf, roughSize, roughTime, when } from '../admin/admin-views.ts';
import type { Answer, Losses } from './key-facts.ts';

export interface KeyLocation {
  readonly key: string;
  readonly slot: number;
  readonly shard: ShardView;
  /** Null if no node serves the shard. */
  readonly owner: NodeView | null;
}

export function describeKey(found: KeyLocation, answer: Answer | null, reasons: readonly string[]) {
  const { key, slot, shard, owner } = found;
  const facts = answer?.key ?? null;
  const state = answer === null ? 'unknown' : facts === null ? 'missing' : 'there';
  const replicas = shard.copies.filter(({ role }) => role !== 'primary').map(describeReplica);
  const lines: Array<readonly [string, string]> = [
    ['key', `${key}: ${state}`],
    ['slot', `${slot}, in shard ${shard.id} (${shard.slotFirst}-${shard.slotLast})`],
    ['epoch', String(shard.epoch)],
    [
      'owner',
      owner === null ? 'none (see: cachectl status)' : `${owner.name} at ${formatAddress(owner)}`,
    ],
    ['replicas', replicas.length === 0 ? 'none' : replicas.join('; ')],
  ];
  if (facts !== null) {
    const { type, ttlMs, bytes, idleSeconds, frequency } = facts;
    const uses = frequency === null ? '' : `, eviction frequency ${frequency}`;
    lines.push(
      ['expires', ttlMs === null ? 'never' : `in ${roughTime(ttlMs)}`],
      ['size', `${roughSize(bytes)}, ${type}`],
      ['last used', `${roughTime(idleSeconds * 1000)} ago${uses}`],
    );
  }
  const width = Math.max(...lines.map(([title]) => title.length));
  const rows = lines.map(([title, text]) => `${title.padEnd(width)}  ${text}`);
  if (reasons.length === 0) return rows.join('\n');
  return [...rows, '', 'Why it may be missing:', ...reasons.map((one) => `- ${one}`)].join('\n');
}

function describeReplica(copy: CopyView): string {
  const lagMs = lagOf(copy);
  const lag = lagMs === undefined || !copy.isAlive ? '' : `, lag ${roughTime(lagMs)}`;
  return `${copy.name} ${copyState(copy)}${lag}`;
}

/** @param receipts those of the key's shard, newest first */
export function reasonsWhy(
  { owner }: KeyLocation,
  { evicted, expired, uptimeSeconds }: Losses,
  receipts: readonly ReceiptView[],
): string[] {
  const since = `on ${owner?.name ?? 'its primary'} in the last ${roughTime(uptimeSeconds * 1000)}`;
  return reasonsFor({ evicted, expired, since }, lossOfShard(receipts, when));
}
