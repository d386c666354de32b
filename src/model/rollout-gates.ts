/**
 * Rollout gates compare the nodes that have new settings with those that do not yet. Pure.
 *
 * Some nodes are always busier or slower, so each is compared with its own baseline from before the
 * rollout, scaled by how much the other nodes have changed, as when traffic grows. A metric must
 * exceed its limit for `BAD_SECONDS` in a row, so a burst does not fail a gate.
 */
import { z } from 'zod';
import { nameSchema, nodeIdSchema } from './id-schemas.ts';
import type { NodeId } from './ids.ts';

export const ROLLOUT_GATES = ['errors', 'p99', 'evictions', 'memory', 'restarts'] as const;
export type RolloutGate = (typeof ROLLOUT_GATES)[number];
/** The gates with a metric. A node of the wave going down is always checked. */
export type MeasuredGate = Exclude<RolloutGate, 'restarts'>;
export const MEASURED_GATES = ROLLOUT_GATES.filter((gate) => gate !== 'restarts');

const healthSchema = z.strictObject({
  errors: z.number().nullable(),
  p99: z.number().nullable(),
  evictions: z.number().nullable(),
  memory: z.number().nullable(),
});

/**
 * Errors and evictions per operation, p99 in milliseconds, and the fraction of memory in use. Null:
 * unknown, as for an idle node.
 */
export type Health = Readonly<z.infer<typeof healthSchema>>;

/**
 * A rollout's gates, stored separately from its record. Peers of earlier releases ignore it and run
 * their rollouts without gates.
 */
export const rolloutPlanSchema = z.strictObject({
  document: nameSchema,
  version: z.int().min(1),
  /** How long a wave must stay healthy before the next begins. */
  bakeMs: z.int().min(0),
  gates: z.array(z.enum(ROLLOUT_GATES)),
  /** The nodes' baseline before any had the version. Absent until the rollout begins. */
  before: z.array(z.strictObject({ node: nodeIdSchema, health: healthSchema })).optional(),
});

export type RolloutPlan = Readonly<z.infer<typeof rolloutPlanSchema>>;

export const BAKE_MS_DEFAULT = 5000;
export const BAKE_MS_MAX = 7 * 86_400_000;

/** Widens the limits when all nodes have the version, so there is no control group. */
const ALONE_FACTOR = 2;
/** Consecutive bad checks, one per second, that fail a gate. */
const BAD_SECONDS = 8;
/** Good checks required after a bad one before the next wave. */
const GOOD_SECONDS = 3;
/** The percentage of a wave that may be bad, since among many nodes a few always are. */
const BAD_PERCENT_MAX = 10;

interface Bound {
  /** The allowed multiple of the expected value. */
  readonly factor: number;
  /** An absolute allowance on top, since small values double easily. */
  readonly more: number;
  readonly label: string;
  format(value: number): string;
}

const percent = (share: number): string => `${(100 * share).toFixed(share < 0.1 ? 1 : 0)} %`;

const BOUNDS: Readonly<Record<MeasuredGate, Bound>> = {
  errors: {
    factor: 2,
    more: 0.02,
    label: 'error rate',
    format: percent,
  },
  p99: { factor: 2, more: 2, label: 'p99', format: (ms) => `${ms.toFixed(1)} ms` },
  evictions: {
    factor: 2,
    more: 0.05,
    label: 'eviction rate',
    format: (share) => `${share.toFixed(2)} keys per request`,
  },
  memory: { factor: 1, more: 0.1, label: 'memory usage', format: percent },
};

/** A node of the wave, or one that does not have the version. */
export interface GatedNode {
  readonly id: NodeId;
  readonly name: string;
  readonly now: Health;
  readonly before: Health | undefined;
}

export interface GateVerdict {
  /** Why the rollout must be rolled back, if it must. */
  readonly fault: string | undefined;
  /** Whether the gates allow the next wave to begin. */
  readonly isCalm: boolean;
}

/** Monitors one wave. `tick` is to be called once a second. */
export class GateWatch {
  /** Consecutive bad checks, by gate and node. */
  readonly #bad = new Map<string, number>();
  #goodSeconds = GOOD_SECONDS;

  /** @param others the nodes that do not have the version */
  tick(
    gates: readonly RolloutGate[],
    wave: readonly GatedNode[],
    others: readonly GatedNode[],
  ): GateVerdict {
    const allowed = Math.floor((wave.length * BAD_PERCENT_MAX) / 100);
    let isCalm = true;
    let fault: string | undefined;
    for (const gate of MEASURED_GATES) {
      if (!gates.includes(gate)) continue;
      // Latency follows traffic, so without a control group use the wave's own trend.
      const shown = others.length === 0 && gate === 'p99' ? wave : others;
      const trend = trendOf(gate, shown);
      const bad = wave.flatMap((node) => {
        const message = this.#check(gate, node, others, trend);
        return message === undefined ? [] : { message, hasLasted: this.#hasLasted(gate, node) };
      });
      if (bad.length > allowed) isCalm = false;
      const failing = bad.filter(({ hasLasted }) => hasLasted);
      if (failing.length > allowed) fault ??= failing[0].message;
    }
    this.#goodSeconds = isCalm ? this.#goodSeconds + 1 : 0;
    return { fault, isCalm: this.#goodSeconds >= GOOD_SECONDS };
  }

  #hasLasted(gate: MeasuredGate, { id }: GatedNode): boolean {
    return (this.#bad.get(`${gate} ${id}`) ?? 0) >= BAD_SECONDS;
  }

  /** Describes the metric if it is over its limit, and updates the count of bad checks. */
  #check(
    gate: MeasuredGate,
    { id, name, now, before }: GatedNode,
    others: readonly GatedNode[],
    trend: number,
  ): string | undefined {
    const key = `${gate} ${id}`;
    const value = now[gate];
    const own = before?.[gate] ?? undefined;
    const usual = medianOf(others.map((other) => other.now[gate]));
    const { factor, more, label, format } = BOUNDS[gate];
    const expected = own === undefined ? usual : (own + more) * trend - more;
    const times = others.length === 0 ? factor * ALONE_FACTOR : factor;
    // A missing measurement is neither good nor bad.
    if (value === null || expected === undefined) return undefined;
    if (value <= expected * times + more) {
      this.#bad.delete(key);
      return undefined;
    }
    this.#bad.set(key, (this.#bad.get(key) ?? 0) + 1);
    const beside = usual === undefined ? '' : `, on unchanged nodes: ${format(usual)}`;
    const was = own === undefined ? '' : `, before: ${format(own)}`;
    return `node ${name}: ${label} is ${format(value)}${was}${beside}`;
  }
}

/** The median ratio of these nodes' current values to their baselines; at least 1. */
function trendOf(gate: MeasuredGate, others: readonly GatedNode[]): number {
  const { more } = BOUNDS[gate];
  const both = others.flatMap(({ now, before }) => {
    const [value, own] = [now[gate], before?.[gate] ?? null];
    return value === null || own === null ? [] : [(value + more) / (own + more)];
  });
  return Math.max(1, medianOf(both) ?? 1);
}

function medianOf(values: ReadonlyArray<number | null>): number | undefined {
  const sorted = values.filter((value) => value !== null).toSorted((one, other) => one - other);
  return sorted.length === 0 ? undefined : sorted[Math.floor(sorted.length / 2)];
}
