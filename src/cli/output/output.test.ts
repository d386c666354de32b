import { Chalk } from 'chalk';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { CachectlError } from '../../model/index.ts';
import { envelopeOfError, render, type Report } from './output.ts';

const report: Report = {
  kind: 'NodeList',
  data: [{ name: 'n1', keys: 12 }],
  view: {
    columns: [{ title: 'name' }, { title: 'keys', align: 'right' }, { title: 'zone', wide: true }],
    rows: [
      ['n1', 12, 'a'],
      [new Chalk({ level: 1 }).red('node-2'), 1234, undefined],
    ],
  },
  names: ['n1', 'node-2'],
};

/** Strips colour codes, which take up no width in a terminal. */
const lines = (text: string) =>
  // oxlint-disable-next-line eslint/no-control-regex -- the escape that begins a colour
  text.replaceAll(/\u001B\[\d+m/g, '').split('\n');

test('a table wraps its last column only if the terminal is too narrow', async () => {
  const view = {
    columns: [{ title: 'what' }, { title: 'details' }],
    rows: [['shard.switch', 'from n3 to n2, nothing was lost']],
  };
  const events = { ...report, view };
  expect(lines(await render(events, 'table', [], 32))).toEqual([
    'WHAT          DETAILS',
    'shard.switch  from n3 to n2,',
    '              nothing was lost',
    '',
  ]);
  expect(lines(await render(events, 'table', []))).toHaveLength(3);
  // If it does not fit next to the other columns, it moves below them.
  const short = { ...view, rows: [...view.rows, ['node.join', undefined]] };
  expect(lines(await render({ ...report, view: short }, 'table', [], 24))).toEqual([
    'WHAT',
    'shard.switch',
    '    from n3 to n2,',
    '    nothing was lost',
    'node.join',
    '',
  ]);
});

describe('a report', () => {
  test('as a table: aligned columns, right-aligned numbers, no trailing space', async () => {
    expect(lines(await render(report, 'table', []))).toEqual([
      'NAME    KEYS',
      'n1        12',
      'node-2  1234',
      '',
    ]);
  });

  test('as a wide table: every column, and a dash for a missing value', async () => {
    expect(lines(await render(report, 'wide', []))).toEqual([
      'NAME    KEYS  ZONE',
      'n1        12  a',
      'node-2  1234  -',
      '',
    ]);
  });

  test('as names, one per line', async () => {
    expect(await render(report, 'name', [])).toBe('n1\nnode-2\n');
  });

  test('as CSV: full values, quoted where a spreadsheet could misparse them', async () => {
    const data = [
      { name: 'a "b"', of: { x: 1 } },
      { more: null, name: 'two\nlines' },
    ];
    const rows = ['name,of,more', '"a ""b""","{""x"":1}",', '"two\nlines",,', ''];
    expect(await render({ ...report, data }, 'csv', [])).toBe(rows.join('\r\n'));
    expect(await render({ ...report, data: [] }, 'csv', [])).toBe('');
  });

  test('as CSV in which text is never a formula, and numbers stay numbers', async () => {
    const formulas = ['=1+1', '+1', '-1+1', '@SUM(A1)', ' =1', '\t=1'];
    const data = [...formulas, 'a=1', -1].map((key) => ({ key }));
    const rows = ['key', ...formulas.map((text) => `'${text}`), 'a=1', '-1', ''];
    expect(await render({ ...report, data }, 'csv', [])).toBe(rows.join('\r\n'));
  });

  test('as JSON and YAML in one envelope', async () => {
    const envelope = {
      apiVersion: 'cachectl/v1',
      kind: 'NodeList',
      data: [{ name: 'n1', keys: 12 }],
      warnings: ['slow'],
      error: null,
    };
    expect(JSON.parse(await render(report, 'json', ['slow']))).toEqual(envelope);
    expect(parse(await render(report, 'yaml', ['slow']))).toEqual(envelope);
  });

  test('with a text view prints the text in table formats', async () => {
    expect(await render({ ...report, view: 'twelve keys' }, 'wide', [])).toBe('twelve keys\n');
  });
});

test('an error uses the same envelope, with its own hint or the default for its code', () => {
  const error = new CachectlError('ERR_CACHECTL_NOT_FOUND', "no node 'n9'");
  expect(envelopeOfError(error, [])).toEqual({
    apiVersion: 'cachectl/v1',
    kind: 'Error',
    data: null,
    warnings: [],
    error: {
      code: 'ERR_CACHECTL_NOT_FOUND',
      message: "no node 'n9'",
      hint: 'List the resources to check the name.',
    },
  });
  const hinted = new CachectlError('ERR_CACHECTL_NOT_FOUND', 'no', { hint: 'Look elsewhere.' });
  expect(envelopeOfError(hinted, []).error?.hint).toBe('Look elsewhere.');
});
