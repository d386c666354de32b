/**
 * Formats sizes, times, nodes, copies and moves, for the CLI and the console. It has no runtime
 * imports.
 */
import type { AdviceView } from './curve-operations.ts';
import type { CopyView, MoveView, NodeView, TenantUsageView } from './views.ts';

/** Rounds to the largest unit that gives a value of at least 1. */
export function roughSize(bytes: number): string {
  const units = ['b', 'kb', 'mb', 'gb', 'tb'];
  let amount = bytes;
  let unit = 0;
  while (amount >= 1024 && unit < units.length - 1) {
    amount /= 1024;
    unit++;
  }
  const text = amount < 10 && unit > 0 ? amount.toFixed(1) : String(Math.round(amount));
  return `${text.replace(/\.0$/, '')}${units[unit]}`;
}

export function roughTime(durationMs: number): string {
  if (durationMs < 1000) return `${Math.round(durationMs)}ms`;
  const units = [
    ['d', 86_400_000],
    ['h', 3_600_000],
    ['min', 60_000],
    ['s', 1000],
  ] as const;
  const [unit, unitMs] = units.find(([, ms]) => durationMs >= ms) ?? units[3];
  return `${Math.round(durationMs / unitMs)}${unit}`;
}

/** Formats a latency, with decimals for short ones, since most are below a millisecond. */
export function roughLatency(durationUs: number): string {
  const ms = durationUs / 1000;
  return ms < 10 ? `${ms.toFixed(ms < 1 ? 2 : 1)}ms` : roughTime(ms);
}

export function stateOf(node: NodeView): string {
  const { state, isAlive, isDraining, memoryBytes, heardAgoMs, hasNoLease } = node;
  if (!isAlive || state === 'down') return isDraining ? 'down, draining' : 'down';
  if (heardAgoMs === null) return 'unknown';
  if (hasNoLease === true) return 'no lease';
  // A proxy has no memory for shards.
  return memoryBytes === 0 ? 'proxy' : state;
}

const SENT: Readonly<Record<string, string>> = {
  map: 'the shard map',
  tenants: 'the tenants',
  config: 'the config',
};

/** Describes the pushes that a node rejects; undefined if there are none. */
export function refusalOf({ name, version, refused = [] }: NodeView): string | undefined {
  if (refused.length === 0) return undefined;
  const what = refused.map((topic) => SENT[topic] ?? topic).join(' and ');
  return `${name} rejects ${what}: its release ${version} does not fully support it`;
}

/**
 * An in-sync replica hears from its primary a few times per second, so less than this is no lag.
 */
const UNHEARD_MS = 250;

/** A copy's lag. Undefined for a primary, whose report is about its slowest replica. */
export function lagOf({
  role,
  lagMs,
  lagBytes,
}: Pick<CopyView, 'role' | 'lagMs' | 'lagBytes'>): number | undefined {
  if (role === 'primary' || lagMs === null) return undefined;
  return lagBytes === 0 && lagMs < UNHEARD_MS ? 0 : lagMs;
}

export function copyState({ isAlive, isCaughtUp, isLacking, isStale, offset }: CopyView): string {
  if (!isAlive) return 'down';
  if (offset === null) return 'unknown';
  if (isStale === true) return 'stale';
  if (isLacking) return 'no room';
  return isCaughtUp ? 'caught up' : 'copying';
}

/** The node that a move removes from the shard, or else the primary that it demotes. */
export function moveSourceOf({
  fromName,
  oldPrimaryName,
}: Pick<MoveView, 'fromName' | 'oldPrimaryName'>) {
  return fromName ?? oldPrimaryName ?? undefined;
}

export function describeAdvice({ tenant, kind, bytes, policy, points }: AdviceView): string {
  const change = `${Math.abs(points).toFixed(1)} points`;
  switch (kind) {
    case 'give-back':
      return Math.abs(points) < 0.05
        ? `${tenant} could release ${roughSize(bytes)} at the same hit rate.`
        : `${tenant} could release ${roughSize(bytes)} at a cost of ${change} in hit rate.`;
    case 'grow':
      return `${tenant} would gain ${change} in hit rate with ${roughSize(bytes)} more memory.`;
    case 'policy':
      return `${tenant} would gain ${change} in hit rate with the policy ${policy ?? ''}.`;
  }
}

export const NO_ESTIMATE = 'there are too few samples, or the data are still growing';

/** Such as `12 by max-qps, 3 by max-connections`. */
export function refusalsByQuota(refused: NonNullable<TenantUsageView['refused']>): string {
  const byQuota = [
    [refused.operations, 'max-qps'],
    [refused.bandwidth, 'max-bandwidth'],
    [refused.cpu ?? 0, 'max-cpu'],
    [refused.connections, 'max-connections'],
  ] as const;
  const parts = byQuota.flatMap(([count, quota]) => (count > 0 ? [`${count} by ${quota}`] : []));
  return parts.join(', ');
}
