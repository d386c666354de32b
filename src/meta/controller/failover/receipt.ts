/**
 * The receipt of a failover, from the last reports of the old and the new primary. Pure.
 *
 * `msAtRisk` is a bound. The counts are only estimates, because the old primary can have
 * acknowledged any number of writes after its last heartbeat. `receipt-bounds.ts` adds their bound
 * if it returns.
 */
import {
  asEpoch,
  grantedMs,
  hasFeature,
  heldMs,
  LAG_UNKNOWN_MS,
  type DeposedReport,
  type Epoch,
  type LeaseTimes,
  type NodeId,
  type Receipt,
  type Shard,
  type ShardReport,
} from '../../../model/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import type { ControllerRules } from '../../rules.ts';

/** A node that becomes the primary of a shard. */
export interface Promotion {
  readonly shard: Shard;
  readonly to: NodeId;
  /** The replication position of its copy. */
  readonly epoch: Epoch;
  readonly offset: number;
  /** Time since it was last in sync with the old primary. */
  readonly lagMs: number;
  /** No copy is left, so the shard restarts empty. */
  readonly isEmpty: boolean;
  /** It provably has every write that the tenants' ack modes required replicas to have. */
  readonly isProven: boolean;
}

export interface ReceiptContext {
  readonly fleet: Fleet;
  readonly rules: ControllerRules;
  readonly times: LeaseTimes;
  readonly wallMs: number;
}

/** Receipts per commit. With its shard record, each takes about 1 KB of the megabytes allowed. */
export const RECEIPTS_PER_COMMIT = 2000;

/** The promotion that restarts a shard empty, because no copy is left. */
export function emptyStart(shard: Shard, to: NodeId): Promotion {
  return {
    shard,
    to,
    epoch: asEpoch(0),
    offset: 0,
    lagMs: LAG_UNKNOWN_MS,
    isEmpty: true,
    isProven: false,
  };
}

/** @param epoch the map epoch that the promotion starts */
export function receiptOf(
  { fleet, rules, times, wallMs: atMs }: ReceiptContext,
  promotion: Promotion,
  epoch: Epoch,
): Receipt {
  const { shard, to, offset, isEmpty, isProven } = promotion;
  const { primary } = shard;
  const report = primary === null ? undefined : lastWordsOf(fleet, primary, shard);
  const heardAgoMs = primary === null ? 0 : fleet.heardAgoMs(primary);
  // Witness promises may have let the old primary serve after the leader's lease expired.
  const endedAgoMs = Math.min(
    Math.max(0, (heardAgoMs ?? 0) - times.leaseMs),
    primary === null ? 0 : fleet.fences.promisedAgoMs(primary),
  );
  const unseenMs = heardAgoMs === undefined ? times.leaseMs : heardAgoMs - endedAgoMs;
  const msAtRisk = msAtRiskOf(
    promotion,
    report,
    { heardAgoMs: heardAgoMs ?? 0, endedAgoMs },
    times,
  );
  const receipt: Receipt = {
    epoch,
    shard: shard.id,
    kind: 'failover',
    oldPrimary: primary,
    newPrimary: to,
    atMs,
    offsetOld: Math.max(report?.offset ?? offset, offset),
    offsetNew: offset,
    ...lossOf(promotion, report, unseenMs, msAtRisk),
    msAtRisk,
    ...(isEmpty ? { isEmpty } : {}),
  };
  if (isEmpty || !hasFeature(fleet.state.featureVersion, 'countedReceipts')) return receipt;
  const completed = {
    ...receipt,
    ...(isProven ? {} : { isUnproven: true as const }),
    ...(promotion.epoch === shard.epoch ? { oldEpoch: shard.epoch } : {}),
  };
  return withBound(completed, rules, undefined) ?? completed;
}

/** The receipt with an upper bound on its loss. Undefined if no bound can be derived. */
export function withBound(
  receipt: Receipt,
  rules: ControllerRules,
  report: DeposedReport | undefined,
): Receipt | undefined {
  const bound = rules.lossBound(receipt, report);
  return bound && { ...receipt, offsetOld: receipt.offsetNew + bound.bytes, bound };
}

