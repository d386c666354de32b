import { describe, expect, it } from 'vitest';
import { arrowsToRemove, cyclesOf, type Imports } from './circles.ts';

const importsOf = (files: Record<string, string>): Imports =>
  new Map(Object.entries(files).map(([file, imported]) => [file, imported.split('')]));

describe('import cycles', () => {
  it('are found in full, even when connected to each other', () => {
    const imports = importsOf({ a: 'bd', b: 'c', c: 'ad', d: 'e', e: 'd', f: 'ae', g: '' });
    expect(cyclesOf(imports)).toEqual([
      ['a', 'b', 'c'],
      ['d', 'e'],
    ]);
  });

  it('are not reported in an acyclic graph', () => {
    expect(cyclesOf(importsOf({ a: 'bc', b: 'd', c: 'd', d: '' }))).toEqual([]);
  });

  it('are broken at the one import that closes them', () => {
    const imports = importsOf({ a: 'bcd', b: 'e', c: 'e', d: 'e', e: 'f', f: 'a' });
    const [circle] = cyclesOf(imports);
    expect(circle).toHaveLength(6);
    expect(arrowsToRemove(imports, circle, 1)).toHaveLength(1);
    expect(arrowsToRemove(imports, circle, 6)).toEqual([]);
  });

  it('are broken at several imports if one is not enough', () => {
    const imports = importsOf({ a: 'bc', b: 'a', c: 'a' });
    expect(arrowsToRemove(imports, ['a', 'b', 'c'], 1)).toHaveLength(2);
    expect(arrowsToRemove(imports, ['a', 'b', 'c'], 2)).toHaveLength(1);
  });
});
