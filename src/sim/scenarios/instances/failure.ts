/** The report of a failed run: the cause, the faults that it needs, its story, and how to replay it. */
import { inspect } from 'node:util';
import type { Failure } from '../../runner/run.ts';
import { endOf, subjectOf } from '../service/topology.ts';
import type { ClientEvent } from './history.ts';
import { CHECKER } from './hosts.ts';
import type { ServiceRun } from './run.ts';
import type { TimelineStep } from './timeline.ts';
import { seconds, storyOf, type Event } from './story.ts';

export interface Findings {
  readonly title: string;
  /** The run of the seed as it is. */
  readonly original: ServiceRun;
  /** The run with the fewest steps that fails in the same way. */
  readonly smallest: ServiceRun;
  /** Undefined if the seed was not run again. */
  readonly isReproducible: boolean | undefined;
  readonly replay: string;
}

/** A failed simulation of a service. Its `message` is the whole report, so a test can throw it. */
export class ServiceFailure extends Error implements Failure {
  override readonly name = 'ServiceFailure';
  /** `invariant`, `no-exception`, `never-settles`, `leaked-timer`, `real-io`, `spin`, `vacuous`, `exit`, `hung-call`, `no-recovery`, or a checker of the scenario. */
  declare readonly oracle: string;
  /** The cause, in one sentence. */
  declare readonly sentence: string;
  declare readonly timeUs: number;
  /** The timeline steps that the failure needs. */
  declare readonly faults: ReadonlyArray<Readonly<Record<string, unknown>>>;
  /** A shell command that runs this seed again. */
  declare readonly replay: string;

  constructor(findings: Findings, failure: Failure) {
    super(reportOf(findings, failure));
    const { smallest, replay } = findings;
    const { oracle, sentence, timeUs } = failure;
    const fields = {
      oracle,
      sentence,
      timeUs,
      replay,
      faults: smallest.steps.map(({ raw }) => raw),
    };
    // Not enumerable, or test runners would print them again below the report.
    for (const [name, value] of Object.entries(fields))
      Object.defineProperty(this, name, { value });
    const frames =
      smallest.problem?.frames ??
      failure.stack
        ?.split('\n')
        .slice(1)
        .map((line) => line.trim()) ??
      [];
    this.stack = [`${this.name}: ${this.message}`, ...frames].join('\n    ');
  }
}

const CLIENT_EVENTS_MAX = 12;
const CLIENT_EVENT_WIDTH = 140;

const NOT_REPRODUCIBLE =
  'Warning: a second run of this seed was different, so the faults are not shrunk and a replay may ' +
  'pass. The service keeps state from one run to the next (in a module or a closure), or uses ' +
  "a random function or clock that it saved before the run. Import 'cachectl/sim' before other modules.";

function reportOf(findings: Findings, failure: Failure): string {
  const { title, original, smallest, isReproducible, replay } = findings;
  const { subject, problem, steps, seed } = smallest;
  const atUs = Math.max(0, failure.timeUs - subject.beganUs);
  const events = eventsOf(smallest, failure.timeUs).filter((event) => event.atUs <= atUs);
  const exchanges = subject.history.exchanges.filter((one) => one.atUs <= failure.timeUs);
  const story = storyOf(exchanges, events, problem, subject.beganUs);
  const place = problem?.place;
  const where =
    problem === undefined || problem.instance === CHECKER ? '' : ` in ${problem.instance}`;
  const faults = steps.map(({ raw }) => inspect(raw, { breakLength: Infinity, compact: true }));
  const all = original.steps.length;
  let heading = steps.length < all ? `Faults, shrunk from ${all}:` : 'Faults:';
  if (steps.length === 0)
    heading = all === 0 ? 'Faults: none.' : `Faults: none, shrunk from ${all}.`;
  const indented = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);
  const sections = [
    [
      failure.sentence,
      `"${title}", seed ${seed}, at ${seconds(atUs)}${where}${place === undefined ? '' : `, ${place}`}`,
    ],
    [heading, ...indented(faults)],
    story.lines.length === 0 ? [] : [`${story.heading}:`, ...story.lines],
    isReproducible === false ? [NOT_REPRODUCIBLE] : [],
    [`Replay: ${replay}`],
  ];
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

/** The first and the last kinds of what clients have noticed, each once, with its count. */
function clientEvents(all: readonly ClientEvent[], instance: string | undefined): Event[] {
  const own = all.filter((event) => event.instance === instance);
  const kinds = Map.groupBy(own.length > 0 ? own : all, (one) => `${one.instance} ${one.text}`);
  const events = [...kinds].map(([text, same]) => {
    const count = same.length > 1 ? ` (${same.length} times)` : '';
    return { atUs: same[0].atUs, text: `${text.slice(0, CLIENT_EVENT_WIDTH)}${count}` };
  });
  const half = CLIENT_EVENTS_MAX / 2;
  return events.filter((_, i) => i < half || i >= events.length - half);
}

function eventsOf({ steps, subject, problem }: ServiceRun, failedUs: number): Event[] {
  const noticed = subject.history.events.filter(({ atUs }) => atUs <= failedUs);
  const ofInstances = [
    ...subject.lifecycle,
    ...(problem?.event === undefined ? [] : [problem.event]),
    ...clientEvents(noticed, problem?.instance),
  ].map(({ atUs, text }) => ({
    atUs: atUs - subject.beganUs,
    text,
  }));
  // The shards of one node fail over together.
  const decisions = Map.groupBy(
    subject.recorder.happenings.filter(({ kind }) => kind !== 'move' && kind !== 'renewed'),
    ({ atUs }) => atUs,
  );
  return [
    ...steps.flatMap(stepEvents),
    ...ofInstances,
    ...[...decisions].map(([atUs, together]) => ({
      atUs,
      text: together
        .map(({ words: message }) => message.replace(/, epoch \d+$/, '').replace(':', ''))
        .join(', '),
    })),
  ];
}

function stepEvents({ parsed }: TimelineStep): Event[] {
  const how = parsed.do === 'crash' && parsed.how === 'power' ? ['(power loss)'] : [];
  const text = [parsed.do, ...subjectOf(parsed), ...how].join(' ');
  const start = { atUs: parsed.at * 1000, text };
  return 'for' in parsed ? [start, { atUs: endOf(parsed) * 1000, text: `${text} ends` }] : [start];
}
