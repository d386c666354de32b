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

/** Answers whatever the fill waits for by the first input of the list that fits; else drops it. */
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

describe('a read through to the source', () => {
  test('settles its caller once, loads once, and stores what it loaded by the token it won', () => {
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

  test('asks the source where the cache is in trouble, and stores nothing', () => {
    const { effects } = run([{ kind: 'trouble' }, { kind: 'loaded', value: 'new' }], RULES);
    expect(kinds(effects)).toEqual(['ask', 'load', 'settle']);
  });

  test.each([
    [150, 20, ['ask', 'settle', 'load']],
    [50, 0, ['ask', 'settle', 'load']],
    [50, 20, ['ask', 'load', 'wake']],
  ])('with a value of %i ms to live and %i ms to wait', (leftMs, softTimeoutMs, expected) => {
    const found = { state: 'stale', value: 'old', leftMs, token: 't' } as const;
    const { fill, effects } = run([{ kind: 'found', found }], { ...RULES, softTimeoutMs });
    expect(kinds(effects)).toEqual(expected);
    const after = fill.step({ kind: 'load-failed', error: 'broken' }, 100);
    // The token is kept, so that nobody asks the broken source at once.
    expect(
      kinds([...effects, ...after]).filter((kind) => kind === 'fail' || kind === 'drop'),
    ).toEqual([]);
    expect(fill.isOver).toBe(true);
  });

  test('gives the token back where there is nothing else to give', () => {
    const won = { kind: 'found', found: { state: 'miss-won', token: 't' } } as const;
    const { effects } = run([won, { kind: 'load-failed', error: 'broken' }], RULES);
    expect(kinds(effects)).toEqual(['ask', 'load', 'fail', 'drop']);
  });

  test('waits for another in growing pauses, and no longer than its patience', () => {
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
    'loads at once where the load it waited for has ended, and another has %i ms left',
    (leftMs) => {
      const waits = (ms: number): FillInput<string> => ({
        kind: 'found',
        found: { state: 'miss-wait', leftMs: ms },
      });
      const woken = { kind: 'woken', by: 'pause' } as const;
      const fill = new Fill<string>({ ...RULES, waitLimitMs: 20_000 }, 0);
      expect(kinds(fill.step(waits(10_000), 100))).toEqual(['wake']);
      fill.step(woken, 200);
      // The same token, whose answer was on its way for 100 ms.
      expect(kinds(fill.step(waits(9_800), 300))).toEqual(['wake']);
      fill.step(woken, 500);
      expect(kinds(fill.step(waits(leftMs), 501))).toEqual(['load']);
      expect(kinds(fill.step({ kind: 'loaded', value: 'new' }, 600))).toEqual(['settle']);
    },
  );

  test('waits for the next load where the token of the first has run out', () => {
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
    // That load failed, and somebody loads again.
    expect(kinds(fill.step(waits(5000), 6001))).toEqual(['load']);
  });

  test('has an old value removed where the source says that there is nothing', () => {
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

  test('has a useless value deleted once; where it comes back the source is asked', () => {
    const { effects } = run([{ kind: 'unusable' }, { kind: 'unusable' }], RULES);
    expect(kinds(effects)).toEqual(['ask', 'discard', 'load']);
  });
});
