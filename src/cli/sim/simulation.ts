/** Implements `sim run`: a campaign for each target, with progress and a report. */
import { existsSync } from 'node:fs';
import { plural } from '../../model/few.ts';
import { CachectlError } from '../../model/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import { differences, junit, openTarget, reportFailure, WORLDS } from '../../sim/index.ts';
import type { Campaign, Runnable, SeedResult, Target } from '../../sim/index.ts';
import { runCampaign, runSeed, writeFailure } from '../../sim/host/index.ts';
import {
  coverageWarnings,
  loadWarnings,
  recordRun,
  type Recorded,
} from '../../sim/scenarios/service/index.ts';
import { expectationLines, expectationPage, type Evaluated } from './expectations.ts';
import { readScenarioText } from './scenario-text.ts';
import { orUsageError } from './usage-error.ts';
import type { Report } from '../output/output.ts';

export interface SimulateOptions {
  readonly targets: readonly string[];
  readonly seed: number;
  /** Whether `seed` was given explicitly, and so overrides a file's own. */
  readonly isSeedGiven: boolean;
  readonly seeds: number;
  readonly milliseconds: number;
  readonly jobs: number;
  readonly failuresDirectory: string;
  readonly version: string;
  readonly requiresPoints: boolean;
  /** Protections to disable, one at a time; `each` stands for all that a file defines. */
  readonly without: readonly string[];
  readonly wantsPage: boolean;
  readonly signal: AbortSignal;
  readonly say: (message: string) => void;
  readonly warn: (message: string) => void;
}

interface Outcome {
  readonly target: string;
  /** The disabled protection. */
  readonly without: string | undefined;
  readonly runnable: Runnable;
  /** In a comparison: what fails without the protection. */
  readonly differences: readonly string[] | undefined;
  readonly campaign: Campaign;
  readonly seconds: number;
  readonly seedFirst: number;
  readonly seedResults: readonly SeedResult[];
  readonly recorded: Recorded | undefined;
}

export interface Simulated {
  readonly report: Report;
  readonly hasFailed: boolean;
  readonly junit: string;
  /** One run of each scenario of a service, as HTML. */
  readonly page: () => Promise<string>;
}

/** The flag value that selects every item in turn. */
export const EACH = 'each';

const FAILURES_WRITTEN_MAX = 10;
const PROGRESS_MS = 1000;
/** Without a terminal, progress is printed this much less often. */
const PROGRESS_QUIET_FACTOR = 10;
/** Trace hashes are listed for campaigns up to this size. */
const HASHES_MAX = 10_000;

export async function simulateTargets(options: SimulateOptions): Promise<Simulated> {
  const outcomes: Outcome[] = [];
  const targets: Wanted[] = [];
  for (const name of options.targets) targets.push(...(await usable(name, options)));
  if (options.wantsPage && !targets.some(({ hasPage }) => hasPage)) {
    const message = 'HTML reports are available only for service scenarios (files with version 2)';
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint: 'See docs/scenarios.md.' });
  }
  for (const { target, isComparison } of targets) {
    // The unmodified scenario runs before its variants.
    const whole = isComparison
      ? outcomes.findLast(({ without }) => without === undefined)
      : undefined;
    outcomes.push(await simulate(target, whole?.campaign, options));
    if (options.signal.aborted) break;
  }
  const hasFailed = outcomes.some(({ campaign, differences: found }) => {
    if (found !== undefined) return found.length === 0;
    return campaign.failures.length > 0 || (options.requiresPoints && campaign.missed.length > 0);
  });
  for (const warning of new Set(outcomes.flatMap(warningsOf))) options.warn(warning);
  const evaluated = outcomes.map((outcome): Evaluated => {
    const seed = outcome.campaign.failures.at(0)?.seed ?? outcome.seedFirst;
    return { ...outcome, seed };
  });
  return {
    report: { ...reportOf(outcomes), above: (room) => expectationLines(evaluated, room) },
    page: () => expectationPage(evaluated),
    hasFailed,
    junit: junit(outcomes, options.requiresPoints),
  };
}

/** Runs without a protection are meant to go wrong, so they get no warnings. */
function warningsOf({ target, without, runnable: { service }, recorded }: Outcome): string[] {
  if (service === undefined || without !== undefined) return [];
  const ofLoads = recorded === undefined ? [] : loadWarnings(service, recorded.recorder);
  return [...coverageWarnings(service), ...ofLoads].map((warning) => `${target}: ${warning}`);
}

