import { deepEqual } from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import {
  LATENCY_BOUNDS_MS,
  METADATA_KEYS,
  nodeIdOfName,
  type Objective,
  type ServiceCounts,
} from '../../model/index.ts';
import { watchOf, putNode, TestStore } from '../fleet/test-support.ts';
import { put } from '../store/test-support.ts';
import type { KeyChange, Compare } from '../store/index.ts';
import { ObjectiveLoop, WINDOWS_MS, type Alert } from './index.ts';

const NODES = ['a', 'b'];
const DAY_MS = 86_400_000;
const TICK_MS = 250;
const OBJECTIVES: Objective[] = [
  { kind: 'availability', target: 0.999, periodMs: 2 * DAY_MS },
  { kind: 'latency', target: 0.99, thresholdMs: 5, periodMs: 2 * DAY_MS },
  { kind: 'hit-rate', target: 0.9, periodMs: 2 * DAY_MS },
];

interface Sum {
  readonly all: number;
  readonly bad: number;
}
/** In the order of `OBJECTIVES`. */
type Sums = readonly Sum[];

const NOTHING: Sums = OBJECTIVES.map(() => ({ all: 0, bad: 0 }));

const plus = (one: Sums, other: Sums, sign = 1): Sums =>
  one.map(({ all, bad }, at) => ({
    all: all + sign * other[at].all,
    bad: bad + sign * other[at].bad,
  }));

/** The counts that a node would report for these sums. */
function countsOf([availability, latency, hitRate]: Sums): ServiceCounts {
  const latencies = [...LATENCY_BOUNDS_MS, Infinity].map(() => 0);
  latencies[LATENCY_BOUNDS_MS.indexOf(5)] = latency.all - latency.bad;
  latencies[LATENCY_BOUNDS_MS.indexOf(10)] = latency.bad;
  return {
    operations: availability.all,
    failed: availability.bad,
    unserved: 0,
    hits: hitRate.all - hitRate.bad,
    misses: hitRate.bad,
    latencies,
  };
}

