import fc from 'fast-check';
import { expect, test } from 'vitest';
import { wrap } from './wrap.ts';

test('text wraps at spaces, loses nothing, and fits the width if every word does', () => {
  const message = fc.array(
    fc.string({ minLength: 1, maxLength: 12, unit: fc.constantFrom('a', 'ß') }),
  );
  fc.assert(
    fc.property(message, fc.integer({ min: 12, max: 40 }), (all, columns) => {
      const text = all.join(' ');
      const lines = wrap(text, columns);
      expect(lines.join(' ')).toBe(text);
      for (const line of lines) expect(line.length).toBeLessThanOrEqual(columns);
    }),
  );
});
