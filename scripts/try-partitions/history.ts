/**
 * What clients and an operator saw during one episode. A write appends a unique value to a list, and a
 * read returns the list's length. Times are monotonic milliseconds of the trial's process.
 */
import { z } from 'zod';

export interface Write {
  readonly value: string;
  readonly startMs: number;
  readonly endMs: number;
  /** The server that was asked. */
  readonly host: string;
  /** The length of the list if the write was acknowledged; otherwise the error. */
  readonly outcome: number | string;
}

export interface Read {
  readonly startMs: number;
  readonly host: string;
  readonly length: number;
}

export interface KeyHistory {
  readonly key: string;
  readonly slot: number;
  /** Whether its tenant has `--ack replica` or `--ack quorum`. */
  readonly isDurable: boolean;
  /** In sequence. */
  readonly writes: Write[];
  readonly reads: Read[];
  /** The list after recovery. Undefined: it could not be read. */
  final?: readonly string[] | undefined;
}

export interface HealthSample {
  readonly startMs: number;
  readonly endMs: number;
  /** `unknown` if no meta leader answered. */
  readonly health: string;
  readonly problems: readonly string[];
}

export const receiptSchema = z.object({
  shard: z.int(),
  kind: z.enum(['failover', 'switch']),
  writesAtRisk: z.int().nullable(),
  msAtRisk: z.int().nullable(),
  isEmpty: z.boolean().optional(),
});

export type Receipt = z.infer<typeof receiptSchema>;

export interface SlotRange {
  readonly slotFirst: number;
  readonly slotLast: number;
}

export const isIn = ({ slotFirst, slotLast }: SlotRange, { slot }: KeyHistory): boolean =>
  slot >= slotFirst && slot <= slotLast;

export interface History {
  readonly keys: readonly KeyHistory[];
  readonly health: readonly HealthSample[];
  readonly shards: ReadonlyArray<SlotRange & { readonly id: number }>;
  /** Those of this episode. */
  readonly receipts: readonly Receipt[];
  /** The cluster had recovered, and no fault was injected, until this time. */
  readonly calmUntilMs: number;
  /** Whether every complete copy of a shard may have been away for the whole failover wait. */
  readonly mayLoseDurableWrites: boolean;
}

export const acknowledged = ({ writes }: KeyHistory): Write[] =>
  writes.filter(({ outcome }) => typeof outcome === 'number');

/** The longest time without an acknowledged write, among those that overlap this period. */
export function longestGapMs(key: KeyHistory, fromMs: number, toMs: number): number {
  const acks = acknowledged(key).map(({ endMs }) => endMs);
  const firstMs = acks.findLast((ms) => ms <= fromMs) ?? fromMs;
  const times = [firstMs, ...acks.filter((ms) => ms > fromMs && ms < toMs), toMs];
  return Math.max(...times.slice(1).map((time, index) => time - times[index]));
}
