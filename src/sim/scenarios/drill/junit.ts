/** The table of a drill as JUnit XML: one test case for each row. */
import { junitDocument, type JunitCase } from '../../runner/junit.ts';
import { cellsOf, COLUMNS, isUnjudged, verdictOf, type Row } from './rows.ts';

export function drillJunit(file: string, rows: readonly Row[], seconds: number): string {
  const cases = rows.map((row): JunitCase => {
    const name = row.tenant === null ? row.failure : `${row.failure}: ${row.tenant}`;
    if (row.result === 'skipped')
      return { name, skipped: isUnjudged(row) ? verdictOf(row) : row.findings.join('; ') };
    const output = cellsOf(row)
      .flatMap((cell, at) => (cell === undefined ? [] : `${COLUMNS[at].title}: ${cell}`))
      .join(', ');
    if (row.result === 'passed') return { name, output };
    return { name, output, failure: { type: row.failure, message: verdictOf(row) } };
  });
  return junitDocument([{ target: `drill ${file}`, seconds, cases }]);
}
