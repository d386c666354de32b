/**
 * Backpressure for a tenant that is over its quota: reading from a refused client is paused.
 *
 * A refusal is cheap, but a client that retries immediately could keep the node busy and delay
 * other tenants. So refusals are rate-limited too, and the client's further requests stay in its
 * socket meanwhile.
 *
 * A transaction can be refused only at its first operation, and is then throttled to the quota.
 * Otherwise one larger than a burst would never complete, and the failed ones would use up the
 * quota.
 */
import type { Call } from '../exec/call.ts';
import type { Session } from '../connection/session.ts';
import type { TenantState } from './tenant-state.ts';

/** The RESP framing around a request with a short name and fewer than ten arguments. */
const FRAME_BYTES = 10;
/** Limits the pause, so that a client that obeys `retry-after-ms` is not delayed for long. */
const WAIT_MS_MAX = 1000;
/** How often a blocked transaction rechecks its debt, since the share may have grown. */
const RECHECK_MS = 100;

interface BatchClock {
  /** The time of the latest batch. */
  readonly nowUs: number;
}

/** Refuses the call if its tenant is over a quota. */
export function refusesForQuota(call: Call, tenant: TenantState, clock: BatchClock): boolean {
  const { session, out } = call;
  const { transaction } = session;
  const { nowUs } = clock;
  if (transaction?.hasOperations === true && !tenant.isShed) {
    tenant.charge(nowUs);
    blocksForDebt(session, tenant, clock, nowUs);
    return false;
  }
  if (transaction?.quotaRefusal !== undefined) tenant.refused++;
  const refusal = transaction?.quotaRefusal ?? tenant.refusal(nowUs);
  if (refusal === undefined) return false;
  if (transaction !== undefined) transaction.quotaRefusal = refusal;
  const replyStart = out.length;
  call.fail(refusal);
  const requestBytes = bytesOf(call);
  session.refused(requestBytes + out.length - replyStart);
  const waitMs = tenant.waitAfterRefusalMs(requestBytes, nowUs);
  if (waitMs > 0) {
    session.block({ reason: 'quota', timeoutMs: Math.min(waitMs, WAIT_MS_MAX) });
    session.connection.pause();
  }
  return true;
}

/** Stops reading from a client until its tenant is out of debt; false if it has none. */
function blocksForDebt(
  session: Session,
  tenant: TenantState,
  clock: BatchClock,
  nowUs: number,
): boolean {
  const timeoutMs = Math.min(tenant.debtMs(nowUs), RECHECK_MS);
  if (timeoutMs === 0) return false;
  const onTimeout = (): void => {
    const laterUs = Math.max(clock.nowUs, nowUs + timeoutMs * 1000);
    if (!blocksForDebt(session, tenant, clock, laterUs)) session.resume('quota');
  };
  session.block({ reason: 'quota', timeoutMs, onTimeout });
  session.connection.pause();
  return true;
}

/** The approximate size of the request. */
function bytesOf({ starts, ends, count }: Call): number {
  return ends[count - 1] - starts[0] + FRAME_BYTES;
}
