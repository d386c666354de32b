/**
 * Renders a series of reports, such as live events. A table has one header, and its columns only
 * grow. In JSON each report is an envelope on one line, and in YAML a document.
 */
import {
  csv,
  csvFieldsOf,
  envelopeOf,
  serialize,
  table,
  type OutputFormat,
  type Report,
} from './output.ts';

export class ReportStream {
  readonly #format: OutputFormat;
  /** The largest width of each column so far. */
  #widths: readonly number[] = [];
  #isBegun = false;
  /** The CSV columns, fixed by the first entries. */
  #fields: readonly string[] = [];

  constructor(format: OutputFormat) {
    this.#format = format;
  }

  /** @param room the terminal's width in columns */
  async next(report: Report, room?: number): Promise<string> {
    switch (this.#format) {
      case 'json':
        return `${JSON.stringify(envelopeOf(report, []))}\n`;
      case 'yaml':
        return `---\n${await serialize(envelopeOf(report, []), 'yaml')}`;
      case 'csv':
        return this.#csv(report.data);
      case 'name':
        return report.names.map((name) => `${name}\n`).join('');
      case 'table':
      case 'wide':
        return typeof report.view === 'string'
          ? `${report.view}\n`
          : this.#rows(report.view, this.#format === 'wide', room);
    }
  }

  #csv(data: unknown): string {
    if (this.#fields.length > 0) return csv(data, this.#fields, true);
    this.#fields = csvFieldsOf(data);
    return csv(data, this.#fields);
  }

  #rows(
    { columns, rows }: Exclude<Report['view'], string>,
    isWide: boolean,
    room: number | undefined,
  ): string {
    const last = columns.length - 1;
    const widths = columns.map(({ title }, at) =>
      Math.max(
        this.#widths[at] ?? title.length,
        ...rows.map((row) => String(row[at] ?? '').length),
      ),
    );
    // Padded titles keep the columns at their previous widths.
    const head = columns.map((column, at) => ({
      ...column,
      title: at === last ? column.title : column.title.padEnd(widths[at]),
    }));
    const text = table(head, rows, isWide, room);
    this.#widths = widths;
    const isFirst = !this.#isBegun;
    this.#isBegun = true;
    return isFirst ? text : text.slice(text.indexOf('\n') + 1);
  }
}
