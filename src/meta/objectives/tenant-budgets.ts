/**
 * One tenant's error budgets, and each node's counters as last added to them. Pure, and its size
 * does not grow over time.
 *
 * It has its own clock, which the leader advances. So neither a change of the wall clock nor a
 * period without a leader ages the data.
 */
import type {
  BudgetRecord,
  NodeId,
  Objective,
  ObjectiveKind,
  ObjectivesRecord,
  ServiceCounts,
} from '../../model/index.ts';
import { Budget, isBurning, sumFor, type BurnRate } from './budget.ts';
import type { Sum } from './ring.ts';

/** The current status of an objective. */
export interface ObjectiveStatus {
  /** 1 if nothing is spent; negative if overspent. */
  readonly budgetLeft: number;
  readonly burnRates: readonly BurnRate[];
  readonly isAlerting: boolean;
  /** Nothing was counted in the shortest window, so its burn rate says nothing. */
  readonly isIdle?: true;
}

interface Taken {
  readonly bootId: string;
  readonly counts: ServiceCounts;
}

interface Kept {
  readonly thresholdMs: number | undefined;
  readonly budget: Budget;
}

export class TenantBudgets {
  readonly createdAtMs: number;
  objectives: readonly Objective[] = [];
  #elapsedMs: number;
  readonly #nodes = new Map<NodeId, Taken>();
  readonly #budgets = new Map<ObjectiveKind, Kept>();
  /** The fractional remainder of the estimated lost operations. */
  #lostPart = 0;
  /** When something was last counted, in the book's own time. */
  #changedMs = -1;

  /** @param before the last stored budgets; ignored unless they belong to these objectives */
  constructor({ createdAtMs }: ObjectivesRecord, before: BudgetRecord | undefined) {
    this.createdAtMs = createdAtMs;
    const record = before?.createdAtMs === createdAtMs ? before : undefined;
    this.#elapsedMs = record?.elapsedMs ?? 0;
    for (const { node, ...taken } of record?.nodes ?? []) this.#nodes.set(node, taken);
    for (const kept of record?.budgets ?? []) {
      this.#budgets.set(kept.kind, { thresholdMs: kept.thresholdMs, budget: new Budget(kept) });
    }
  }

  /** Whether there may be changes that this record lacks. */
  isNewerThan(record: BudgetRecord | undefined): boolean {
    return this.#changedMs >= (record?.elapsedMs ?? 0);
  }

  /** Sets the objectives. A budget is kept unless its kind or threshold has changed. */
  promise(objectives: readonly Objective[]): void {
    if (objectives === this.objectives) return;
    this.objectives = objectives;
    for (const [kind, { thresholdMs }] of this.#budgets) {
      const isKept = objectives.some((one) => one.kind === kind && one.thresholdMs === thresholdMs);
      if (!isKept) this.#budgets.delete(kind);
    }
    for (const { kind, thresholdMs } of objectives) {
      if (!this.#budgets.has(kind)) this.#budgets.set(kind, { thresholdMs, budget: new Budget() });
    }
  }

  pass(passedMs: number): void {
    this.#elapsedMs += passedMs;
  }

  /**
   * Adds the growth of a node's counters since its last report.
   *
   * @param isKnown whether `lose` already accounts for requests refused for lack of a primary
   */
  take(node: NodeId, { bootId, counts }: Taken, isKnown: boolean): void {
    const before = this.#nodes.get(node);
    const grown = growthOf(counts, before?.bootId === bootId ? before.counts : undefined);
    if (grown === undefined) return;
    this.#nodes.set(node, { bootId, counts });
    const unserved = isKnown ? 0 : grown.unserved;
    this.#spend((objective) =>
      sumFor(objective, {
        ...grown,
        operations: grown.operations + unserved,
        failed: grown.failed + unserved,
      }),
    );
  }

  /** Charges an outage to the availability budget. `lostMs` is weighted by the slots affected. */
  lose(lostMs: number): void {
    const availability = this.#budgets.get('availability')?.budget;
    if (availability === undefined || lostMs === 0) return;
    const lost = this.#lostPart + availability.perMs(this.#elapsedMs) * lostMs;
    const whole = Math.floor(lost);
    this.#lostPart = lost - whole;
    if (whole === 0) return;
    availability.spend(this.#elapsedMs, { all: whole, bad: whole });
    this.#changedMs = this.#elapsedMs;
  }

  /** @param alerting the kinds with an active alert */
  statuses(alerting: ReadonlySet<ObjectiveKind>): Map<ObjectiveKind, ObjectiveStatus> {
    return new Map(
      this.objectives.flatMap((objective) => {
        const { kind } = objective;
        const budget = this.#budgets.get(kind)?.budget;
        if (budget === undefined) return [];
        const budgetLeft = budget.left(objective, this.#elapsedMs);
        const burnRates = budget.burnRates(objective, this.#elapsedMs);
        const idle = budget.isIdle(this.#elapsedMs) && { isIdle: true as const };
        return [[kind, { budgetLeft, burnRates, isAlerting: alerting.has(kind), ...idle }]];
      }),
    );
  }

  /** The kinds whose budgets burn fast enough for an alert. */
  burning(): Set<ObjectiveKind> {
    const burning = this.objectives.filter((objective) => {
      const budget = this.#budgets.get(objective.kind)?.budget;
      const rates = budget?.burnRates(objective, this.#elapsedMs) ?? [];
      return isBurning(objective, rates);
    });
    return new Set(burning.map(({ kind }) => kind));
  }

  record(tenant: string, alerting: ReadonlySet<ObjectiveKind>): BudgetRecord {
    return {
      tenant,
      createdAtMs: this.createdAtMs,
      elapsedMs: this.#elapsedMs,
      nodes: [...this.#nodes].map(([node, taken]) => ({ node, ...taken })),
      budgets: [...this.#budgets].map(([kind, { thresholdMs, budget }]) => ({
        kind,
        ...(thresholdMs === undefined ? {} : { thresholdMs }),
        isAlerting: alerting.has(kind),
        rings: budget.record(),
      })),
    };
  }

  /** Drops the counters of removed nodes. */
  forgetOthers(nodes: Pick<ReadonlySet<NodeId>, 'has'>): void {
    for (const node of this.#nodes.keys()) if (!nodes.has(node)) this.#nodes.delete(node);
  }

  #spend(sumOf: (objective: Objective) => Sum): void {
    for (const objective of this.objectives) {
      this.#budgets.get(objective.kind)?.budget.spend(this.#elapsedMs, sumOf(objective));
    }
    this.#changedMs = this.#elapsedMs;
  }
}

/** The growth since `before`; undefined if there is none, or if `now` is the older report. */
function growthOf(
  now: ServiceCounts,
  before: ServiceCounts | undefined,
): ServiceCounts | undefined {
  const since = (name: Exclude<keyof ServiceCounts, 'latencies'>) =>
    now[name] - (before?.[name] ?? 0);
  const grown = {
    operations: since('operations'),
    failed: since('failed'),
    unserved: since('unserved'),
    hits: since('hits'),
    misses: since('misses'),
    latencies: now.latencies.map((count, at) => count - (before?.latencies[at] ?? 0)),
  };
  const { latencies, ...plain } = grown;
  const all = [...Object.values(plain), ...latencies];
  return all.some((count) => count < 0) || all.every((count) => count === 0) ? undefined : grown;
}
