/**
 * Attributes the process's CPU time to tenants about every second: by their measured execution time
 * if they have competed for the node. Otherwise slow commands are charged to their tenants, and the
 * rest by operation count. Idle CPU usage is charged to no tenant.
 */
import type { ProcessFacts } from '../../process-facts.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';
import type { SlowLog } from '../slow-log.ts';

const EVERY_US = 1_000_000;
/** The weight of each idle second in the moving average of idle CPU usage. */
const IDLE_WEIGHT = 0.2;

interface Seen {
  readonly operations: number;
  readonly busyUs: number;
}

const NOTHING_SEEN: Seen = { operations: 0, busyUs: 0 };

export class CpuTimes {
  readonly #active: ReadonlySet<TenantState>;
  readonly #facts: () => Pick<ProcessFacts, 'userCpuUs' | 'systemCpuUs'>;
  readonly #seen = new WeakMap<TenantState, Seen>();
  #tickedAtUs = -Infinity;
  #usedUs: number | undefined;
  #idleUsPerSecond = 0;

  /** @param active the recently active tenants */
  constructor(
    active: ReadonlySet<TenantState>,
    facts: () => Pick<ProcessFacts, 'userCpuUs' | 'systemCpuUs'>,
  ) {
    this.#active = active;
    this.#facts = facts;
  }

  /** To be called several times a second. */
  tick(nowUs: number, slowLog: Pick<SlowLog, 'takeDurations'>): void {
    const elapsedUs = nowUs - this.#tickedAtUs;
    if (elapsedUs < EVERY_US) return;
    this.#tickedAtUs = nowUs;
    const { userCpuUs, systemCpuUs } = this.#facts();
    const usedUs = userCpuUs + systemCpuUs;
    const tookUs = usedUs - (this.#usedUs ?? usedUs);
    this.#usedUs = usedUs;
    const changes = Array.from(this.#active, (tenant) => ({ tenant, ...this.#changesOf(tenant) }));
    const operations = changes.reduce((sum, one) => sum + one.operations, 0);
    const slowUs = slowLog.takeDurations();
    const measuredOf = ({ tenant, busyUs }: (typeof changes)[number]): number =>
      Math.max(busyUs, slowUs.get(tenant.record.name) ?? 0);
    const measuredUs = changes.reduce((sum, one) => sum + measuredOf(one), 0);
    for (const { tenant } of changes) tenant.cpuUsPerSecond = 0;
    if (operations === 0 && measuredUs === 0) {
      const perSecond = (tookUs * 1e6) / elapsedUs;
      if (Number.isFinite(perSecond)) {
        this.#idleUsPerSecond += (perSecond - this.#idleUsPerSecond) * IDLE_WEIGHT;
      }
      return;
    }
    const idleUs = Number.isFinite(elapsedUs) ? (this.#idleUsPerSecond * elapsedUs) / 1e6 : 0;
    const sharedUs = Math.max(0, tookUs - idleUs);
    const isAllMeasured = operations === 0 || changes.some(({ busyUs }) => busyUs > 0);
    const byTimeUs = isAllMeasured ? sharedUs : Math.min(sharedUs, measuredUs);
    for (const one of changes) {
      const partUs =
        (byTimeUs * measuredOf(one)) / (measuredUs || 1) +
        ((sharedUs - byTimeUs) * one.operations) / (operations || 1);
      one.tenant.cpuUs += partUs;
      one.tenant.cpuUsPerSecond = Math.round((partUs * 1e6) / elapsedUs);
    }
  }

  /** Whether the tenant must stay active: it has work that is not attributed yet, or a rate that will fall. */
  isPending(tenant: TenantState): boolean {
    const { operations, busyUs } = this.#seen.get(tenant) ?? NOTHING_SEEN;
    const hasWorked = tenant.operations + tenant.carried > operations || tenant.busyUs > busyUs;
    return hasWorked || tenant.cpuUsPerSecond > 0;
  }

  #changesOf(tenant: TenantState): Seen {
    const operations = tenant.operations + tenant.carried;
    const { busyUs } = tenant;
    const before = this.#seen.get(tenant) ?? NOTHING_SEEN;
    this.#seen.set(tenant, { operations, busyUs });
    return { operations: operations - before.operations, busyUs: busyUs - before.busyUs };
  }
}
