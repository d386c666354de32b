/** Reports which tenants were refused by a quota within the last minute. Pure. */
import { REFUSALS_REPORTED_MAX, type RefusalsCall } from '../../../model/index.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';

const PERIOD_US = 1_000_000;

export class Refusals {
  readonly #tenants: () => Iterable<TenantState>;
  #dueAtUs = 0;

  constructor(tenants: () => Iterable<TenantState>) {
    this.#tenants = tenants;
  }

  /** The report that is due now, if any. The leader forgets one that is not repeated. */
  due(nowUs: number): RefusalsCall['tenants'] | undefined {
    if (nowUs < this.#dueAtUs) return undefined;
    this.#dueAtUs = nowUs + PERIOD_US;
    const tenants: RefusalsCall['tenants'] = [];
    for (const tenant of this.#tenants()) {
      const refused = tenant.quotaRefusals?.recent(nowUs);
      if (refused !== undefined) tenants.push({ tenant: tenant.record.name, refused });
      if (tenants.length === REFUSALS_REPORTED_MAX) break;
    }
    return tenants.length === 0 ? undefined : tenants;
  }
}