interface Wanted {
  /** Whether it has a page to show. */
  readonly hasPage: boolean;
  readonly target: Target;
  readonly isComparison: boolean;
}

async function usable(name: string, { without, warn }: SimulateOptions): Promise<Wanted[]> {
  const isFile = /[./]/.test(name) || existsSync(name);
  const target: Target = isFile
    ? { kind: 'file', name, text: await readScenarioText(name, warn) }
    : { kind: 'world', name };
  return orUsageError(() => {
    const { service } = openTarget(target, WORLDS);
    if (target.kind === 'world' || without.length === 0) {
      return [{ target, isComparison: false, hasPage: service !== undefined }];
    }
    if (!without.includes(EACH)) {
      return without.map((protection) => {
        openTarget({ ...target, without: protection }, WORLDS);
        return { target: { ...target, without: protection }, isComparison: false, hasPage: true };
      });
    }
    const others = Object.keys(service?.without ?? {}).map((protection) => ({
      target: { ...target, without: protection },
      isComparison: true,
      hasPage: true,
    }));
    return [{ target, isComparison: false, hasPage: service !== undefined }, ...others];
  });
}

async function simulate(
  target: Target,
  whole: Campaign | undefined,
  options: SimulateOptions,
): Promise<Outcome> {
  let recorded: Recorded | undefined;
  const runnable = recording(openTarget(target, WORLDS), (latest) => (recorded = latest));
  const fixed = options.isSeedGiven ? undefined : runnable.seed;
  const seedResults: SeedResult[] = [];
  const beginUs = clock.monotonicUs();
  const secondsSince = (): number => (clock.monotonicUs() - beginUs) / 1e6;
  const progress = new Progress(runnable.title, options.say);
  let written = 0;
  let described = Promise.resolve();
  const campaign = await runCampaign({
    target,
    runnable,
    seedFirst: fixed ?? options.seed,
    seeds: fixed === undefined ? options.seeds : 1,
    milliseconds: options.milliseconds,
    jobs: options.jobs,
    signal: options.signal,
    onResult: (result, soFar) => {
      if (seedResults.length < HASHES_MAX) seedResults.push(result);
      progress.show(soFar, secondsSince());
      if (result.failure === undefined || whole !== undefined) return undefined;
      written += 1;
      if (written > FAILURES_WRITTEN_MAX) return undefined;
      progress.interrupt();
      // Serialized, because results come from several threads.
      described = described.then(async () => {
        options.say(await describeFailure(target, result.seed, options));
      });
      return described;
    },
  });
  progress.interrupt();
  const seconds = secondsSince();
  const seedFirst = fixed ?? options.seed;
  const without = target.kind === 'file' ? target.without : undefined;
  const found = whole === undefined ? undefined : differences(whole, campaign);
  const outcome = { target: nameOf(target), without, runnable, differences: found, campaign };
  return { ...outcome, seconds, seedFirst, seedResults, recorded };
}

/** Hands over the measurements of each run of a service, so that plots need no second run. */
function recording(runnable: Runnable, onRecorded: (recorded: Recorded) => void): Runnable {
  if (runnable.service === undefined) return runnable;
  return {
    ...runnable,
    async runAsync(seed, options) {
      const recorded = await recordRun(runnable.scenario(seed), options);
      onRecorded(recorded);
      return recorded.result;
    },
  };
}

/** The target as arguments of `sim run`. */
const nameOf = (target: Target): string =>
  target.kind === 'file' && target.without !== undefined
    ? `${target.name} --without ${target.without}`
    : target.name;

/** Reruns a failed seed for the details that a campaign discards, and writes its failure file. */
async function describeFailure(
  target: Target,
  seed: number,
  options: SimulateOptions,
): Promise<string> {
  const runnable = openTarget(target, WORLDS);
  const scenario = runnable.scenario(seed);
  const result = await runSeed(runnable, seed, options.signal);
  const again = `cachectl sim run ${nameOf(target)} --seed ${seed}`;
  if (result === undefined) return `seed ${seed} failed. For the report, run: ${again}`;
  if (result.failure === undefined) {
    return `seed ${seed} failed, but passes when repeated: the run is not deterministic`;
  }
  const path = writeFailure(options.failuresDirectory, scenario, result, options.version);
  const report = reportFailure(scenario, result, {
    replay: `cachectl sim replay ${path}`,
    room: process.stderr.columns,
    // The last transitions do not explain a failed expectation.
    ...(result.failure.oracle === 'expectation' ? { transitions: 0 } : {}),
  });
  return `${report}\nseed      ${again}\n`;
}

