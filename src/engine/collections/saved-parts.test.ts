import { deepStrictEqual } from 'node:assert/strict';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { takeBytes } from '../../base/runtime/index.ts';
import { SavedParts } from './saved-parts.ts';

const length = fc.oneof(fc.nat(1024), fc.nat(9000), fc.nat(70_000));
const step = fc.oneof(
  { arbitrary: fc.record({ length, oldest: fc.nat(3) }), weight: 8 },
  fc.constant('take' as const),
  fc.record({ ended: fc.nat(3) }),
);

it('keeps each copy intact until the last snapshot that has it is freed', () => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 50, maxLength: 200 }), (steps) => {
      const take = () => ({ saved: new SavedParts(), wanted: new Map<number, Uint8Array>() });
      const readers = [take(), take()];
      for (const [part, each] of steps.entries()) {
        if (each === 'take') readers.push(take());
        else if ('ended' in each) readers.splice(each.ended, 1).at(0)?.saved.free();
        else if (each.oldest < readers.length) {
          const contents = new Uint8Array(each.length).fill(part);
          const copy = readers[each.oldest].saved.copy(contents);
          for (const { saved, wanted } of readers.slice(each.oldest)) {
            saved.add(part, copy);
            wanted.set(part, contents);
          }
        }
      }
      for (const { saved, wanted } of readers) {
        for (const [part, contents] of wanted) {
          const copy = saved.seen(part);
          deepStrictEqual(copy?.octets.subarray(copy.start, copy.end), contents);
        }
      }
    }),
    { numRuns: 30 },
  );
});

it.each([20, 700, 8000, 33_000])(
  'takes about the size that it counts, for parts of %i bytes',
  (size) => {
    const saved = new SavedParts();
    const arrays = new Set<Uint8Array>();
    for (let part = 0; saved.bytes < 1024 * 1024; part++) {
      const copy = saved.copy(new Uint8Array(size));
      saved.add(part, copy);
      arrays.add(copy.octets);
    }
    const arrayBytes = 500;
    const taken = [...arrays].reduce((sum, array) => sum + array.length + arrayBytes, 0);
    expect(taken / saved.bytes).toBeLessThan(1.15);
  },
);

it("returns a page to the pool without waiting for V8's collector", () => {
  const [saved, size] = [new SavedParts(), 1024 * 1024];
  // Empties the pool.
  for (let left = 2; left > 0; left--) takeBytes(size, size);
  const copy = saved.copy(new Uint8Array(size));
  saved.add(1, copy);
  saved.free();
  expect(takeBytes(size, size) === copy.octets).toBe(true);
});
