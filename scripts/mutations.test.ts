import { expect, test } from 'vitest';
import { apply, mutationsOf } from './mutations.ts';

const changed = (text: string) => mutationsOf(text).map((mutation) => apply(text, mutation));

test.each([
  ['const a = b < c;', ['const a = b <= c;']],
  ['const a = b && c;', ['const a = b || c;']],
  ['const a = b as number - 1;', ['const a = b as number + 1;']],
  ['if (a) b();', ['if (true) b();', 'if (false) b();', 'if (a) ;']],
  ['const a = b.some(c);', ['const a = b.every(c);']],
  ['const a = true;', ['const a = false;']],
  ['this.#timer?.cancel();', [';']],
])('generates the mutants of %s', (text, mistakes) => {
  expect(changed(text)).toEqual(mistakes);
});

test('types, invariants and log messages are not mutated', () => {
  const text =
    '"use strict";\ntype A = true;\ninvariant(a, "words");\nthis.#log.info({}, "words");';
  expect(changed(text)).toEqual([]);
});

test('a mutation records its line number', () => {
  expect(mutationsOf('let a = 1;\n\na = 2;\n').map(({ line }) => line)).toEqual([3]);
});
