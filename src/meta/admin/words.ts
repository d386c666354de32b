/**
 * What is said of sizes, times, nodes, copies and moves wherever a person reads it: in a terminal
 * and in the console's page. It loads nothing.
 */
import type { AdviceView } from './curve-operations.ts';
import type { CopyView, MoveView, NodeView, TenantUsageView } from './views.ts';

/** About as much, in the largest unit that leaves a number of 1 or more. */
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

/**
 * Time that requests take: with two digits where it is short, since most take less than a millisecond.
 */
export function roughLatency(durationUs: number): string {
  const ms = durationUs / 1000;
  return ms < 10 ? `${ms.toFixed(ms < 1 ? 2 : 1)}ms` : roughTime(ms);
}

export function stateOf(node: NodeView): string {
  const { state, isAlive, isDraining, memoryBytes, heardAgoMs, hasNoLease } = node;
  if (!isAlive || state === 'down') return isDraining ? 'down, draining' : 'down';
  if (heardAgoMs === null) return 'unknown';
  if (hasNoLease === true) return 'no lease';
  // A proxy has no place for shards.
  return memoryBytes === 0 ? 'proxy' : state;
}

const SENT: Readonly<Record<string, string>> = {
  map: 'the shard map',
  tenants: 'the tenants',
  config: 'the config',
};

/** What a node refuses; undefined where it takes all that it is sent. */
export function refusalOf({ name, version, refused = [] }: NodeView): string | undefined {
  if (refused.length === 0) return undefined;
  const what = refused.map((topic) => SENT[topic] ?? topic).join(' and ');
  return `${name} rejects ${what}: its release ${version} does not fully support it`;
}

/** A replica that lacks nothing hears so a few times a second: what is less is no lag. */
const UNHEARD_MS = 250;

/** How far a copy is behind. What a primary reports is how far its slowest replica is. */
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

/** Who leaves the shard by a move, or has led it until then. */
export function giverOf({
  fromName,
  oldPrimaryName,
}: Pick<MoveView, 'fromName' | 'oldPrimaryName'>) {
  return fromName ?? oldPrimaryName ?? undefined;
}

export function adviceInWords({ tenant, kind, bytes, policy, points }: AdviceView): string {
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

/** Such as `12 by max-qps, 3 by max-connections`. */
export function refusalsByQuota(refused: NonNullable<TenantUsageView['refused']>): string {
  const byQuota = [
    [refused.operations, 'max-qps'],
    [refused.bandwidth, 'max-bandwidth'],
    [refused.connections, 'max-connections'],
  ] as const;
  const parts = byQuota.flatMap(([count, quota]) => (count > 0 ? [`${count} by ${quota}`] : []));
  return parts.join(', ');
}
