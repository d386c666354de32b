/** The table of a drill as a self-contained HTML page. */
import { markup, type Markup } from '../service/page/markup.ts';
import { STYLE } from '../service/page/style.ts';
import type { ServiceFile } from '../service/schema.ts';
import { cellsOf, COLUMNS, type Row } from './rows.ts';

const CLASSES = { passed: 'good', failed: 'bad', skipped: 'key' } as const;

/** @param notes warnings about the input */
export function drillPage(
  { title, captured }: ServiceFile,
  rows: readonly Row[],
  notes: readonly string[],
): string {
  const failed = rows.filter(({ result }) => result === 'failed').length;
  const summary =
    failed === 0
      ? markup`<b class="good">All results are within the limits.</b>`
      : markup`<b class="bad">${failed} of ${rows.length} results failed.</b>`;
  const assumed = [...notes, ...captured.assumptions].map((text) => markup`<li>${text}</li>`);
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Drill: ${title}</title>
<style>${STYLE} td { vertical-align: top; } td:not(:last-child) { white-space: nowrap; } .right { text-align: right; }</style>
</head>
<body>
<main>
<h1>Drill: ${title}</h1>
<p>${summary}</p>
<table>
<thead><tr>${COLUMNS.map((column, at) => markup`<th scope="col" class="${alignmentOf(at)}">${column.title}</th>`)}</tr></thead>
<tbody>
${rows.map(rowMarkup)}</tbody>
</table>
<p class="key">Failed calls and origin peaks are at the scale of the real cluster. Lost writes are counted among each tenant's probe writes.</p>
${assumed.length === 0 ? undefined : markup`<h2>Assumptions</h2><ul>${assumed}</ul>`}
</main>
</body>
</html>
`.text;
}

const alignmentOf = (at: number): string => ('align' in COLUMNS[at] ? 'right' : '');

function rowMarkup(row: Row): Markup {
  const cells = cellsOf(row).map((cell, at) => {
    const name = at === COLUMNS.length - 1 ? CLASSES[row.result] : alignmentOf(at);
    return markup`<td class="${name}">${cell ?? '-'}</td>`;
  });
  return markup`<tr>${cells}</tr>\n`;
}
