/**
 * The totals of many runs: simulated time, coverage points and violations.
 *
 * Results are plain data, so seeds can run in several processes. The totals do not depend on the
 * order of the results.
 */
import { Points, type PointHits } from '../kernel/points.ts';
import type { Failure, RunResult } from './run.ts';
import type { Verdict } from './world.ts';

/** The result of one run, as plain data. */
export interface SeedResult {
  readonly seed: number;
  readonly traceHash: string;
  readonly steps: number;
  readonly virtualUs: number;
  readonly failure: Failure | undefined;
  readonly points: ReadonlyArray<readonly [name: string, hits: number]>;
  readonly injected: ReadonlyArray<readonly [kind: string, times: number]>;
  readonly verdicts: readonly Verdict[];
}

export function seedResult(result: RunResult): SeedResult {
  return {
    seed: result.seed,
    traceHash: result.traceHash,
    steps: result.steps,
    virtualUs: result.virtualUs,
    failure: result.failure,
    points: result.points.entries().map(([name, { hits }]) => [name, hits]),
    injected: [...result.injected],
    verdicts: result.verdicts,
  };
}

/** An expectation, with its results across all runs. */
export interface Expected {
  readonly phase: string;
  readonly text: string;
  /** Number of runs that met it. */
  held: number;
  runs: number;
  /** The lowest measured value; `undefined` if nothing was measured. */
  min: number | undefined;
  max: number | undefined;
}

export class Campaign {
  seeds = 0;
  steps = 0;
  virtualUs = 0;
  readonly #failures: SeedResult[] = [];
  readonly #points: Points;
  readonly #injected = new Map<string, number>();
  readonly #expected = new Map<string, Expected>();

  /** @param declared the points that must be reached */
  constructor(declared: readonly string[]) {
    this.#points = new Points(declared);
  }

  add(result: SeedResult): void {
    this.seeds += 1;
    this.steps += result.steps;
    this.virtualUs += result.virtualUs;
    for (const [name, hits] of result.points) this.#points.add(name, hits, result.seed);
    for (const [kind, times] of result.injected) {
      this.#injected.set(kind, (this.#injected.get(kind) ?? 0) + times);
    }
    for (const verdict of result.verdicts) this.#addVerdict(verdict);
    if (result.failure !== undefined) this.#failures.push(result);
  }

  #addVerdict({ phase, text, measured, holds }: Verdict): void {
    const key = `${phase} ${text}`;
    let expected = this.#expected.get(key);
    if (expected === undefined) {
      expected = { phase, text, held: 0, runs: 0, min: undefined, max: undefined };
      this.#expected.set(key, expected);
    }
    expected.runs += 1;
    if (holds) expected.held += 1;
    if (measured === undefined) return;
    expected.min = Math.min(expected.min ?? measured, measured);
    expected.max = Math.max(expected.max ?? measured, measured);
  }

  /** In file order. */
  get expected(): readonly Readonly<Expected>[] {
    return [...this.#expected.values()];
  }

  /** Sorted by seed. */
  get failures(): SeedResult[] {
    return this.#failures.toSorted((a, b) => a.seed - b.seed);
  }

  get faults(): number {
    let sum = 0;
    for (const times of this.#injected.values()) sum += times;
    return sum;
  }

  /** Sorted by name. */
  get injected(): Array<[kind: string, times: number]> {
    return [...this.#injected].sort((a, b) => (a[0] < b[0] ? -1 : 1));
  }

  get points(): Array<[string, Readonly<PointHits>]> {
    return this.#points.entries();
  }

  get missed(): string[] {
    return this.#points.missed;
  }
}