/** Successive leaders over one store, and the counters of the nodes. */
class Scene {
  readonly #store = new TestStore();
  readonly state = this.#store.state;
  readonly counted = new Map(NODES.map((name) => [name, NOTHING]));
  readonly #boots = new Map(NODES.map((name) => [name, 0]));
  /** Alerts in the audit log, and alerts sent to the sink, in order. */
  readonly events: string[] = [];
  readonly reported: boolean[] = [];
  readonly #sink = { send: ({ isAlerting }: Alert) => void this.reported.push(isAlerting) };
  loop = new ObjectiveLoop(this.#sink);
  nowUs = 0;

  constructor() {
    for (const name of NODES) this.#commit([putNode(name)]);
    const promised = { tenant: 'shop', createdAtMs: 7, objectives: OBJECTIVES };
    this.#commit([put(METADATA_KEYS.objectivesOf('shop'), promised)]);
    this.pass(0, 0, false);
  }

  #commit(changes: readonly KeyChange[], compares: readonly Compare[] = []): void {
    expect(this.#store.commit(changes, compares)).toBe(true);
  }

  count(name: string, sums: Sums): void {
    this.counted.set(name, plus(this.counted.get(name) ?? NOTHING, sums));
  }

  bootOf(name: string): string {
    return String(this.#boots.get(name));
  }

  restart(name: string): void {
    this.#boots.set(name, (this.#boots.get(name) ?? 0) + 1);
    this.counted.set(name, NOTHING);
  }

  report(name: string, sums = this.counted.get(name) ?? NOTHING): void {
    const levels = [{ tenant: 'shop', since: 7, counts: countsOf(sums) }];
    const bootId = this.bootOf(name);
    this.loop.take({ id: nodeIdOfName(name), bootId, levels }, this.nowUs);
  }

  /** @returns whether the loop proposed a change and it was committed */
  pass(ms: number, wallMs: number, isCommitted: boolean): boolean {
    this.nowUs += ms * 1000;
    const fleet = watchOf(this.state).tick(this.nowUs);
    const { commit } = this.loop.step(fleet, { nowUs: this.nowUs, wallMs });
    if (commit === undefined || !isCommitted) return false;
    const { changes, compares } = commit.transaction();
    this.#commit(changes, compares);
    this.events.push(...commit.events.map(({ operation }) => operation));
    return true;
  }

  changeLeader(): void {
    this.loop = new ObjectiveLoop(this.#sink);
    // The new leader's monotonic clock has a different origin.
    this.nowUs = (this.nowUs * 7919) % 1e12;
    this.pass(0, 0, false);
  }

  shown() {
    const statuses = this.loop.statusesOf(this.state, 'shop');
    return OBJECTIVES.map(({ kind }) => {
      const { budgetLeft, burnRates, isIdle = false } = statuses?.get(kind) ?? {};
      return { budgetLeft, burnRates, isIdle };
    });
  }
}

/** A reference model that keeps every accepted report with its time. */
class Model {
  events: ReadonlyArray<{ readonly atMs: number; readonly sums: Sums }> = [];
  taken: ReadonlyMap<string, Sums> = new Map();
  elapsedMs = 0;

  copy(): Model {
    return Object.assign(new Model(), this);
  }

  take(node: string, sums: Sums): void {
    const grown = plus(sums, this.taken.get(node) ?? NOTHING, -1);
    // Ignore a stale report.
    if (
      Object.values(countsOf(grown))
        .flat()
        .some((count) => count < 0)
    )
      return;
    this.taken = new Map([...this.taken, [node, sums]]);
    this.events = [...this.events, { atMs: this.elapsedMs, sums: grown }];
  }

  shown() {
    return OBJECTIVES.map(({ target, periodMs }, at) => {
      const sumIn = (buckets: number, bucketMs: number) => {
        const first = Math.floor(this.elapsedMs / bucketMs) - buckets;
        const inside = this.events.filter(({ atMs }) => Math.floor(atMs / bucketMs) >= first);
        return inside.reduce((sum, { sums }) => plus(sum, sums), NOTHING)[at];
      };
      const rateIn = (buckets: number, bucketMs: number) => {
        const { all, bad } = sumIn(buckets, bucketMs);
        return all === 0 ? 0 : bad / all / (1 - target);
      };
      return {
        budgetLeft: 1 - rateIn(periodMs / DAY_MS, DAY_MS),
        burnRates: WINDOWS_MS.map((windowMs) => ({ windowMs, rate: rateIn(12, windowMs / 12) })),
        isIdle: sumIn(12, WINDOWS_MS[0] / 12).all === 0,
      };
    });
  }
}

const sumsArbitrary = fc.tuple(
  ...OBJECTIVES.map(() =>
    fc.tuple(fc.nat(1000), fc.nat(50)).map(([good, bad]) => ({ all: good + bad, bad })),
  ),
);
const node = fc.constantFrom(...NODES);
const stepArbitrary = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('count' as const), node, sums: sumsArbitrary }),
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('report' as const), node }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('late' as const), node }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('restart' as const), node }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('leader' as const) }) },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('pass' as const),
      // The clock stands still, advances or jumps, possibly over many steps.
      ms: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 5000 }), fc.nat(100 * DAY_MS)),
      times: fc.oneof(fc.constant(1), fc.nat(300)),
      wallMs: fc.nat(1e13),
      isCommitted: fc.boolean(),
    }),
  },
);

