import fc from 'fast-check';
import { expect, test } from 'vitest';
import { nodeIdOfName } from './node-record.ts';
import { GateWatch, ROLLOUT_GATES, type GatedNode, type Health } from './rollout-gates.ts';

const WELL: Health = { errors: 0.001, p99: 3, evictions: 0, memory: 0.6 };

const node = (name: string, now: Partial<Health> = {}, before: Health = WELL): GatedNode => {
  return { id: nodeIdOfName(name), name, now: { ...WELL, ...now }, before };
};

/** The number of checks until the gate fails, or Infinity. */
function looksUntilFault(wave: readonly GatedNode[], others: readonly GatedNode[]): number {
  const watch = new GateWatch();
  for (let checks = 1; checks <= 60; checks++) {
    if (watch.tick(ROLLOUT_GATES, wave, others).fault !== undefined) return checks;
  }
  return Infinity;
}

test.each([{ errors: 0.3 }, { p99: 40 }, { evictions: 0.5 }, { memory: 0.95 }] satisfies Array<
  Partial<Health>
>)('a node that does worse with the change fails the gate: %o', (worse) => {
  expect(looksUntilFault([node('a', worse)], [node('b'), node('c')])).toBe(8);
  // If the unchanged nodes are as bad, the change is not the cause.
  expect(looksUntilFault([node('a', worse)], [node('b', worse), node('c', worse)])).toBe(Infinity);
});

test('a node that was always worse than others does not fail', () => {
  const slow: Health = { errors: 0.2, p99: 50, evictions: 1, memory: 0.99 };
  expect(looksUntilFault([node('a', slow, slow)], [node('b'), node('c')])).toBe(Infinity);
});

test('the reason gives the node, the metric, and its earlier and baseline values', () => {
  const watch = new GateWatch();
  let fault: string | undefined;
  while (fault === undefined) {
    ({ fault } = watch.tick(ROLLOUT_GATES, [node('a', { errors: 0.31 })], [node('b')]));
  }
  expect(fault).toBe('node a: error rate is 31 %, before: 0.1 %, on unchanged nodes: 0.1 %');
});

test('a short spike delays the next wave but causes no rollback', () => {
  const bursts = fc.array(fc.integer({ min: 1, max: 7 }), { minLength: 1, maxLength: 10 });
  fc.assert(
    fc.property(bursts, (lengths) => {
      const watch = new GateWatch();
      const tick = (worse: Partial<Health>) =>
        watch.tick(ROLLOUT_GATES, [node('a', worse)], [node('b')]);
      for (const length of lengths) {
        for (let second = 0; second < length; second++) {
          expect(tick({ p99: 500 })).toEqual({ fault: undefined, isCalm: false });
        }
        expect([tick({}), tick({}), tick({})].map(({ isCalm }) => isCalm)).toEqual([
          ...[false, false, true],
        ]);
      }
    }),
  );
});

test('one degraded node among many does not delay the next wave', () => {
  const wave = Array.from({ length: 20 }, (_, at) => node(`n${at}`, at === 0 ? { p99: 500 } : {}));
  const watch = new GateWatch();
  for (let second = 0; second < 60; second++) {
    expect(watch.tick(ROLLOUT_GATES, wave, [node('b')])).toEqual({
      fault: undefined,
      isCalm: true,
    });
  }
});

test('a large wave fails only if more than a few nodes are degraded', () => {
  const waveOf = (bad: number) =>
    Array.from({ length: 20 }, (_, at) => node(`n${at}`, at < bad ? { p99: 500 } : {}));
  expect(looksUntilFault(waveOf(2), [])).toBe(Infinity);
  expect(looksUntilFault(waveOf(3), [])).toBe(8);
});