function reportOf(outcomes: readonly Outcome[]): Report {
  const data = outcomes.map(({ target, differences: found, campaign, seconds, seedResults }) => ({
    target,
    ...(found === undefined ? {} : { differences: found }),
    seeds: campaign.seeds,
    seconds: round(seconds),
    events: campaign.steps,
    eventsPerSecond: Math.round(campaign.steps / seconds),
    seedsPerMinute: Math.round((campaign.seeds * 60) / seconds),
    virtualSeconds: round(campaign.virtualUs / 1e6),
    virtualOverReal: round(campaign.virtualUs / 1e6 / seconds),
    faults: Object.fromEntries(campaign.injected),
    points: Object.fromEntries(campaign.points),
    missed: campaign.missed,
    expected: campaign.expected,
    failures: campaign.failures.map(({ seed, traceHash, failure }) => ({
      seed,
      traceHash,
      ...failure,
    })),
    traceHashes: Object.fromEntries(
      seedResults
        .toSorted((a, b) => a.seed - b.seed)
        .map(({ seed, traceHash }) => [seed, traceHash]),
    ),
  }));
  return {
    kind: 'SimulationReport',
    data,
    view: {
      columns: [
        { title: 'target' },
        { title: 'seeds', align: 'right' },
        { title: 'failures', align: 'right' },
        { title: 'faults', align: 'right' },
        { title: 'points' },
        { title: 'virtual', align: 'right', givesWay: true },
        { title: 'events/s', align: 'right', givesWay: true },
        { title: 'seeds/min', align: 'right', givesWay: true },
        { title: 'never reached', wide: true },
      ],
      rows: outcomes.map(rowOf),
    },
    names: outcomes.flatMap(({ campaign }) => campaign.failures.map(({ seed }) => String(seed))),
  };
}

function rowOf({ target, campaign, seconds }: Outcome): Array<string | number> {
  const { points, missed } = campaign;
  return [
    target,
    campaign.seeds,
    campaign.failures.length,
    campaign.faults,
    `${points.length - missed.length}/${points.length}`,
    virtualTime(campaign.virtualUs),
    Math.round(campaign.steps / seconds),
    Math.round((campaign.seeds * 60) / seconds),
    missed.join(', '),
  ];
}

function virtualTime(virtualUs: number): string {
  const seconds = virtualUs / 1e6;
  if (seconds < 120) return `${seconds.toFixed(1)} s`;
  return seconds < 7200 ? `${(seconds / 60).toFixed(1)} min` : `${(seconds / 3600).toFixed(1)} h`;
}

function round(value: number): number {
  return Math.round(value * 1000) / 1000;
}

/** The progress line of a campaign: rewritten in place on a terminal, and infrequent in a log. */
class Progress {
  readonly #title: string;
  readonly #say: (message: string) => void;
  readonly #isTerminal = process.stderr.isTTY;
  #lastUs = clock.monotonicUs();
  #isShown = false;

  constructor(title: string, say: (message: string) => void) {
    this.#title = title;
    this.#say = say;
  }

  show(campaign: Campaign, seconds: number): void {
    const nowUs = clock.monotonicUs();
    const everyMs = this.#isTerminal ? PROGRESS_MS : PROGRESS_MS * PROGRESS_QUIET_FACTOR;
    if (nowUs - this.#lastUs < everyMs * 1000) return;
    this.#lastUs = nowUs;
    const { points, missed, failures } = campaign;
    const line = [
      `${this.#title}: ${plural(campaign.seeds, 'seed')}`,
      `${Math.round((campaign.seeds * 60) / seconds)}/min`,
      `${virtualTime(campaign.virtualUs)} of virtual time`,
      plural(campaign.faults, 'fault'),
      `${points.length - missed.length}/${points.length} points`,
      plural(failures.length, 'failure'),
    ].join(' · ');
    if (this.#isTerminal) process.stderr.write(`\r\u001b[K${line}`);
    else this.#say(line);
    this.#isShown = this.#isTerminal;
  }

  /** Clears the line before other output. */
  interrupt(): void {
    if (this.#isShown) process.stderr.write('\r\u001b[K');
    this.#isShown = false;
  }
}
