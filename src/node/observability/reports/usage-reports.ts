/**
 * The tenant usage in heartbeats: active tenants, plus a rotating subset of idle ones that hold
 * data or connections, so that a new leader soon knows all of them. The cost does not grow with the
 * number of tenants.
 */
import {
  FEATURE_VERSION,
  hasFeature,
  IDLE_TENANTS_REPORTED,
  type QuotaShare,
  type TenantUsage,
} from '../../../model/index.ts';
import type { Domain } from '../../../engine/index.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';
import type { Tenants } from '../../tenants/tenants.ts';
import type { CpuTimes } from './cpu-times.ts';

/** Active tenants per heartbeat. Those left out come first in the next. */
const ACTIVE_MAX = 1000;

export interface UsageReport {
  readonly tenants: TenantUsage[];
  /** Their quota shares in force, from which a new leader starts. */
  readonly quotaShares: QuotaShare[];
}

export class UsageReports {
  readonly #tenants: Tenants;
  readonly #keysOf: (domain: Domain) => number;
  readonly #cpu: Pick<CpuTimes, 'isPending'>;
  #turn: Iterator<TenantState> | undefined;

  /** @param keysOf how many keys of a domain clients see here */
  constructor(
    tenants: Tenants,
    keysOf: (domain: Domain) => number,
    cpu: Pick<CpuTimes, 'isPending'>,
  ) {
    this.#cpu = cpu;
    this.#tenants = tenants;
    this.#keysOf = keysOf;
  }

  /** To be called about every quarter of a second. */
  next(nowUs: number, featureVersion = FEATURE_VERSION): UsageReport {
    const { active } = this.#tenants;
    const tenants: TenantUsage[] = [];
    const quotaShares: QuotaShare[] = [];
    const reported = new Set<TenantState>();
    const report = (tenant: TenantState): TenantUsage => {
      reported.add(tenant);
      const usage = tenant.usage(this.#keysOf);
      const { connectionsWanted, record } = tenant;
      const reportsWanted =
        record.maxConnections !== undefined && hasFeature(featureVersion, 'wantedConnections');
      const background = hasFeature(featureVersion, 'backgroundUse') && tenant.background.recent;
      tenants.push({
        ...usage,
        ...(reportsWanted && { connectionsWanted }),
        ...(background && { background }),
      });
      if (tenant.share !== undefined) quotaShares.push(tenant.share);
      return usage;
    };
    for (const tenant of [...active].slice(0, ACTIVE_MAX)) {
      tenant.sample(nowUs);
      const usage = report(tenant);
      active.delete(tenant);
      // A tenant becomes inactive only after a report that shows it idle.
      const { demandPerSecond, bandwidthPerSecond, cpuDemandUs = 0 } = usage;
      const wanted = demandPerSecond + bandwidthPerSecond + cpuDemandUs + tenant.connectionsWanted;
      tenant.isActive =
        wanted + usage.opsPerSecond > 0 ||
        tenant.background.recent !== undefined ||
        this.#cpu.isPending(tenant);
      if (tenant.isActive) active.add(tenant);
    }
    for (let scanned = 0; scanned < IDLE_TENANTS_REPORTED; scanned++) {
      const tenant = this.#nextInTurn();
      if (tenant === undefined) break;
      const holdsAny = tenant.account.bytes > 0 || tenant.connections > 0;
      if (holdsAny && !tenant.isActive && !reported.has(tenant)) report(tenant);
    }
    return { tenants, quotaShares };
  }

  /** Undefined after the last. */
  #nextInTurn(): TenantState | undefined {
    this.#turn ??= this.#tenants.all();
    const next = this.#turn.next();
    if (next.done !== true) return next.value;
    this.#turn = undefined;
    return undefined;
  }
}
