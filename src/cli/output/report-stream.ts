/**
 * Reports that follow each other, such as events as they happen. A table has its head once, and its
 * columns only grow; in JSON and YAML each report is an envelope: a line, or a document.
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
  /** Widths of the columns, as far as they were needed. */
  #widths: readonly number[] = [];
  #isBegun = false;
  /** Those of the first entries: a file has the same in each line. */
  #fields: readonly string[] = [];

  constructor(format: OutputFormat) {
    this.#format = format;
  }

  /** @param room columns of the terminal that shows it */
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
    // The head is what keeps the columns as wide as they were.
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
