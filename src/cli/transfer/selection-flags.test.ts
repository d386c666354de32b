import { expect, test } from 'vitest';
import { Plan } from './selection-flags.ts';

function mapOf(direction: 'import' | 'export', text: string, database?: number) {
  const flags = { match: undefined, exclude: undefined, 'map-db': text.split(' ') };
  const selections = new Plan(direction, flags, database).byNamespace('default');
  return [...selections].map(([name, { databases = [] }]) => `${name} ${[...databases].join(' ')}`);
}

test("cachectl's side of a mapping is a database, a namespace, or both", () => {
  expect(mapOf('import', '3=0 4=jobs,5=jobs/2 6=default/1 7=8/0')).toEqual([
    'default 3,0 6,1',
    'jobs 4,0 5,2',
    '8 7,0',
  ]);
  expect(mapOf('export', '0=3 jobs/2=5')).toEqual(['default 0,3', 'jobs 2,5']);
  expect(mapOf('export', 'jobs=3', 3)).toEqual(['jobs 0,3']);
});

test.each([
  ['import', '1=0 2=default', "database 0 of the namespace 'default' twice"],
  ['import', '1=0 1=jobs', 'database 1 of the source twice'],
  ['export', '0=1 jobs=1', 'database 1 of the target twice'],
  ['import', 'jobs=1', 'not FROM=TO'],
  ['export', '1=jobs', 'not FROM=TO'],
  ['import', '1', 'not FROM=TO'],
  ['import', '1=2=3', 'not FROM=TO'],
  ['import', '1=-1', 'not FROM=TO'],
] as const)('%s refuses %s', (direction, text, message) => {
  expect(() => mapOf(direction, text)).toThrow(message);
});

test('a mapping must agree with the URL, and a pattern must not be empty', () => {
  expect(() => mapOf('import', '2=0', 3)).toThrow('the URL selects database 3');
  const flags = { match: [''], exclude: undefined, 'map-db': undefined };
  expect(() => new Plan('import', flags)).toThrow('a pattern is empty');
});
