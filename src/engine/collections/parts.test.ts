import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { Engine } from '../engine.ts';
import { sequence } from '../test-support.ts';

const newEngine = (): Engine => new Engine({ memoryBytes: 4 * 1024 * 1024, random: sequence(3) });

const amount = fc.oneof(fc.nat(24), fc.nat(400));
const splice = fc.record({
  at: fc.oneof(fc.constantFrom(0, Infinity), fc.nat(600)),
  removed: fc.oneof(fc.constant(0), amount),
  added: fc.oneof(fc.constant(0), amount),
  spare: fc.constantFrom(0, 32, 2000),
});

describe('a part', () => {
  it('matches an array under any splice, and does not affect its neighbours', () => {
    fc.assert(
      fc.property(fc.array(splice, { maxLength: 100, size: 'max' }), (splices) => {
        const engine = newEngine();
        const { parts } = engine.collections.store;
        const pairs = [0, 1].map(() => ({ part: parts.make(0), model: new Array<number>() }));
        let next = 0;
        for (const [turn, { at, removed, added, spare }] of splices.entries()) {
          const { part, model } = pairs[turn % 2];
          const from = Math.min(at, model.length);
          const bytes = Array.from({ length: added }, () => next++ % 251);
          parts.splice(part, from, model.splice(from, removed, ...bytes).length, added, spare);
          parts.octets.set(bytes, parts.start + from);
          for (const each of pairs) {
            parts.select(each.part);
            deepStrictEqual([...parts.octets.subarray(parts.start, parts.end)], each.model);
            deepStrictEqual([...parts.contentsOf(each.part)], each.model);
          }
          strictEqual(parts.balance, engine.arena.bytesLive);
        }
      }),
      { numRuns: 60 * EFFORT },
    );
  });

  it('changes at its front without moving the rest, while it has spare capacity', () => {
    const engine = newEngine();
    const { parts } = engine.collections.store;
    const part = parts.make(100, 1000);
    parts.splice(part, 0, 0, 10);
    const { end } = parts;
    for (let turn = 0; turn < 160; turn++) {
      const isAdding = turn < 80;
      parts.splice(part, 0, isAdding ? 0 : 10, isAdding ? 10 : 0, 1000);
      ok(parts.end === end);
    }
    expect(engine.arena.freed).toBe(0);
  });
});
