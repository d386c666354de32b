import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Fill, type FillEffect, type FillInput, type FillRules } from './fill.ts';

const RULES: FillRules = { graceMs: 100, softTimeoutMs: 20, waitLimitMs: 1_000 };

const token = fc.constantFrom('t1', 't2');
const inputs: fc.Arbitrary<FillInput<string>> = fc.oneof(
  fc
    .oneof(
      fc.constant({ state: 'hit', value: 'cached' } as const),
      fc.record({
        state: fc.constant('stale' as const),
        value: fc.constant('old'),
        leftMs: fc.nat(200),
        token: fc.option(token, { nil: undefined }),
      }),
      fc.record({ state: fc.constant('miss-won' as const), token }),
      fc.record({ state: fc.constant('miss-wait' as const), leftMs: fc.nat(200) }),
      fc.constant({ state: 'negative' } as const),
    )
    .map((found) => ({ kind: 'found', found }) as const),
  fc.constantFrom({ kind: 'unusable' } as const, { kind: 'trouble' } as const),
  fc.constantFrom(
    { kind: 'loaded', value: 'new' } as const,
    { kind: 'loaded', value: undefined } as const,
    { kind: 'load-failed', error: 'broken' } as const,
  ),
  fc.constantFrom({ kind: 'woken', by: 'pause' } as const, { kind: 'woken', by: 'soft' } as const),
);

/** Feeds the inputs to a fill in order, 10 ms apart. The fill ignores any it does not expect. */
function run(list: ReadonlyArray<FillInput<string>>, rules: FillRules) {
  let nowMs = 0;
  const fill = new Fill<string>(rules, nowMs);
  const effects: Array<FillEffect<string>> = [...fill.start()];
  for (const input of list) {
    nowMs += 10;
    effects.push(...fill.step(input, nowMs));
  }
  return { fill, effects };
}

const kinds = (effects: ReadonlyArray<FillEffect<string>>): string[] =>
  effects.map(({ kind }) => kind);

describe('a read-through fill', () => {
  test('settles once, loads once, and stores the loaded value with the token it won', () => {
    fc.assert(
      fc.property(fc.array(inputs, { maxLength: 30 }), (list) => {
        const { fill, effects } = run(list, RULES);
        const names = kinds(effects);
        const settled = names.filter((kind) => kind === 'settle' || kind === 'fail').length;
        expect(settled).toBeLessThanOrEqual(1);
        if (fill.isOver) expect(settled).toBe(1);
        expect(names.filter((kind) => kind === 'load').length).toBeLessThanOrEqual(1);
        const won = list.flatMap((input) =>
          input.kind === 'found' && 'token' in input.found ? [input.found.token] : [],
        );
        for (const effect of effects) {
          if (effect.kind !== 'store') continue;
          expect(effect.value).toBe('new');
          expect(won).toContain(effect.token);
        }
      }),
    );
  });

  test('loads from the source on a cache error, and stores nothing', () => {
    const { effects } = run([{ kind: 'trouble' }, { kind: 'loaded', value: 'new' }], RULES);
    expect(kinds(effects)).toEqual(['ask', 'load', 'settle']);
  });

  test.each([
    [150, 20, ['ask', 'settle', 'load']],
    [50, 0, ['ask', 'settle', 'load']],
    [50, 20, ['ask', 'load', 'wake']],
  ])('on a stale value (TTL %i ms, soft timeout %i ms)', (leftMs, softTimeoutMs, expected) => {
    const found = { state: 'stale', value: 'old', leftMs, token: 't' } as const;
    const { fill, effects } = run([{ kind: 'found', found }], { ...RULES, softTimeoutMs });
    expect(kinds(effects)).toEqual(expected);
    const after = fill.step({ kind: 'load-failed', error: 'broken' }, 100);
    // The token is kept, so that other clients do not retry the failing source immediately.
    expect(
      kinds([...effects, ...after]).filter((kind) => kind === 'fail' || kind === 'drop'),
    ).toEqual([]);
    expect(fill.isOver).toBe(true);
  });

  test('releases the token if the load fails and there is no stale value', () => {
    const won = { kind: 'found', found: { state: 'miss-won', token: 't' } } as const;
    const { effects } = run([won, { kind: 'load-failed', error: 'broken' }], RULES);
    expect(kinds(effects)).toEqual(['ask', 'load', 'fail', 'drop']);
  });

  test("polls for another client's load with backoff, up to its wait limit", () => {
    const fill = new Fill<string>(RULES, 0);
    let nowMs = 0;
    const pauses: number[] = [];
    for (;;) {
      const leftMs = 10_000 - nowMs;
      const waits = { kind: 'found', found: { state: 'miss-wait', leftMs } } as const;
      const [effect] = fill.step(waits, nowMs);
      if (effect.kind !== 'wake') {
        expect(effect.kind).toBe('load');
        break;
      }
      pauses.push(effect.afterMs);
      nowMs += effect.afterMs;
      expect(fill.step({ kind: 'woken', by: 'pause' }, nowMs)).toEqual([{ kind: 'ask' }]);
    }
    expect(nowMs).toBe(RULES.waitLimitMs);
    expect(pauses[0]).toBe(5);
    expect(Math.max(...pauses)).toBe(100);
  });

  test.each([9_990, 10_500, 500])(
    'loads immediately if the awaited load has ended, and a new lease has %i ms left',
    (leftMs) => {
      const waits = (ms: number): FillInput<string> => ({
        kind: 'found',
        found: { state: 'miss-wait', leftMs: ms },
      });
      const woken = { kind: 'woken', by: 'pause' } as const;
      const fill = new Fill<string>({ ...RULES, waitLimitMs: 20_000 }, 0);
      expect(kinds(fill.step(waits(10_000), 100))).toEqual(['wake']);
      fill.step(woken, 200);
      // The same lease: this reply was in flight for 100 ms.
      expect(kinds(fill.step(waits(9_800), 300))).toEqual(['wake']);
      fill.step(woken, 500);
      expect(kinds(fill.step(waits(leftMs), 501))).toEqual(['load']);
      expect(kinds(fill.step({ kind: 'loaded', value: 'new' }, 600))).toEqual(['settle']);
    },
  );

  test("waits for the next load if the first load's lease has expired", () => {
    const waits = (leftMs: number): FillInput<string> => ({
      kind: 'found',
      found: { state: 'miss-wait', leftMs },
    });
    const woken = { kind: 'woken', by: 'pause' } as const;
    const fill = new Fill<string>({ ...RULES, waitLimitMs: 20_000 }, 0);
    fill.step(waits(5000), 1);
    fill.step(woken, 5001);
    expect(kinds(fill.step(waits(4999), 5002))).toEqual(['wake']);
    fill.step(woken, 6000);
    // That load failed, and another client has started a new one.
    expect(kinds(fill.step(waits(5000), 6001))).toEqual(['load']);
  });

  test('removes a stale value if the source has no value', () => {
    const found = { state: 'stale', value: 'old', leftMs: 50, token: 't' } as const;
    const { effects } = run(
      [
        { kind: 'found', found },
        { kind: 'loaded', value: undefined },
      ],
      RULES,
    );
    expect(effects.at(-1)).toEqual({ kind: 'negate', token: 't', isReplacing: true });
  });

  test('deletes an unusable value once, and loads from the source if it reappears', () => {
    const { effects } = run([{ kind: 'unusable' }, { kind: 'unusable' }], RULES);
    expect(kinds(effects)).toEqual(['ask', 'discard', 'load']);
  });
});
