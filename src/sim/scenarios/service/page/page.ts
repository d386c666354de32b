/** The runs of scenarios as one self-contained HTML page. */
import { columns } from '../../../runner/report.ts';
import type { Verdict } from '../../../runner/world.ts';
import { rounded, WHOLE } from '../expectation.ts';
import type { Recorded } from '../record.ts';
import type { ServiceFile } from '../schema.ts';
import { members, steps } from './lanes.ts';
import { lines } from './lines.ts';
import { markup, type Markup } from './markup.ts';
import { Scale } from './scale.ts';
import { STYLE } from './style.ts';

export interface Shown extends Recorded {
  readonly title: string;
  readonly service: ServiceFile;
  /** The command that repeats the run. */
  readonly command: string;
  /** How many of the `seeds` failed. */
  readonly failures: number;
  readonly seeds: number;
}

/** The legend of the members' lanes. */
export const MEMBER_KEY = markup`<p class="key"><i class="serving"></i> serves, with its number of shards <i class="waiting"></i> no lease <i class="leading"></i> leads the metadata <i class="down"></i> down <i class="paused"></i> paused or asleep <i class="dot failover"></i> failover <i class="dot switch"></i> planned switch <i class="dot move"></i> move</p>`;

/** The number of events that are shown before a failure. */
const TRANSITIONS_SHOWN = 60;

export function page(runs: readonly Shown[]): string {
  const title = runs.length === 1 ? runs[0].title : `${runs.length} scenarios`;
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${title}</title>
<style>${STYLE}</style>
</head>
<body>
<main>
${runs.length > 1 ? contents(runs) : undefined}
${runs.map(section)}
</main>
</body>
</html>
`.text;
}

const passes = ({ result }: Shown): boolean => result.failure === undefined;

const mark = (isGood: boolean): Markup =>
  isGood ? markup`<b class="good">✓</b>` : markup`<b class="bad">✗</b>`;

function contents(runs: readonly Shown[]): Markup {
  return markup`<nav><h1>Scenarios</h1><ol>${runs.map(
    (run, i) =>
      markup`<li>${mark(passes(run))} <a href="#run-${i + 1}">${run.title}</a> <small>${run.seeds - run.failures} of ${run.seeds} seeds pass</small></li>`,
  )}</ol></nav>`;
}

function section(run: Shown, i: number): Markup {
  const { title, service, recorder, result, command } = run;
  const scale = new Scale(service);
  const groups = Object.keys({ ...service.traffic, ...service.queues });
  return markup`<section id="run-${i + 1}">
<h2>${mark(passes(run))} ${title}</h2>
${service.teaches === undefined ? undefined : markup`<p>${service.teaches}</p>`}
<p><code>${command}</code></p>
${verdicts(result.verdicts)}
${failure(run)}
<figure>
${scale.axis()}
${steps(service, scale)}
${members(recorder, scale)}
${MEMBER_KEY}
${lines(recorder, groups, scale)}
<p class="key">${groups.map((name, at) => markup`<i class="l${at % 6}"></i> ${name} `)}</p>
</figure>
${happenings(run)}
</section>`;
}

function verdicts(all: readonly Verdict[]): Markup | undefined {
  if (all.length === 0) return undefined;
  return markup`<table><thead><tr><th></th><th>phase</th><th>expected</th><th>measured</th></tr></thead><tbody>${all.map(
    ({ phase, text, measured, holds }) =>
      markup`<tr><td>${mark(holds)}</td><td>${phase === WHOLE ? '' : phase}</td><td>${text}</td><td>${measured === undefined ? 'nothing' : rounded(measured)}</td></tr>`,
  )}</tbody></table>`;
}

/** The violation, and the events before it. */
function failure({ result }: Shown): Markup | undefined {
  if (result.failure === undefined) return undefined;
  const { oracle, sentence } = result.failure;
  const last = result.transitions.slice(-TRANSITIONS_SHOWN);
  const names = [...new Set(last.flatMap(({ process }) => process ?? []))].toSorted();
  return markup`<div class="failure"><p><b>${oracle}</b>: ${sentence}</p><details><summary>Events before the failure</summary><pre>${columns(names, last).join('\n')}</pre></details></div>`;
}

function happenings({ recorder }: Shown): Markup | undefined {
  if (recorder.happenings.length === 0) return undefined;
  return markup`<details><summary>What the cluster decided (${recorder.happenings.length})</summary><pre>${recorder.happenings
    .map(
      ({ atUs, words: message }) => `${String(Math.round(atUs / 1000)).padStart(7)} ms  ${message}`,
    )
    .join('\n')}</pre></details>`;
}
