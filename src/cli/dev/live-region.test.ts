import { stripVTControlCharacters } from 'node:util';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { clip } from './live-region.ts';

const RED = '\u001B[31m';
const RESET = '\u001B[0m';

it('clips a line to the column count, ignoring colour codes', () => {
  const piece = fc.oneof(
    fc.constantFrom(RED, RESET, '\u001B[1;32m'),
    fc.string({ unit: 'grapheme-ascii' }),
  );
  fc.assert(
    fc.property(fc.array(piece), fc.nat(40), (pieces, columns) => {
      const line = pieces.join('');
      const plain = stripVTControlCharacters(line);
      expect(stripVTControlCharacters(clip(line, columns))).toBe(plain.slice(0, columns));
    }),
  );
});

it('resets the colour at the end of a clipped line', () => {
  expect(clip(`${RED}abcdef`, 3)).toBe(`${RED}abc${RESET}`);
  expect(clip('abcdef', 3)).toBe('abc');
});