/** The old primary's last report on the shard, if it is from the shard's current epoch. */
function lastWordsOf(fleet: Fleet, primary: NodeId, { id, epoch }: Shard): ShardReport | undefined {
  const report = fleet.copyOf(primary, id);
  return report?.epoch === epoch ? report : undefined;
}

/**
 * The window of possibly lost writes: from the oldest write that the new primary may lack until the
 * old primary stopped, which was at the latest when its last lease expired.
 *
 * Both nodes report a lag by their own clocks, and a clock that was paused underestimates it, so
 * the larger value is used. The time since the old primary stopped is subtracted conservatively,
 * assuming that the leader's clock is the fastest allowed and the replica's the slowest.
 */
function msAtRiskOf(
  promotion: Promotion,
  report: ShardReport | undefined,
  { heardAgoMs, endedAgoMs }: { readonly heardAgoMs: number; readonly endedAgoMs: number },
  times: LeaseTimes,
): number | null {
  const { lagMs } = promotion;
  if (lagMs >= LAG_UNKNOWN_MS) return null;
  const waitedMs = bytesUnheard(promotion, report) > 0 ? heardAgoMs + (report?.lagMs ?? 0) : 0;
  const surelyMs = Math.floor((endedAgoMs * grantedMs(times)) / heldMs(times));
  return Math.max(0, lagMs - surelyMs, waitedMs - endedAgoMs);
}

/** Bytes that the old primary had at its last report and that the new primary lacks. */
function bytesUnheard(
  { shard, epoch, offset }: Promotion,
  report: ShardReport | undefined,
): number {
  if (report === undefined) return 0;
  // Offsets from different epochs are not comparable.
  return epoch === shard.epoch ? Math.max(0, report.offset - offset) : report.lagBytes;
}

/** Estimates the acknowledged writes that the new primary lacks. */
function lossOf(
  promotion: Promotion,
  report: ShardReport | undefined,
  unseenMs: number,
  msAtRisk: number | null,
): Pick<Receipt, 'bytesAtRisk' | 'writesAtRisk'> {
  if (report === undefined) return { bytesAtRisk: 0, writesAtRisk: 0 };
  const { shard, epoch, offset, isEmpty } = promotion;
  const { bytes, items, writesPerSecond } = report;
  const bytesEach = bytesAWriteOf(report);
  const writtenIn = (ms: number): number => Math.ceil((writesPerSecond * ms) / 1000);
  const least = writesPerSecond > 0 ? 1 : 0;
  // Offsets would overcount here: the stream may have written each record many times.
  if (isEmpty || msAtRisk === null) {
    const unseen = Math.max(least, writtenIn(unseenMs));
    return { bytesAtRisk: bytes + Math.ceil(unseen * bytesEach), writesAtRisk: items + unseen };
  }
  const unheard = bytesUnheard(promotion, report);
  const unheardWrites = bytesEach === 0 ? 0 : Math.ceil(unheard / bytesEach);
  if (epoch !== shard.epoch) {
    const writes = Math.max(least, writtenIn(msAtRisk), unheardWrites);
    return { bytesAtRisk: Math.max(unheard, Math.ceil(writes * bytesEach)), writesAtRisk: writes };
  }
  const received =
    bytesEach === 0 ? 0 : Math.floor(Math.max(0, offset - report.offset) / bytesEach);
  const unseen = Math.max(least, writtenIn(unseenMs) - received);
  return {
    bytesAtRisk: unheard + Math.ceil(unseen * bytesEach),
    writesAtRisk: unheardWrites + unseen,
  };
}

/** Average size of a write, or of a record if the primary has not written yet. */
function bytesAWriteOf({ bytesAWrite, bytes, items }: ShardReport): number {
  return bytesAWrite === 0 && items > 0 ? bytes / items : bytesAWrite;
}
