/**
 * A scenario: the complete description of a run, as data. Together with the source revision it
 * determines the run, down to the trace hash.
 *
 * Times are virtual. Each fault and operation has an id that keys its random draws, so removing one
 * leaves the others unchanged.
 */
import { z } from 'zod';
import { count, driftPpm, microseconds, milliseconds } from '../faults/fields.ts';
import { fault, type Fault } from '../faults/index.ts';

export const SCENARIO_VERSION = 1;

/** A probability, such as `[1, 100]` for 1 in 100. */
const ratio = z
  .tuple([count, count.min(1).max(0x20_0000)])
  .refine(([of, outOf]) => of <= outOf, 'a chance is at most 1: [of, outOf] with of <= outOf')
  .readonly();

const latency = z.strictObject({
  shape: z.enum(['uniform', 'exponential', 'bimodal']),
  minUs: microseconds,
  /** Above `minUs`: the width (uniform, bimodal) or the mean (exponential). */
  spreadUs: microseconds,
});

const network = z.strictObject({
  latency,
  loss: ratio,
  reset: ratio,
  split: ratio,
  bitFlip: ratio,
  replay: ratio,
  giveUpUs: microseconds,
});

const disk = z.strictObject({
  latency,
  /** Added to `latency` for a sync. */
  syncLatency: latency,
  /** The probability that a call takes 100 times as long. */
  slow: ratio,
});

const peer = z.strictObject({
  name: z.string().regex(/^[a-z][a-z0-9-]{0,30}$/, 'a name is a to z, 0 to 9 and -, at most 31'),
  zone: z.string(),
  /** The machine that a node reports for placement. Default: its name. */
  machine: z.string().optional(),
  driftPpm,
  clockOffsetUs: microseconds,
  timerLatenessUsMax: microseconds,
  schedulingDelays: z
    .strictObject({ everyMs: milliseconds.min(1), msMax: milliseconds })
    .optional(),
});

const timing = z.strictObject({
  warmUpMs: milliseconds,
  faultsMs: milliseconds,
  convergeMs: milliseconds,
});

export type DiskSettings = z.infer<typeof disk>;
export type PeerSettings = z.infer<typeof peer>;
type Timing = z.infer<typeof timing>;

/** The fields common to all operations; each world adds its own. */
export interface ScenarioOperation {
  readonly id: number;
  /** The operations of one client run in sequence. */
  readonly client: number;
}

/** The schema of a world's explicit scenarios. */
export function scenarioSchema<Options, Op extends ScenarioOperation>(
  world: string,
  options: z.ZodType<Options>,
  operation: z.ZodType<Op>,
) {
  return z.strictObject({
    version: z.literal(SCENARIO_VERSION),
    world: z.literal(world),
    seed: count.max(Number.MAX_SAFE_INTEGER),
    timing,
    peers: z.array(peer).min(1).max(63),
    network,
    disk,
    options,
    faults: z.array(fault),
    operations: z.array(operation),
  });
}

export interface Scenario<Options = unknown, Op extends ScenarioOperation = ScenarioOperation> {
  readonly version: typeof SCENARIO_VERSION;
  readonly world: string;
  readonly seed: number;
  readonly timing: Timing;
  readonly peers: readonly PeerSettings[];
  readonly network: z.infer<typeof network>;
  readonly disk: DiskSettings;
  readonly options: Options;
  readonly faults: readonly Fault[];
  readonly operations: readonly Op[];
}
