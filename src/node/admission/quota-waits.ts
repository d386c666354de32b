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
 *
 * A background client is treated alike, but gets only the quota that the tenant's other clients leave.
 *
 * Some requests are answered although the bandwidth is used up: connection set-up, introspection,
 * and those that fail before the quota check. A connection that moves too many bytes in this way
 * is not read until the debt is repaid.
 */
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import type { Session } from '../connection/session.ts';
import type { TenantState } from '../tenants/tenant-state.ts';

/** The RESP framing around a request with a short name and fewer than ten arguments. */
const FRAME_BYTES = 10;
/** Limits the pause, so that a client that obeys `retry-after-ms` is not delayed for long. */
const WAIT_MS_MAX = 1000;
/**
 * A pipeline is paused after this many refusals, or at its end. Each pause costs a timer, a send and
 * a turn: as much as twenty refusals.
 */
const REFUSALS_A_PAUSE = 16;
/** A larger request is followed by a pause at once, so that the next one is not read. */
const UNPAUSED_BYTES_MAX = 4096;
/** How often a blocked transaction rechecks its debt, since the share may have grown. */
const RECHECK_MS = 100;

/** What one connection may move while its tenant is out of bandwidth: enough for a handshake. */
const OVERDRAFT_BYTES_MAX = 32 * 1024;

interface BatchClock {
  /** The time of the latest batch. */
  readonly nowUs: number;
}

/** Refuses the call if its tenant is over a quota. */
export function refusesForQuota(
  call: Call,
  { isOperation }: Command,
  tenant: TenantState,
  clock: BatchClock,
): boolean {
  const { session } = call;
  const { transaction } = session;
  const { nowUs } = clock;
  if (session.labels.isBackground && !tenant.isShed)
    return refusesBackground(call, isOperation, tenant, clock);
  if (transaction?.hasOperations === true && !tenant.isShed) {
    if (isOperation) tenant.charge(nowUs);
    blocksForDebt(session, tenant, clock, nowUs);
    return false;
  }
  if (transaction?.quotaRefusal !== undefined) tenant.refused++;
  const refusal = transaction?.quotaRefusal ?? tenant.refusal(nowUs, isOperation);
  if (refusal === undefined) return false;
  if (transaction !== undefined) transaction.quotaRefusal = refusal;
  refuseAndPause(call, refusal, tenant.waitAfterRefusalMs(bytesOf(call), nowUs));
  return true;
}

function refusesBackground(
  call: Call,
  isOperation: boolean,
  tenant: TenantState,
  clock: BatchClock,
): boolean {
  const { session } = call;
  const { transaction } = session;
  const { nowUs } = clock;
  const hasBegun = transaction?.hasOperations === true;
  const refusal = hasBegun
    ? undefined
    : (transaction?.quotaRefusal ?? tenant.backgroundRefusal(nowUs));
  if (refusal === undefined) {
    if (isOperation) tenant.chargeBackground(nowUs);
    if (hasBegun) blocksForDebt(session, tenant, clock, nowUs);
    return false;
  }
  if (transaction !== undefined) transaction.quotaRefusal = refusal;
  refuseAndPause(call, refusal, tenant.waitAfterRefusalMs(bytesOf(call), nowUs));
  return true;
}

/** Replies with a quota's error, whose bytes are not charged, and pauses the client. */
export function refuseAndPause(call: Call, refusal: string, waitMs: number): void {
  const { session, out } = call;
  const replyStart = out.length;
  call.fail(refusal);
  session.refused(bytesOf(call) + out.length - replyStart);
  session.quota.lastRefusedCommand = session.pipeline.commandCount;
  if (waitMs === 0) return;
  const isPipelined = session.reader.hasMore && bytesOf(call) <= UNPAUSED_BYTES_MAX;
  if (isPipelined && ++session.quota.refusalsUnpaused < REFUSALS_A_PAUSE) return;
  session.quota.refusalsUnpaused = 0;
  session.block({ reason: 'quota', timeoutMs: Math.min(waitMs, WAIT_MS_MAX) });
  session.connection.pause();
}

/** Call after a request was answered that the bandwidth quota could not refuse. */
export function throttle(
  call: Call,
  replyBytes: number,
  tenant: TenantState,
  clock: BatchClock,
): void {
  const { session } = call;
  const { nowUs } = clock;
  if (session.quota.lastRefusedCommand === session.pipeline.commandCount) return;
  if (tenant.bandwidthDebtMs(nowUs) === 0) {
    session.quota.overdraftBytes = 0;
    return;
  }
  const bytes = bytesOf(call) + replyBytes;
  tenant.overdraw(bytes, nowUs);
  session.quota.overdraftBytes += bytes;
  const mayWait = session.blocked === undefined && !session.isClosing;
  if (mayWait && session.quota.overdraftBytes > OVERDRAFT_BYTES_MAX)
    blocksForDebt(session, tenant, clock, nowUs);
}

/** Stops reading from a client until its tenant is out of debt; false if it has none. */
function blocksForDebt(
  session: Session,
  tenant: TenantState,
  clock: BatchClock,
  nowUs: number,
): boolean {
  const timeoutMs = Math.min(tenant.debtMs(nowUs, session.labels.isBackground), RECHECK_MS);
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
