/** A tenant's traffic as the groups of a scenario. */
import { formatDuration, formatSize } from '../../../model/index.ts';
import type { Raw } from '../scenario-source.ts';
import { CALL_WEIGHTS } from '../service/limits.ts';
import { unusedName } from './names.ts';
import { ASSUMED, type Profile } from './observation.ts';
import { rough, VALUE_BYTES_MAX, type Scale } from './scale.ts';

/** With fewer calls, an outage of a second can go unnoticed. */
const CALLS_PER_SECOND_MIN = 30;
const KEYS_MIN = 30;
/** A smaller part of a tenant's traffic gets no group of its own. */
const SHARE_MIN = 0.1;

/** The factor for one tenant: lower than the cluster's if too few of its calls would be left. */
export function callScaleOf({ callsPerSecond }: Profile, scale: Scale): number {
  return rough(Math.max(1, Math.min(scale.calls, callsPerSecond / CALLS_PER_SECOND_MIN)));
}

export const keysOf = ({ keys }: Profile, scale: Scale): number =>
  Math.max(Math.min(keys, KEYS_MIN), Math.round(keys / scale.keys));

interface Place {
  readonly scale: Scale;
  readonly hasProxies: boolean;
  readonly maxQps: number | undefined;
  /** The names of all tenants, and of the groups so far. */
  readonly taken: Set<string>;
  /** The fraction of the tenant's keys to simulate. */
  readonly fitting: number;
}

export function groupsOf(profile: Profile, place: Place): Array<[name: string, group: Raw]> {
  const { scale, taken, maxQps = Infinity } = place;
  const { tenant, proxyShare, skew, ttlMs } = profile;
  const rate =
    profile.measured === 'nothing'
      ? Math.min(CALLS_PER_SECOND_MIN, maxQps / 4)
      : profile.callsPerSecond / callScaleOf(profile, scale);
  const hasProxied = place.hasProxies && proxyShare >= SHARE_MIN;
  const proxied = hasProxied ? (proxyShare > 1 - SHARE_MIN ? 1 : proxyShare) : 0;
  const group = (part: number, client: Raw, ttl: number): Raw => ({
    tenant,
    ...client,
    processes: part === 1 ? 2 : 1,
    // Nodes count commands, and a session call is several.
    rate: `${rough((rate * part) / ('data' in client ? CALL_WEIGHTS.sessions : 1))}/s`,
    reads: `${readPercentOf(profile)}%`,
    keys: Math.max(1, Math.round(keysOf(profile, scale) * place.fitting * part)),
    ...(skew > 0 && { pick: 'zipf', skew }),
    size: sizesOf(profile),
    ttl: ttl === 0 ? 0 : formatDuration(roughMs(ttl)),
  });
  const plain =
    profile.collectionShare > 0.5
      ? { client: 'plain', data: 'sessions' }
      : { client: 'plain', loads: true };
  const groups: Array<[string, Raw]> = [];
  taken.delete(tenant);
  const name = unusedName(tenant, taken);
  taken.add(tenant);
  if (proxied < 1) {
    const usesLeases = profile.leaseShare > (1 - proxied) / 2;
    const direct = usesLeases
      ? group(1 - proxied, { client: 'sdk' }, ttlMs || ASSUMED.ttlMs)
      : group(1 - proxied, plain, ttlMs);
    groups.push([name, direct]);
  }
  if (proxied > 0) {
    const own = proxied === 1 ? name : unusedName(`${name.slice(0, 10)}-proxy`, taken);
    groups.push([own, group(proxied, { ...plain, via: 'proxies' }, ttlMs)]);
  }
  return groups;
}

/** Rare writes are not rounded away. */
const readPercentOf = ({ readShare }: Profile): number =>
  readShare > 0.99 ? Math.floor(readShare * 1000) / 10 : Math.round(readShare * 100);

/** A uniform range with the measured mean, and the measured deviation as far as that allows. */
function sizesOf({ valueBytes, valueBytesDeviation }: Profile): string {
  const mean = Math.max(1, Math.min(VALUE_BYTES_MAX, Math.round(valueBytes)));
  const half = Math.min(mean - 1, Math.round(Math.sqrt(3) * valueBytesDeviation));
  if (half < mean / 20) return formatSize(mean);
  return `${formatSize(mean - half)} to ${formatSize(mean + half)}`;
}

/** Rounds to the largest unit of which there are at least ten. */
function roughMs(ms: number): number {
  const unit = [3_600_000, 60_000, 1000].find((unitMs) => ms >= 10 * unitMs) ?? 100;
  return Math.max(1, Math.round(ms / unit)) * unit;
}
