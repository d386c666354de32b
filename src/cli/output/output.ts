/**
 * Renders a command's report in the requested format. Data goes to stdout and messages to stderr.
 * In `json` and `yaml`, results and errors have the same envelope.
 */
import { stripVTControlCharacters } from 'node:util';
import { ERRORS, type CachectlError } from '../../model/errors.ts';
import { wrap } from './wrap.ts';

export const OUTPUT_FORMATS = ['table', 'wide', 'json', 'yaml', 'name', 'csv'] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

interface Column {
  readonly title: string;
  /** Shown with `-o wide` only. */
  readonly wide?: boolean;
  /** Omitted if the terminal is too narrow for all columns. */
  readonly givesWay?: boolean;
  /** For numbers. */
  readonly align?: 'right';
}

export interface Report {
  /** What `data` is, such as `NodeList`. */
  readonly kind: string;
  /** For machines: plain JSON values. */
  readonly data: unknown;
  /** For people: `table` and `wide`. */
  readonly view: string | { readonly columns: readonly Column[]; readonly rows: readonly Row[] };
  /** Lines above the table. The argument is the terminal's width, if there is one. */
  readonly above?: (room: number | undefined) => readonly string[];
  /** The names of the listed items, for `-o name`. */
  readonly names: readonly string[];
  /** For machines: what `view` says and `data` has no place for. */
  readonly warnings?: readonly string[];
}

/** One cell for each column. An empty one is shown as `-`. */
type Row = ReadonlyArray<string | number | undefined>;

export interface Envelope {
  readonly apiVersion: 'cachectl/v1';
  readonly kind: string;
  readonly data: unknown;
  readonly warnings: readonly string[];
  readonly error: {
    readonly code: string;
    readonly message: string;
    readonly hint: string;
    readonly details?: Readonly<Record<string, unknown>>;
  } | null;
}

export function envelopeOf(report: Report, warnings: readonly string[]): Envelope {
  return {
    apiVersion: 'cachectl/v1',
    kind: report.kind,
    data: report.data,
    warnings: [...warnings, ...(report.warnings ?? [])],
    error: null,
  };
}

export function envelopeOfError(error: CachectlError, warnings: readonly string[]): Envelope {
  const { code, message, details } = error;
  const hint = error.hint ?? ERRORS[code].remedy;
  const more = details === undefined ? {} : { details };
  return {
    apiVersion: 'cachectl/v1',
    kind: 'Error',
    data: null,
    warnings,
    error: { code, message, hint, ...more },
  };
}

/**
 * Renders a report, with a final newline.
 *
 * @param room the terminal's width in columns
 */
export async function render(
  report: Report,
  format: OutputFormat,
  warnings: readonly string[],
  room?: number,
): Promise<string> {
  switch (format) {
    case 'json':
    case 'yaml':
      return serialize(envelopeOf(report, warnings), format);
    case 'csv':
      return csv(report.data);
    case 'name':
      return report.names.map((name) => `${name}\n`).join('');
    case 'table':
    case 'wide':
      if (typeof report.view === 'string') return `${report.view}\n`;
      return [
        ...(report.above?.(room) ?? []).map((line) => `${line}\n`),
        table(report.view.columns, report.view.rows, format === 'wide', room),
      ].join('');
  }
}

export async function serialize(envelope: Envelope, format: 'json' | 'yaml'): Promise<string> {
  if (format === 'json') return `${JSON.stringify(envelope, undefined, 2)}\n`;
  const { stringify } = await import('yaml');
  return stringify(envelope, { lineWidth: 0 });
}

/**
 * The data as RFC 4180 CSV, one line per entry. Nested values are written as JSON.
 *
 * @param fields the columns; by default, every field that any entry has
 * @param isBegun whether the header has already been written
 */
export function csv(data: unknown, fields = csvFieldsOf(data), isBegun = false): string {
  const cellOf = (value: unknown): string => {
    if (value === null || value === undefined) return '';
    const text = typeof value === 'string' ? asText(value) : JSON.stringify(value);
    return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  };
  const rows = entriesOf(data).map((entry) =>
    fields.map((field) => cellOf(Reflect.get(entry, field))),
  );
  const lines = isBegun || fields.length === 0 ? rows : [fields, ...rows];
  return lines.map((row) => `${row.join(',')}\r\n`).join('');
}

/** A spreadsheet evaluates a cell that starts like a formula, unless an apostrophe comes first. */
function asText(text: string): string {
  return /^(?:[\t\r]|\s*[=+\-@])/.test(text) ? `'${text}` : text;
}

export function csvFieldsOf(data: unknown): readonly string[] {
  return [...new Set(entriesOf(data).flatMap((entry) => Object.keys(entry)))];
}

function entriesOf(data: unknown): object[] {
  return [data].flat().filter((one) => typeof one === 'object' && one !== null);
}

const GAP = '  ';
const EMPTY = '-';
/** The indent of a last column that is moved below its row. */
const BELOW = '    ';

/** The minimum width for wrapping the last column in place. */
const LAST_MIN = 16;

/**
 * Formats a table. If a row is wider than `room`, its last column is wrapped in place or moved
 * below the row. Without `room` each row is one line, so that programs can parse it.
 */
export function table(
  columns: readonly Column[],
  rows: readonly Row[],
  wide: boolean,
  room = Infinity,
): string {
  const all = columns.flatMap((column, at) => {
    if (column.wide && !wide) return [];
    const cells = [column.title.toUpperCase(), ...rows.map((row) => cell(row[at]))];
    return [{ column, cells, width: Math.max(...cells.map(width)) }];
  });
  const needed = all.reduce((sum, each) => sum + each.width + GAP.length, -GAP.length);
  const shown = needed > room && !wide ? all.filter(({ column }) => !column.givesWay) : all;
  const lines = Array.from({ length: rows.length + 1 }, (_, line) =>
    shown.map(({ cells }) => cells[line]),
  );
  const widths = shown.map((each) => each.width);
  const last = shown.length - 1;
  const begin = widths.slice(0, last).reduce((sum, each) => sum + each + GAP.length, 0);
  const isText = shown[last]?.column.align !== 'right';
  const isWrapped = isText && room - begin >= LAST_MIN;
  const isBelow = isText && !isWrapped && begin + (widths[last] ?? 0) > room;
  return lines
    .map((line, row) => {
      if (isBelow) {
        const first = line
          .slice(0, last)
          .map((text, at) => pad(text, widths[at], shown[at].column));
        // The header stays on one line.
        const rest = row === 0 || line[last] === EMPTY ? [] : wrap(line[last], room - BELOW.length);
        return `${[first.join(GAP).trimEnd(), ...rest.map((each) => BELOW + each)].join('\n')}\n`;
      }
      const padded = line.map((text, at) => {
        if (at === last && isWrapped && begin + width(text) > room) {
          return wrap(text, room - begin).join(`\n${' '.repeat(begin)}`);
        }
        return pad(text, widths[at], shown[at].column);
      });
      return `${padded.join(GAP).trimEnd()}\n`;
    })
    .join('');
}

function pad(text: string, columns: number, { align }: Column): string {
  const space = ' '.repeat(columns - width(text));
  return align === 'right' ? space + text : text + space;
}

function cell(value: string | number | undefined): string {
  return value === undefined || value === '' ? EMPTY : String(value);
}

/** The width on a terminal, without colour codes. */
function width(text: string): number {
  return stripVTControlCharacters(text).length;
}
