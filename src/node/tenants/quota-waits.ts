/**
 * Clients of a tenant that is over its quota: whoever is refused is not read for a while.
 *
 * A refusal is cheap, but a client that asks again at once would have the node do nothing else, and
 * its neighbours wait. So refusals are paid for at the pace of the quota, and what else such a
 * client has sent stays in its connection until then.
 */
import type { Call } from '../command/call.ts';
import type { TenantState } from './tenant-state.ts';

/** What stands around the arguments of a request that has fewer than ten, and a short name. */
const FRAME_BYTES = 10;
/** A client that keeps to `retry-after-ms` should not find its next request waiting for long. */
const WAIT_MS_MAX = 1000;

/** Refuses the call if its tenant is over a quota. */
export function refusesForQuota(call: Call, tenant: TenantState, nowUs: number): boolean {
  const { session, out } = call;
  const { transaction } = session;
  const refusal = transaction?.quotaRefusal ?? tenant.refusal(nowUs);
  if (refusal === undefined) return false;
  if (transaction?.quotaRefusal !== undefined) {
    tenant.refused++;
  } else if (transaction !== undefined) {
    transaction.quotaRefusal = refusal;
    tenant.discarded(transaction.operations, nowUs);
  }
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

/** How many bytes its request took, near enough. */
function bytesOf({ starts, ends, count }: Call): number {
  return ends[count - 1] - starts[0] + FRAME_BYTES;
}
