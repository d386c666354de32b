/**
 * Clients of a tenant that is over its quota: whoever is refused is not read for a while.
 *
 * A refusal is cheap, but a client that asks again at once would have the node do nothing else, and
 * its neighbours wait. So refusals are paid for at the pace of the quota, and what else such a
 * client has sent stays in its connection until then.
 *
 * A transaction is refused only at its first operation, and then slowed down to the quota. If it could be
 * refused later, one larger than a burst would never complete, and those that fail would use up the quota.
 */
import type { Call } from '../command/call.ts';
import type { Session } from '../connection/session.ts';
import type { TenantState } from './tenant-state.ts';

/** What stands around the arguments of a request that has fewer than ten, and a short name. */
const FRAME_BYTES = 10;
/** A client that keeps to `retry-after-ms` should not find its next request waiting for long. */
const WAIT_MS_MAX = 1000;
/** A share may have been raised after this long. */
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

/** How many bytes its request took, near enough. */
function bytesOf({ starts, ends, count }: Call): number {
  return ends[count - 1] - starts[0] + FRAME_BYTES;
}
