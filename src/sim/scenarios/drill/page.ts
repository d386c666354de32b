/** A drill as a self-contained HTML page: each failed row with its timeline, then the whole table. */
import { members, steps } from '../service/page/lanes.ts';
import { plot } from '../service/page/lines.ts';
import { markup, Markup } from '../service/page/markup.ts';
import { MEMBER_KEY } from '../service/page/page.ts';
import { Scale } from '../service/page/scale.ts';
import { STYLE } from '../service/page/style.ts';
import { serviceFileSchema, type ServiceFile } from '../service/schema.ts';
import type { Run } from './assess.ts';
import { tallyOf } from './notes.ts';
import { scaleIn } from './plan.ts';
import { cellsOf, COLUMNS, isUnjudged, type Entry, type Row } from './rows.ts';

export interface PageNotes {
  readonly warnings: readonly string[];
  readonly assumptions: readonly string[];
}

const OWN_STYLE = new Markup(`
h2 { margin-top: 32px; } h3 { margin: 0; }
td { vertical-align: top; } td:not(:last-child) { white-space: nowrap; } .right { text-align: right; }
.open { color: var(--l4); } .soft { color: var(--soft); }
.failure { background: none; margin: 22px 0; padding: 0 0 0 16px; }
.failure ul { margin: 4px 0; } .failure p { max-width: none; } .failure pre { margin: 6px 0; }
`);
const PLOTTED = new Set(['answered', 'failed', 'hit rate', 'origin loads']);

export function drillPage(
  service: ServiceFile,
  entries: readonly Entry[],
  { warnings, assumptions }: PageNotes,
): string {
  const rows = entries.map(({ row }) => row);
  const failed = entries.filter(({ row }) => row.result === 'failed');
  const rankOf = (row: Row): number =>
    row.result === 'failed' ? 0 : isUnjudged(row) ? 1 : row.result === 'passed' ? 2 : 3;
  const sorted = rows.toSorted((one, other) => rankOf(one) - rankOf(other));
  // Tenants that fail in the same run share its timeline.
  const sections = [...Map.groupBy(failed, ({ row, run }) => run ?? row).values()];
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Drill: ${service.title}</title>
<style>${STYLE}${OWN_STYLE}</style>
</head>
<body>
<main>
<h1>Drill: ${service.title}</h1>
<p>${headline(rows)} ${tallyOf(rows)}</p>
${failed.length === 0 ? undefined : markup`<h2>Failures</h2>${sections.map((own) => section(service, own))}`}
${list('Warnings', warnings)}
<h2>All results</h2>
<table>
<thead><tr>${COLUMNS.map((column, at) => markup`<th scope="col" class="${alignmentOf(at)}">${column.title}</th>`)}</tr></thead>
<tbody>
${sorted.map(rowMarkup)}</tbody>
</table>
<p class="key">Calls and origin loads are at the scale of the real cluster. Lost writes are counted among each tenant's probe writes.</p>
${list('Assumptions', assumptions)}
</main>
</body>
</html>
`.text;
}

function headline(rows: readonly Row[]): Markup {
  if (rows.some(({ result }) => result === 'failed'))
    return markup`<b class="bad">The drill failed.</b>`;
  if (!rows.some(({ result }) => result === 'passed'))
    return markup`<b class="open">Nothing was judged.</b>`;
  return markup`<b class="good">All results are within the limits${rows.some(isUnjudged) ? ', as far as they were judged' : ''}.</b>`;
}

const list = (title: string, items: readonly string[]): Markup | undefined =>
  items.length === 0
    ? undefined
    : markup`<h2>${title}</h2><ul>${items.map((text) => markup`<li>${text}</li>`)}</ul>`;

function section(service: ServiceFile, entries: readonly Entry[]): Markup {
  const [{ row, run }] = entries;
  const tenants = entries.flatMap((entry) => entry.row.tenant ?? []);
  const about =
    run &&
    markup`<p class="soft">${run.plan.fault}. Seed ${run.seed}${row.runs > 1 ? `, the worst of ${row.runs} runs` : ''}.</p>`;
  return markup`<article class="failure">
<h3>${row.failure}${tenants.length === 0 ? '' : `: ${tenants.join(', ')}`}</h3>
${about}
${entries.map((entry) => diagnosis(entry.row))}
${run && timeline(service, run, tenants)}
</article>`;
}

function diagnosis({
  tenant,
  findings,
  remedy,
  remedyCommands,
  remediesWithoutEffect: tried,
}: Row): Markup {
  const advice =
    remedy !== null
      ? markup`<p>Passes with ${remedy}:</p><pre>${remedyCommands.join('\n')}</pre>`
      : markup`<p>No remedy was found.${tried.length > 0 ? ` Tried without success: ${tried.join('; ')}.` : ''}</p>`;
  return markup`<p>${tenant === null ? undefined : markup`<b>${tenant}</b>: `}<span class="bad">${findings.join('; ')}.</span></p>${advice}`;
}

function timeline(
  service: ServiceFile,
  { raw, plan, impacts }: Run,
  tenants: readonly string[],
): Markup {
  const { lasts, timeline: all } = serviceFileSchema.parse(raw);
  const scale = new Scale({ lasts, phases: {} });
  const shown = impacts.tenants.filter(
    ({ tenant }) => tenants.length === 0 || tenants.includes(tenant),
  );
  const plots = (shown.at(0)?.series ?? []).flatMap(({ title, unit }, at) => {
    if (!PLOTTED.has(title)) return [];
    const lines = shown.map(({ tenant, series }) => {
      const factor = unit === '/s' ? scaleIn(service, plan, tenant) : 1;
      return { name: tenant, values: series[at].values.map((value) => value && value * factor) };
    });
    return plot(title, unit, lines, scale);
  });
  // The other steps only prepare the run.
  const faults = all.filter((step) => step.do !== 'tenant' && step.do !== 'transfer-leader');
  return markup`<figure>
${scale.axis()}
${steps({ timeline: faults }, scale)}
${members(impacts.cluster, scale)}
${MEMBER_KEY}
${plots}
<p class="key">Simulated calls of ${shown.map(({ tenant }, at) => markup`<i class="l${at % 6}"></i> ${tenant} `)}</p>
</figure>`;
}

const alignmentOf = (at: number): string => ('align' in COLUMNS[at] ? 'right' : '');

function rowMarkup(row: Row): Markup {
  const color = isUnjudged(row)
    ? 'open'
    : { passed: 'good', failed: 'bad', skipped: 'soft' }[row.result];
  const cells = cellsOf(row).map((cell, at) => {
    const name = at === COLUMNS.length - 1 ? color : alignmentOf(at);
    return markup`<td class="${name}">${cell ?? '-'}</td>`;
  });
  return markup`<tr>${cells}</tr>\n`;
}
