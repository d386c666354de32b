import { expect, test } from 'vitest';
import { Source } from './scenario-source.ts';

const rootOf = (text: string) => new Source(text, 'f.yaml').root();
const list = (item: string, length: number) => `[${Array.from({ length }, () => item).join()}]`;

test('an alias may be used in every step', () => {
  expect(rootOf(`a: &a { do: kill }\nsteps: ${list('*a', 500)}`)['steps']).toHaveLength(500);
});

test.each([
  [
    'an alias is used more than 10000 times',
    `a: &a [1]\nb: &b ${list('*a', 200)}\nc: &c ${list('*b', 200)}`,
  ],
  ['Unresolved alias', 'a: *b'],
  ['nested too deeply', `a: ${'['.repeat(20_000)}${']'.repeat(20_000)}`],
])('a file is rejected with line and column: %s', (message, text) => {
  expect(() => rootOf(text)).toThrow(new RegExp(`^f.yaml:\\d+:\\d+.*${message}`));
});
