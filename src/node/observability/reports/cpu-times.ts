/**
 * Attributes the process's CPU time to tenants about every second: by their measured execution time
 * if there is any, otherwise by operation count. Idle CPU usage is charged to no tenant.
 */
import type { ProcessFacts } from '../../process-facts.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';

const EVERY_US = 1_000_000;
/** The weight of each idle second in the moving average of idle CPU usage. */
const IDLE_WEIGHT = 0.2;

interface Seen {
  readonly operations: number;
  readonly busyUs: number;
}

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
  tick(nowUs: number): void {
    const elapsedUs = nowUs - this.#tickedAtUs;
    if (elapsedUs < EVERY_US) return;
    this.#tickedAtUs = nowUs;
    const { userCpuUs, systemCpuUs } = this.#facts();
    const usedUs = userCpuUs + systemCpuUs;
    const tookUs = usedUs - (this.#usedUs ?? usedUs);
    this.#usedUs = usedUs;
    const changes = Array.from(this.#active, (tenant) => ({ tenant, ...this.#changesOf(tenant) }));
    const operations = changes.reduce((sum, one) => sum + one.operations, 0);
    const busyUs = changes.reduce((sum, one) => sum + one.busyUs, 0);
    if (operations === 0) {
      const perSecond = (tookUs * 1e6) / elapsedUs;
      if (Number.isFinite(perSecond)) {
        this.#idleUsPerSecond += (perSecond - this.#idleUsPerSecond) * IDLE_WEIGHT;
      }
      return;
    }
    const idleUs = Number.isFinite(elapsedUs) ? (this.#idleUsPerSecond * elapsedUs) / 1e6 : 0;
    const sharedUs = Math.max(0, tookUs - idleUs);
    for (const one of changes) {
      const part = busyUs > 0 ? one.busyUs / busyUs : one.operations / operations;
      one.tenant.cpuUs += sharedUs * part;
    }
  }

  #changesOf(tenant: TenantState): Seen {
    const operations = tenant.operations + tenant.carried;
    const { busyUs } = tenant;
    const before = this.#seen.get(tenant) ?? { operations: 0, busyUs: 0 };
    this.#seen.set(tenant, { operations, busyUs });
    return { operations: operations - before.operations, busyUs: busyUs - before.busyUs };
  }
}
