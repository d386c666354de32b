/**
 * Load shedding: refuses a tenant's requests while a tenant of higher priority waits for the CPU.
 * Only tenants that are waiting too, and so exceed their share, are shed. Light users are always
 * served. Operators' commands are not tenant operations, and are never refused.
 */
import { isBelow, type Priority } from '../../model/index.ts';

/** How long a tenant's clients must have been waiting continuously. */
const WAITED_US = 100_000;
/** A shed tenant is readmitted after this, and evaluated again. */
const SHED_US = 1_000_000;

interface Tenant {
  readonly priority: Priority;
  isShed: boolean;
}

export interface WaitingTenant {
  readonly owner: Tenant;
  /** Since when it has had clients waiting. */
  readonly sinceUs: number;
}

export class Shedding {
  /** The tenants that are shed, and until when. */
  readonly #shed = new Map<Tenant, number>();

  /** To be called about ten times a second. */
  tick(waiting: Iterable<WaitingTenant>, nowUs: number): void {
    for (const [tenant, untilUs] of this.#shed) {
      if (nowUs < untilUs) continue;
      tenant.isShed = false;
      this.#shed.delete(tenant);
    }
    const overloaded: Tenant[] = [];
    for (const { owner, sinceUs } of waiting)
      if (nowUs - sinceUs >= WAITED_US) overloaded.push(owner);
    for (const tenant of overloaded) {
      if (!overloaded.some((other) => isBelow(tenant.priority, other.priority))) continue;
      tenant.isShed = true;
      this.#shed.set(tenant, nowUs + SHED_US);
    }
  }
}
