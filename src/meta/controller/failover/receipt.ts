/**
 * The receipt of a failover, from the last reports of the old and the new primary. Pure.
 *
 * `msAtRisk` is a bound. The counts are only estimates, because the old primary can have acknowledged any
 * number of writes after its last heartbeat. `receipt-bounds.ts` adds their bound if it returns.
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
} from '../../../cluster/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import type { ControllerRules } from '../../rules.ts';

/** A node that becomes the primary of a shard. */
export interface Promotion {
  readonly shard: Shard;
  readonly to: NodeId;
  /** Up to where it has all. */
  readonly epoch: Epoch;
  readonly offset: number;
  /** How long ago it last had all that the old primary had. */
  readonly lagMs: number;
  /** It has nothing, and no other has more. */
  readonly isEmpty: boolean;
  /** It has every write that replicas have acknowledged. */
  readonly isProven: boolean;
}

export interface ReceiptContext {
  readonly fleet: Fleet;
  readonly rules: ControllerRules;
  readonly times: LeaseTimes;
  readonly wallMs: number;
}

/** Receipts in one commit: with its shard, each takes about a kilobyte of the megabytes allowed. */
export const RECEIPTS_PER_COMMIT = 2000;

/** A node takes a shard of which no copy is left. */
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
  // It may have served on the promises of witnesses after the leader's lease.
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

/** The receipt with the bound of its loss. Undefined: the report, if there is one, gives none. */
export function withBound(
  receipt: Receipt,
  rules: ControllerRules,
  report: DeposedReport | undefined,
): Receipt | undefined {
  const bound = rules.lossBound(receipt, report);
  return bound && { ...receipt, offsetOld: receipt.offsetNew + bound.bytes, bound };
}

/** The old primary's last word on the shard, of its present epoch. */
function lastWordsOf(fleet: Fleet, primary: NodeId, { id, epoch }: Shard): ShardReport | undefined {
  const report = fleet.copyOf(primary, id);
  return report?.epoch === epoch ? report : undefined;
}

/**
 * How long before the old primary's end the oldest write was that the new one may not have. That end
 * was when its last lease ran out, at the latest.
 *
 * Both have said when that was, each by its own clock, and one that has stood still says too little:
 * so the larger word counts. What has passed since that end is taken off, as the slowest clock would have
 * counted it if the leader's is the fastest.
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

/** Bytes that the old primary had by its last word, and the new one has not. */
function bytesUnheard(
  { shard, epoch, offset }: Promotion,
  report: ShardReport | undefined,
): number {
  if (report === undefined) return 0;
  // Offsets of streams that have parted say nothing about each other.
  return epoch === shard.epoch ? Math.max(0, report.offset - offset) : report.lagBytes;
}

/** What the old primary may have acknowledged beyond what the new one has. */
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
  // The stream may have written each record many times.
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

/** Bytes of a write. Where the primary has written nothing yet, those of a record. */
function bytesAWriteOf({ bytesAWrite, bytes, items }: ShardReport): number {
  return bytesAWrite === 0 && items > 0 ? bytes / items : bytesAWrite;
}