test('sums match a reference model for any reports, leader changes and clock jumps', () => {
  fc.assert(
    fc.property(fc.array(stepArbitrary, { minLength: 5, maxLength: 40 }), (steps) => {
      const scene = new Scene();
      let model = new Model();
      let written = new Model();
      let tickedUs = scene.nowUs;
      for (const step of steps) {
        switch (step.kind) {
          case 'count':
            scene.count(step.node, step.sums);
            break;
          case 'report':
            scene.report(step.node);
            model.take(
              `${step.node}/${scene.bootOf(step.node)}`,
              scene.counted.get(step.node) ?? NOTHING,
            );
            break;
          case 'late':
            // The initial report arrives late, and adds no information.
            scene.report(step.node, NOTHING);
            break;
          case 'restart':
            scene.restart(step.node);
            break;
          case 'leader':
            scene.changeLeader();
            tickedUs = scene.nowUs;
            model = written.copy();
            break;
          case 'pass':
            for (let time = 0; time < step.times; time++) {
              const isWritten = scene.pass(step.ms, step.wallMs, step.isCommitted);
              const sinceMs = (scene.nowUs - tickedUs) / 1000;
              if (sinceMs >= TICK_MS) {
                model.elapsedMs += Math.min(5000, sinceMs);
                tickedUs = scene.nowUs;
              }
              if (isWritten) written = model.copy();
            }
            break;
        }
        deepEqual(scene.shown(), model.shown());
      }
    }),
    { numRuns: 20 * EFFORT },
  );
});

test('each operation is counted exactly once across leader changes', () => {
  const change = fc.record({
    node,
    sums: sumsArbitrary,
    isReported: fc.boolean(),
    isCommitted: fc.boolean(),
    isNewLeader: fc.boolean(),
  });
  fc.assert(
    fc.property(fc.array(change, { minLength: 1, maxLength: 40 }), (changes) => {
      const scene = new Scene();
      for (const { node: name, sums, isReported, isCommitted, isNewLeader } of changes) {
        scene.count(name, sums);
        if (isReported) scene.report(name);
        for (let second = 0; second < 61; second++) scene.pass(1000, 0, isCommitted);
        if (isNewLeader) scene.changeLeader();
      }
      for (const name of NODES) scene.report(name);
      const total = [...scene.counted.values()].reduce((one, other) => plus(one, other));
      const left = OBJECTIVES.map(({ target }, at) => {
        const { all, bad } = total[at];
        return all === 0 ? 1 : 1 - bad / all / (1 - target);
      });
      deepEqual(
        scene.shown().map(({ budgetLeft }) => budgetLeft),
        left,
      );
    }),
    { numRuns: 20 * EFFORT },
  );
});

test('an alert fires and resolves once, in the audit log and the sink, across leaders', () => {
  const scene = new Scene();
  const [{ all, bad }, ...others] = NOTHING;
  const second = (failed: number): void => {
    scene.count('a', [{ all: all + 1000, bad: bad + failed }, ...others]);
    scene.report('a');
    scene.pass(1000, 0, true);
  };
  for (let seconds = 0; seconds < 10; seconds++) second(100);
  expect([scene.events, scene.reported]).toEqual([['objective.alert'], [true]]);
  scene.changeLeader();
  for (let seconds = 0; seconds < 10; seconds++) second(100);
  expect([scene.events, scene.reported]).toEqual([['objective.alert'], [true]]);
  // No more requests fail from here on.
  for (let seconds = 0; seconds < 400; seconds++) second(0);
  expect(scene.events).toEqual(['objective.alert']);
  for (let seconds = 0; seconds < 1800; seconds++) second(0);
  expect([scene.events, scene.reported]).toEqual([
    ['objective.alert', 'objective.alert-end'],
    [true, false],
  ]);
});

test('an alert does not end while reports are missing', () => {
  const scene = new Scene();
  const [, ...others] = NOTHING;
  for (let seconds = 0; seconds < 10; seconds++) {
    scene.count('a', [{ all: 1000, bad: 100 }, ...others]);
    scene.report('a');
    scene.pass(1000, 0, true);
  }
  for (let seconds = 0; seconds < 25_000; seconds += 5) scene.pass(5000, 0, true);
  expect(scene.events).toEqual(['objective.alert']);
  scene.report('a');
  scene.pass(1000, 0, true);
  expect(scene.events).toEqual(['objective.alert', 'objective.alert-end']);
});
