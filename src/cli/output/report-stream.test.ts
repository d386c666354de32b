import { expect, test } from 'vitest';
import type { Report } from './output.ts';
import { ReportStream } from './report-stream.ts';

const report = (...rows: ReadonlyArray<readonly [string, string]>): Report => ({
  kind: 'List',
  data: rows.map(([name]) => name),
  view: { columns: [{ title: 'name' }, { title: 'words' }], rows },
  names: rows.map(([name]) => name),
});

test('a streamed table has one header, and its columns only widen', async () => {
  const stream = new ReportStream('table');
  const text = [
    await stream.next(report(['a', 'one'])),
    await stream.next(report(['longer', 'two'])),
    await stream.next(report(['b', 'three'], ['c', 'four'])),
  ];
  expect(text.join('')).toBe(
    ['NAME  WORDS', 'a     one', 'longer  two', 'b       three', 'c       four', ''].join('\n'),
  );
});

test('in JSON each report is one line, and in YAML a document', async () => {
  const json = await new ReportStream('json').next(report(['a', 'one']));
  expect(json).toMatch(/^[^\n]+\n$/);
  expect(JSON.parse(json)).toMatchObject({ kind: 'List', data: ['a'], error: null });
  expect(await new ReportStream('yaml').next(report(['a', 'one']))).toMatch(/^---\napiVersion: /);
});

test('in CSV the header is written once', async () => {
  const stream = new ReportStream('csv');
  const entry = (data: unknown): Report => ({ ...report(), data });
  expect(await stream.next(entry({ name: 'a, b', keys: 1 }))).toBe('name,keys\r\n"a, b",1\r\n');
  expect(await stream.next(entry([{ keys: 2, more: 3, name: 'c' }]))).toBe('c,2\r\n');
});
