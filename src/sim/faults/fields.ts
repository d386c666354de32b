/** Field schemas shared by faults and scenarios. */
import { z } from 'zod';

export const count = z.int().min(0);
export const milliseconds = count.max(86_400_000);
export const microseconds = count.max(86_400_000_000);
export const driftPpm = z.int().min(-100_000).max(100_000);
/** A relative position, such as an offset into the bytes of a disk. */
export const millionths = count.max(999_999);

/**
 * The target of a fault: a name, `@leader` (the current leader, according to the world),
 * `@follower` (any other running process), `@subject` (the process that signalled), `@any`, or
 * `@slot-N` (the primary of a hash slot, in worlds that have them).
 */
export const selector = z
  .string()
  .regex(
    /^(@leader|@follower|@subject|@any|@slot-\d+|[a-z][a-z0-9-]*)$/,
    'a name or @leader, @any …',
  );

/** `m1>m2`: from m1 to m2; `m1~m2`: both directions. */
export const link = z
  .string()
  .regex(/^[@a-z][a-z0-9-]*[>~][@a-z][a-z0-9-]*$/, "two peers: 'm1>m2' one way, 'm1~m2' both ways");

/** When a fault starts: at a time in the fault phase, or some time after a signal. */
export const when = {
  id: count,
  atMs: milliseconds,
  /** If set, `atMs` counts from the `nth` occurrence of this signal. */
  on: z.string().optional(),
  nth: count.min(1).optional(),
};
