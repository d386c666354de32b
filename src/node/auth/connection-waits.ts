/**
 * Queues logins that find this node's share of a connection quota used up. Other nodes may have
 * unused shares, so they wait while the leader redivides the quota. If that does not help, the
 * tenant is at its quota, and further logins are refused immediately.
 */
import type { Runtime } from '../../base/runtime/index.ts';
import type { TenantState } from '../tenants/tenant-state.ts';

const POLL_MS = 50;
/** A heartbeat, the handover of shares from other nodes, and a margin. */
const WAIT_MS = 2500;
/**
 * A tenant counts as being at its quota for this long after a refusal, unless it has fewer
 * connections here.
 */
const AT_QUOTA_US = 5_000_000;

export class ConnectionWaits {
  readonly #timers: Runtime['timers'];
  readonly #nowUs: () => number;
  readonly #refusals = new WeakMap<TenantState, { atUs: number; connections: number }>();

  constructor(timers: Runtime['timers'], nowUs: () => number) {
    this.#timers = timers;
    this.#nowUs = nowUs;
  }

  /**
   * Calls `retry` once this node's share allows another connection, or else `refuse`.
   *
   * @param waitedMs how long this login has waited so far; `retry` gets the new total
   */
  wait(
    tenant: TenantState,
    waitedMs: number,
    { retry, refuse }: { retry(waitedMs: number): void; refuse(): void },
  ): void {
    if (waitedMs >= WAIT_MS || this.#isAtQuota(tenant)) {
      this.#refusals.set(tenant, { atUs: this.#nowUs(), connections: tenant.connections });
      tenant.countRefusal('connections', this.#nowUs());
      refuse();
      return;
    }
    tenant.loginsWaiting++;
    this.#timers.after(POLL_MS, () => {
      tenant.loginsWaiting--;
      if (tenant.connections < tenant.connectionsMax) retry(waitedMs + POLL_MS);
      else this.wait(tenant, waitedMs + POLL_MS, { retry, refuse });
    });
  }

  #isAtQuota(tenant: TenantState): boolean {
    const { connections, record } = tenant;
    if (connections >= (record.maxConnections ?? Infinity)) return true;
    const last = this.#refusals.get(tenant);
    if (last === undefined || connections < last.connections) return false;
    return this.#nowUs() < last.atUs + AT_QUOTA_US;
  }
}
