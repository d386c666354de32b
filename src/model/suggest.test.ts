import fc from 'fast-check';
import { expect, test } from 'vitest';
import { editDistance, suggest } from './suggest.ts';

test.each([
  ['memroy', 'memory'],
  ['max-memory', undefined],
  ['Listen', 'listen'],
  ['polcy', 'policy'],
  ['zzz', undefined],
  ['', undefined],
])('for %j suggests %j', (typed, meant) => {
  expect(suggest(typed, ['memory', 'listen', 'policy', 'data-dir'])).toBe(meant);
});

test('a deletion, insertion or transposition has distance 1', () => {
  const word = fc.string({ minLength: 2, maxLength: 12 });
  fc.assert(
    fc.property(word, fc.nat(), fc.string({ minLength: 1, maxLength: 1 }), (text, draw, letter) => {
      const at = draw % (text.length - 1);
      const [before, one, two, after] = [
        text.slice(0, at),
        text[at],
        text[at + 1],
        text.slice(at + 2),
      ];
      expect(editDistance(text, text)).toBe(0);
      expect(editDistance(text, before + two + after)).toBe(1);
      expect(editDistance(text, before + one + letter + two + after)).toBe(1);
      expect(editDistance(text, before + two + one + after)).toBe(one === two ? 0 : 1);
    }),
  );
});

test('distance is symmetric and at most the length of the longer word', () => {
  fc.assert(
    fc.property(fc.string(), fc.string(), (one, other) => {
      expect(editDistance(one, other)).toBe(editDistance(other, one));
      expect(editDistance(one, other)).toBeLessThanOrEqual(Math.max(one.length, other.length));
    }),
  );
});
