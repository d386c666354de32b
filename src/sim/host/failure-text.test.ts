import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseFailureFile } from '../scenarios/scenario-file.ts';
import { WORLDS } from '../worlds/index.ts';
import { failureText } from './failure-text.ts';

const folder = join(import.meta.dirname, '../../../scenarios/regressions');
const names = readdirSync(folder).filter((name) => name.endsWith('.json'));
const read = (name: string): string => readFileSync(join(folder, name), 'utf8');

test('the layout does not change the JSON value', () => {
  fc.assert(
    fc.property(fc.dictionary(fc.string(), fc.jsonValue()), (value) => {
      expect(JSON.stringify(JSON.parse(failureText(value)))).toBe(JSON.stringify(value));
    }),
  );
});

test('each operation is one line', () => {
  const operations = [{ id: 1, keys: [1, 2] }, { id: 2 }];
  const lines = failureText({ scenario: { operations } }).split('\n');
  expect(lines.slice(3, 5)).toEqual(['      {"id":1,"keys":[1,2]},', '      {"id":2}']);
});

test('the regression files have this layout, and their README lists each of them', () => {
  const readme = read('README.md');
  expect(names.filter((name) => read(name) !== failureText(JSON.parse(read(name))))).toEqual([]);
  expect(names.filter((name) => !readme.includes(`\`${name.replace('.json', '')}\``))).toEqual([]);
});

test('a file with one field per line, as earlier releases wrote it, loads the same', () => {
  const name = 'greeting-altered-on-its-way.json';
  const expanded = JSON.stringify(JSON.parse(read(name)), undefined, 2);
  expect(parseFailureFile(expanded, name, WORLDS).failure).toEqual(
    parseFailureFile(read(name), name, WORLDS).failure,
  );
});
