/** The base of `import` and `export`, which differ only in which side is cachectl. */
import { Flags } from '@oclif/core';
import { CachectlError, EXIT } from '../../model/errors.ts';
import { invariant } from '../../base/runtime/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import {
  copyToServer,
  ImportRecord,
  Mirror,
  requireAbilities,
  type Selection,
  Server,
  ServerSource,
  Tally,
  Target,
  verify,
  type Endpoint,
  type Source,
} from '../../tools/transfer/index.ts';
import { BaseCommand, outputFlags } from '../base-command.ts';
import { toCachectlError } from '../failure.ts';
import { canPrompt, confirmOrRefuse, yesFlag } from '../input/confirm.ts';
import { flagsOf } from '../input/settings.ts';
import type { Report } from '../output/output.ts';
import { progressBar, withoutProgress, withProgress } from '../output/progress.ts';
import { untilStopped } from '../serve/until-stopped.ts';
import { endpointSettings } from './endpoints.ts';
import { noteSelection, warnOfEviction } from './notices.ts';
import type { RecordFile } from './record-file.ts';
import { selectionFlags } from './selection-flags.ts';
import {
  copyReport,
  counted,
  dataOf,
  joinReports,
  sumOfKeys,
  verifyReport,
} from './transfer-report.ts';

/** Without a terminal, a progress line is printed at this interval. */
const PROGRESS_LINE_MS = 10_000;
/** A source with less than this share of the target's keys has probably lost its data. */
const SOURCE_SHARE_MIN = 0.1;

export const transferFlags = {
  live: Flags.boolean({
    summary:
      'Keep copying changes until interrupted. Deletes selected keys of the target that the source does not have.',
    exclusive: ['verify'],
  }),
  verify: Flags.boolean({ summary: 'Compare both sides by value instead of copying.' }),
  ...selectionFlags,
  'allow-eviction': Flags.boolean({
    summary:
      'Read and write values that can make either side evict keys, continue when one does, and with --live delete the keys that the source evicts.',
  }),
  'allow-deletion': Flags.boolean({
    summary:
      'With --live, also delete keys that the source may have lost or refused, and any share of the keys. --yes does not imply it.',
    dependsOn: ['live'],
  }),
  yes: yesFlag,
  ...flagsOf(endpointSettings),
  ...outputFlags,
};

interface Mode {
  readonly live: boolean;
  readonly verify: boolean;
  readonly 'allow-eviction': boolean;
  readonly 'allow-deletion': boolean;
  readonly yes: boolean;
}

/** A transfer has one part for each namespace. */
export interface Part {
  readonly tally: Tally;
  readonly source: Source;
  /** The number of selected keys. */
  readonly total: number;
}

/** Connects the two sides of a part. With `file`, the copied keys are recorded there. */
export type Route = () => Promise<{
  tally: Tally;
  source: Source;
  server: Server;
  file?: RecordFile;
}>;

interface Job extends Part {
  readonly target: Target;
  readonly file: RecordFile | undefined;
}

export abstract class TransferCommand extends BaseCommand {
  /** The tally of a transfer with one part; otherwise it holds only warnings about the whole. */
  protected readonly tally = new Tally();
  protected readonly resources = new DisposableStack();
  readonly #namespaces = new Map<Tally, string>();
  readonly #reported = new Set<string>();
  readonly #durationsMs = new Map<Part, number>();
  readonly #startUs = clock.monotonicUs();

  protected override async finally(): Promise<void> {
    this.resources.dispose();
  }

  /** A tally whose warnings and results are labelled with this namespace. */
  protected tallyOf(namespace: string): Tally {
    const tally = new Tally();
    this.#namespaces.set(tally, namespace);
    return tally;
  }

  protected async openSource(
    endpoint: Endpoint,
    tally: Tally,
    selection: Selection,
  ): Promise<ServerSource> {
    return ServerSource.open(this.resources.use(await Server.connect(endpoint)), tally, selection);
  }

