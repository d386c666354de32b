import { describe, expect, test } from 'vitest';
import { check } from './checker.ts';
import type { History, KeyHistory, Receipt, Write } from './history.ts';

/** One write every 100 ms for 10 s. Those for which `fails` holds get an error and are not applied. */
function keyOf(isDurable: boolean, fails: (atMs: number) => boolean = () => false): KeyHistory {
  const final: string[] = [];
  const writes = Array.from({ length: 100 }, (_, index): Write => {
    const value = String(index);
    const startMs = index * 100;
    const outcome = fails(startMs) ? 'NOREPLICAS' : final.push(value);
    return { value, startMs, endMs: startMs + 10, host: 'a', outcome };
  });
  return { key: 'k', slot: 7, isDurable, writes, reads: [], final };
}

const losing = (key: KeyHistory, count: number): KeyHistory => ({
  ...key,
  final: key.final?.toSpliced(50, count),
});

const sample = (startMs: number, health: string) => ({
  startMs,
  endMs: startMs + 5,
  health,
  problems: [],
});

const receipt = (fields: Partial<Receipt>): Receipt => ({
  shard: 0,
  kind: 'failover',
  writesAtRisk: 20,
  msAtRisk: 2000,
  ...fields,
});

function rulesBroken(key: KeyHistory, rest: Partial<History> = {}): string[] {
  const history: History = {
    keys: [key],
    health: [sample(500, 'healthy')],
    shards: [
      { id: 0, slotFirst: 0, slotLast: 99 },
      { id: 1, slotFirst: 100, slotLast: 16_383 },
    ],
    receipts: [],
    calmUntilMs: 1000,
    mayLoseDurableWrites: false,
    ...rest,
  };
  return check(history).map(({ rule }) => rule);
}

describe('the data', () => {
  test('may lack writes that were not acknowledged', () => {
    expect(rulesBroken(keyOf(true, (atMs) => atMs > 5000))).toEqual([]);
  });

  test('may lack a durable write only if every complete copy was unavailable', () => {
    const receipts = [receipt({})];
    const key = losing(keyOf(true), 1);
    expect(rulesBroken(key, { receipts })).toEqual(['lost write']);
    expect(rulesBroken(key, { receipts, mayLoseDurableWrites: true })).toEqual([]);
  });

  test('must not contain a value twice', () => {
    const key = keyOf(false);
    expect(rulesBroken({ ...key, final: key.final?.concat('3') })).toEqual(['double apply']);
  });

  test.each([
    { startMs: 205, expected: [] },
    { startMs: 215, expected: ['stale read'] },
  ])(
    'is stale if a read lacks a write that was acknowledged before it: %j',
    ({ startMs, expected }) => {
      expect(rulesBroken({ ...keyOf(true), reads: [{ startMs, host: 'b', length: 2 }] })).toEqual(
        expected,
      );
    },
  );

  test('does not pass without evidence', () => {
    expect(rulesBroken({ ...keyOf(true), final: undefined })).toEqual(['unverified']);
    expect(rulesBroken(keyOf(true, () => true))).toEqual(['unverified']);
    expect(rulesBroken(keyOf(true), { health: [sample(500, 'unknown')] })).toEqual(['unverified']);
  });
});

test.each<[Array<Partial<Receipt>>, boolean]>([
  [[{}], true],
  [[{ writesAtRisk: 10 }, { writesAtRisk: 10 }], true],
  [[{ writesAtRisk: null }], true],
  [[{ writesAtRisk: 0, msAtRisk: 0, isEmpty: true }], true],
  [[], false],
  [[{ shard: 1 }], false],
  [[{ kind: 'switch' }], false],
  [[{ writesAtRisk: 19 }], false],
  [[{ writesAtRisk: null, msAtRisk: 1000 }], false],
])('the receipts %j cover a loss of 20 writes in 1.9 s: %s', (fields, isCovered) => {
  const broken = rulesBroken(losing(keyOf(false), 20), { receipts: fields.map(receipt) });
  expect(broken).toEqual(isCovered ? [] : ['loss above receipt']);
});

test.each([
  { atMs: 500, health: 'degraded', expected: ['false alarm'] },
  { atMs: 4500, health: 'healthy', expected: [] },
  { atMs: 5500, health: 'healthy', expected: ['false health'] },
  { atMs: 5500, health: 'degraded', expected: [] },
  { atMs: 8500, health: 'healthy', expected: [] },
])('checks health reports while writes fail from 2 to 8 s: %j', ({ atMs, health, expected }) => {
  const key = keyOf(true, (ms) => ms >= 2000 && ms < 8000);
  expect(rulesBroken(key, { health: [sample(atMs, health)] })).toEqual(expected);
});
