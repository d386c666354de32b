import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { globMatcher, globWork } from './glob.ts';

function matches(pattern: string, text: string, ignoreCase = false): boolean {
  return globMatcher(Buffer.from(pattern, 'latin1'), { ignoreCase })(Buffer.from(text, 'latin1'));
}

/** A reference implementation for patterns of letters, `?` and `*`. */
function matchesByDefinition(pattern: string, text: string): boolean {
  if (pattern === '') return text === '';
  const rest = pattern.slice(1);
  if (pattern[0] === '*') {
    return (
      matchesByDefinition(rest, text) ||
      (text !== '' && matchesByDefinition(pattern, text.slice(1)))
    );
  }
  const fits = text !== '' && (pattern[0] === '?' || pattern[0] === text[0]);
  return fits && matchesByDefinition(rest, text.slice(1));
}

describe('a glob pattern', () => {
  it('agrees with a reference implementation, wherever the stars are', () => {
    const pattern = fc.string({ unit: fc.constantFrom('a', 'b', '?', '*', '*'), maxLength: 7 });
    const text = fc.string({ unit: fc.constantFrom('a', 'b'), minLength: 1, maxLength: 8 });
    fc.assert(
      fc.property(pattern, text, (one, other) => {
        expect(matches(one, other)).toBe(matchesByDefinition(one, other));
      }),
      { numRuns: 3000 },
    );
  });

  it('matches long literals in text with many near matches', () => {
    const nearlyA = (maxLength: number): fc.Arbitrary<string> =>
      fc
        .tuple(fc.nat(maxLength), fc.array(fc.nat(maxLength), { maxLength: 2 }))
        .map(([length, places]) =>
          Array.from({ length }, (_, at) => (places.includes(at) ? 'b' : 'a')).join(''),
        );
    fc.assert(
      fc.property(nearlyA(80), nearlyA(80), nearlyA(400), (one, other, text) => {
        const expected = new RegExp(`^.*${one}.*${other}..*$`).test(text);
        expect(matches(`*${one}*${other}?*`, text)).toBe(expected);
        expect(matches(`*${other}*`, `${text}c`)).toBe(text.includes(other));
      }),
      { numRuns: 1000 },
    );
  });

  it('counts its work, which for a long literal is linear', () => {
    const workOf = (pattern: string): number => {
      const before = globWork();
      expect(matches(pattern, 'a'.repeat(50_000))).toBe(false);
      return globWork() - before;
    };
    expect(workOf(`*${'a'.repeat(2000)}b*`)).toBeLessThan(500_000);
    expect(workOf(`*${'a'.repeat(2000)}?b*`)).toBeGreaterThan(3_000_000);
  });

  it('matches a subrange of a buffer', () => {
    const bytes = Buffer.from('xxabcyy');
    expect(globMatcher(Buffer.from('a*c'))(bytes, 2, 5)).toBe(true);
    expect(globMatcher(Buffer.from('a*c'))(bytes, 2, 6)).toBe(false);
  });

  it.for([
    ['[a-c]', 'b', true],
    ['[c-a]', 'b', true],
    ['[^a-c]', 'b', false],
    ['[^a-c]', 'd', true],
    ['[]', 'a', false],
    ['[^]', 'a', true],
    ['[a', 'a', true],
    ['[abc', 'c', true],
    ['[\\]]', ']', true],
    ['[a-]', 'a', true],
    ['[a-]', '^', true],
    ['\\*', '*', true],
    ['\\*', 'x', false],
    ['a\\', 'a\\', true],
    ['[\x00-\x7f]', '\x80', false],
    ['[\xff-a]', '\0', true],
    ['', '', true],
    ['*', '', true],
    ['**', '', false],
    ['?', '', false],
    ['\0', '\0', true],
  ] as const)('%j on %j: %s', ([pattern, text, expected]) => {
    expect(matches(pattern, text)).toBe(expected);
  });

  it('ignores case on request', () => {
    expect(matches('MaxMem*[A-P]', 'maxmemory-samp', true)).toBe(true);
    expect(matches('[^a]', 'A', true)).toBe(false);
    expect(matches('a', 'A')).toBe(false);
    expect(matches('@', '`', true)).toBe(false);
  });

  it('takes at most pattern length times text length steps', () => {
    const pattern = `${'a*'.repeat(2000)}b`;
    expect(matches(pattern, 'a'.repeat(5000))).toBe(false);
  });
});