  /** Checks both sides of each part, and asks before any of them overwrites keys. */
  protected async prepare(routes: readonly Route[], mode: Mode): Promise<Job[]> {
    const jobs: Job[] = [];
    const occupied: string[] = [];
    for (const route of routes) {
      const { tally, source, server, file } = await route();
      if (source instanceof ServerSource) refuseSame(source.server, server);
      const target = await Target.open(server, tally, mode['allow-eviction'] || mode.verify);
      if (!mode.verify && !mode['allow-eviction']) {
        preventEviction(source, server, mode.live, routes.length);
      }
      const selected = await source.countSelected();
      await target.requireDatabases(selected.keys());
      const job = { tally, source, target, file, total: sumOfKeys(selected) };
      jobs.push(job);
      this.describe(job);
      if (!mode.verify) occupied.push(...(await this.#checkTarget(job, mode)));
      if (this.#namespaces.has(tally)) release(job);
    }
    this.#reportWarnings();
    if (occupied.length > 0) {
      const keys = jobs[0].source.selection.hasPatterns ? 'selected keys' : 'keys';
      const effect = mode.live
        ? `Overwrite the ${keys} of the target, and delete those that the source does not have?`
        : `Overwrite the ${keys} of the target that have the same names?`;
      await confirmOrRefuse(`${occupied.join(' ')} ${effect}`, mode);
    }
    return jobs;
  }

  /** Says how many keys the patterns select. */
  protected describe(part: Part): void {
    const note = noteSelection(part);
    if (note !== undefined) this.say(`${this.#labelOf(part.tally)}${note}`);
  }

  /** Copies, mirrors or compares, and prints the report. */
  protected async transfer(kind: string, jobs: readonly Job[], mode: Mode): Promise<void> {
    if (mode.verify) {
      await this.inTurn('Compared', jobs, (job, stop) =>
        verify(job.source, job.target, job.tally, stop),
      );
      const isEqual = jobs.every(({ tally }) => tally.differences.count === 0);
      await this.finish(this.reportOf(jobs, verifyReport), isEqual);
      return;
    }
    for (const { tally, target, file } of jobs) {
      file?.remove();
      tally.record = file && new ImportRecord(target.datasetId, target.server.endpoint.databases);
    }
    if (mode.live) await this.#mirror(jobs, mode);
    else {
      await this.inTurn('Copied', jobs, async (job, stop) => {
        await copyToServer(job.source, job.target, job.tally, stop);
        if (job !== jobs.at(-1)) return;
        // Namespaces share their tenant's quota, so a later one can evict the keys of an earlier one.
        for (const earlier of jobs.slice(0, -1)) {
          await earlier.target.check();
          release(earlier);
        }
      });
    }
    for (const { tally, file } of jobs) {
      const warning = tally.record && (await file?.write(tally.record));
      if (warning !== undefined) tally.warnings.add(warning);
    }
    await this.finish(
      this.reportOf(jobs, (tally, durationMs) => copyReport(kind, tally, durationMs)),
    );
  }

  /** Runs the parts one after the other, each with only its own connections open. */
  protected inTurn<Own extends Part>(
    verb: string,
    parts: readonly Own[],
    work: (part: Own, stop: AbortSignal) => Promise<void>,
  ): Promise<void> {
    return this.watch(verb, parts, async (stop) => {
      for (const part of parts) await this.timed(part, () => work(part, stop));
    });
  }

  /** Runs one part, notes its duration, and closes its connections. */
  protected async timed(part: Part, work: () => Promise<void>): Promise<void> {
    const startUs = this.#namespaces.has(part.tally) ? clock.monotonicUs() : this.#startUs;
    await work();
    release(part);
    this.#durationsMs.set(part, (clock.monotonicUs() - startUs) / 1000);
  }

  protected reportOf(
    parts: readonly Part[],
    of: (tally: Tally, durationMs: number) => Report,
  ): Report {
    const elapsedMs = (clock.monotonicUs() - this.#startUs) / 1000;
    return joinReports(
      parts.map((part) => [
        this.#namespaces.get(part.tally),
        of(part.tally, this.#durationsMs.get(part) ?? elapsedMs),
      ]),
      elapsedMs,
    );
  }

  /** Returns a sentence with the numbers of keys, if the target has any. */
  async #checkTarget({ tally, source, target, total }: Job, mode: Mode): Promise<string[]> {
    const existing = sumOfKeys(await target.countSelected(source));
    const counts = `${this.#labelOf(tally)}The source has ${counted(total, 'key')}, and the target ${counted(existing, 'key')}.`;
    if (mode.live && !mode['allow-deletion'] && total < existing * SOURCE_SHARE_MIN) {
      const message = `${counts} --live would delete most of the target, so nothing was changed`;
      throw new CachectlError('ERR_CACHECTL_FAILED', message, {
        hint: 'Check that the source has its data. If it does, pass --allow-deletion, or select its keys with --match.',
      });
    }
    await requireAbilities(source, target.server, tally, mode.live);
    if (source instanceof ServerSource) warnOfEviction(source.server, target.server, this.tally);
    return existing > 0 ? [counts] : [];
  }

  /** Runs an operation with a progress line. Its failure says how far it got. */
  protected async watch<T>(
    verb: string,
    parts: readonly Part[],
    work: (stop: AbortSignal) => Promise<T>,
    status: () => string | undefined = () => undefined,
  ): Promise<T> {
    const sum = (count: (part: Part) => number): number =>
      parts.reduce((before, part) => before + count(part), 0);
    const total = sum((part) => part.total);
    const keys = (): number => sum(({ tally }) => tally.keys);
    const done = (): string =>
      `${verb} ${keys().toLocaleString('en-US')} of ${counted(total, 'key')}`;
    const label = (): string =>
      status() ?? `${progressBar(Math.min(1, keys() / Math.max(1, total)))} ${done()}`;
    const log = (): void => {
      if (!process.stderr.isTTY) this.say(status() ?? done());
      this.#reportWarnings();
      timer = timers.after(PROGRESS_LINE_MS, log);
    };
    let timer = timers.after(PROGRESS_LINE_MS, log);
    const stop = new AbortController();
    void untilStopped().then(() =>
      stop.abort(new CachectlError('ERR_CACHECTL_INTERRUPTED', 'interrupted')),
    );
    this.#reportWarnings();
    try {
      return await withProgress(label, () => work(stop.signal));
    } catch (thrown) {
      this.#reportWarnings();
      const { code, message, hint, cause } = toCachectlError(thrown);
      const [deletions, skips] = [
        sum((it) => it.tally.deleted),
        sum((it) => it.tally.skipped.count),
      ];
      const deleted = deletions === 0 ? '' : `, deleted ${deletions}`;
      const skipped = skips === 0 ? '' : `, and skipped ${skips}`;
      const { data } = this.reportOf(parts, (tally) => ({
        kind: '',
        data: dataOf(tally),
        view: '',
        names: [],
      }));
      throw new CachectlError(
        code,
        `${message.replace(/\.$/, '')}. ${done()}${deleted}${skipped}.`,
        {
          cause,
          details: Object.assign({}, data),
          ...(hint === undefined ? {} : { hint }),
        },
      );
    } finally {
      timer.cancel();
    }
  }

  /** Exits with 5 unless the result is good and nothing was skipped or kept. */
  protected async finish(report: Report, isGood = true): Promise<void> {
    this.#reportWarnings();
    await this.print(report);
    if (!isGood || this.#tallies.some(({ skipped, kept }) => skipped.count + kept.count > 0))
      this.exit(EXIT.unhealthy);
  }

  /** All parts run at the same time, and cut over together. */
  async #mirror(jobs: readonly Job[], mode: Mode): Promise<void> {
    const mirrors = jobs.map(({ source, target, tally }) => {
      invariant(source instanceof ServerSource, 'the source of a live copy is not a server');
      return new Mirror(source, target, tally, {
        allowsDeletion: mode['allow-deletion'],
        allowsEviction: mode['allow-eviction'],
        confirm: (question) => confirmDeletion(`${this.#labelOf(tally)}${question}`),
      });
    });
    const onSync = (own: Mirror): void => {
      if (mirrors.some((mirror) => mirror !== own && !mirror.isInSync)) return;
      const [skipped, kept] = (['skipped', 'kept'] as const).map((name) =>
        jobs.reduce((sum, { tally }) => sum + tally[name].count, 0),
      );
      const state = [
        mirrors.every(({ hearsAll }) => hearsAll) ? 'In sync.' : 'In sync as of the last scan.',
        ...(skipped === 0 ? [] : [`Skipped ${skipped}.`]),
        ...(kept === 0 ? [] : [`Kept ${counted(kept, 'key')} that the source does not have.`]),
      ];
      this.#reportWarnings();
      const clear = process.stderr.isTTY ? '\r\u001B[K' : '';
      this.say(`${clear}${state.join(' ')} To cut over, stop the writers and press Ctrl-C.`);
    };
    const status = (): string | undefined => {
      if (!mirrors.every(({ hasScanned }) => hasScanned)) return undefined;
      const phase = mirrors.every(({ isInSync }) => isInSync) ? 'Following changes' : 'Catching up';
      const updates = jobs.reduce((sum, { tally }) => sum + tally.updates, 0);
      const waiting = mirrors.reduce((sum, { backlog }) => sum + backlog, 0);
      return `${phase}: ${counted(updates, 'update')}, ${counted(waiting, 'key')} waiting`;
    };
    const run = async (stop: AbortSignal): Promise<void> => {
      // The first failure stops the others, which finish their writes.
      const failure = new AbortController();
      const either = AbortSignal.any([stop, failure.signal]);
      const running = mirrors.map((mirror) =>
        mirror.run(either, () => onSync(mirror)).catch((error: unknown) => failure.abort(error)),
      );
      await Promise.all(running);
      failure.signal.throwIfAborted();
    };
    await this.watch('Copied', jobs, run, status);
  }

  get #tallies(): Tally[] {
    return [this.tally, ...this.#namespaces.keys()];
  }

  #labelOf(tally: Tally): string {
    const namespace = this.#namespaces.get(tally);
    return namespace === undefined ? '' : `${namespace}: `;
  }

  #reportWarnings(): void {
    for (const tally of this.#tallies) {
      for (const text of tally.warnings) {
        const warning = `${this.#labelOf(tally)}${text}`;
        if (this.#reported.has(warning)) continue;
        this.#reported.add(warning);
        this.warn(warning);
      }
    }
  }
}

/** `--yes` does not answer it: that was given before the keys disappeared. */
async function confirmDeletion(question: string): Promise<boolean> {
  if (!canPrompt()) return false;
  const asking = withoutProgress(() => confirmOrRefuse(question, { yes: false }));
  return asking.then(() => true).catch(() => false);
}

/** Idle connections count against the tenant's quota. */
export function release({ source, target }: Part & { readonly target?: Target }): void {
  if (source instanceof ServerSource) source.server.release();
  target?.server.release();
}

/** Fails if either side lacks memory for a copy, and makes the copy stop if the source evicts. */
function preventEviction(source: Source, target: Server, isLive: boolean, parts: number): void {
  // Live parts run at the same time, each with its own connections and change feed.
  const sharers = isLive ? parts : 1;
  const connections = sharers > 1 ? 1 : 0;
  target.budget.sharers = sharers;
  target.requireHeadroom(connections);
  if (!(source instanceof ServerSource)) return;
  source.refusesEviction = true;
  source.server.budget.sharers = sharers;
  source.server.requireHeadroom(isLive ? connections + 1 : 0);
}

/** Two tenants of one cluster are different keyspaces. */
function refuseSame(source: Server, target: Server): void {
  const keyspaceOf = ({ isCachectl, endpoint }: Server): string =>
    isCachectl ? (endpoint.username ?? 'default').replace(/:.*|\/default\b.*/, '') : '';
  const id = source.info.get('run_id');
  const sharesNode =
    (id !== undefined && id === target.info.get('run_id')) ||
    source.primaries.some(({ host, port }) =>
      target.primaries.some((node) => node.host === host && node.port === port),
    );
  if (sharesNode && keyspaceOf(source) === keyspaceOf(target)) {
    throw new CachectlError('ERR_CACHECTL_USAGE', 'the source and the target are the same server');
  }
}
