/**
 * Reports the counts of tenants with objectives, about every second. Pure.
 *
 * The leader names those tenants. If there are none, nothing is counted or sent.
 */
import type { Push, ServiceLevelsCall } from '../../model/index.ts';
import { ServiceCounter } from './service-counter.ts';
import type { Tenants } from './tenants.ts';

const EVERY_US = 1_000_000;

export class ServiceLevels {
  readonly #tenants: Tenants;
  #asked: Push<'objectives'>['tenants'] = [];
  #dueAtUs = -Infinity;

  constructor(tenants: Tenants) {
    this.#tenants = tenants;
  }

  ask({ tenants }: Push<'objectives'>): void {
    const asked = new Set(tenants.map(({ tenant }) => tenant));
    for (const { tenant } of this.#asked) {
      const state = this.#tenants.named(tenant);
      if (state !== undefined && !asked.has(tenant)) state.service = undefined;
    }
    this.#asked = tenants;
    for (const { tenant, since } of tenants) {
      const state = this.#tenants.named(tenant);
      if (state === undefined || state.service?.since === since) continue;
      state.service = new ServiceCounter(state, since);
    }
  }

  get dueAtUs(): number {
    return this.#asked.length === 0 ? Infinity : this.#dueAtUs;
  }

  /** What is to be sent now, if anything. */
  due(nowUs: number): ServiceLevelsCall['levels'] | undefined {
    if (this.#asked.length === 0 || nowUs < this.#dueAtUs) return undefined;
    this.#dueAtUs = nowUs + EVERY_US;
    return this.#asked.flatMap(({ tenant, since }) => {
      const service = this.#tenants.named(tenant)?.service;
      return service?.since === since ? [{ tenant, since, counts: service.read() }] : [];
    });
  }
}
