/** What `import` and `export` share. They differ only in which side is cachectl. */
import { Flags } from '@oclif/core';
import { CachectlError, EXIT } from '../../../cluster/errors.ts';
import { clock, timers } from '../../../runtime/node/clock.ts';
import {
  copyToServer,
  Mirror,
  Selection,
  Server,
  ServerSource,
  Tally,
  Target,
  verify,
  type Endpoint,
  type Source,
} from '../../../transfer/index.ts';
import { BaseCommand, outputFlags } from '../base-command.ts';
import { toCachectlError } from '../failure.ts';
import { confirmOrRefuse, yesFlag } from '../input/confirm.ts';
import { flagsOf } from '../input/settings.ts';
import type { Report } from '../output/output.ts';
import { progressBar, withProgress } from '../output/progress.ts';
import { untilStopped } from '../serve/until-stopped.ts';
import { endpointSettings } from './endpoints.ts';
import { copyReport, counted, dataOf, verifyReport } from './transfer-report.ts';

/** Without a terminal, progress is a line this often. */
const PROGRESS_LINE_MS = 10_000;
/** A source with less than this share of the target's keys has probably lost its data. */
const SOURCE_SHARE_MIN = 0.1;

export const transferFlags = {
  live: Flags.boolean({
    summary:
      'Keep copying changes until interrupted. Deletes keys of the target that the source does not have.',
    exclusive: ['verify'],
  }),
  verify: Flags.boolean({ summary: 'Compare both sides by value instead of copying.' }),
  'allow-eviction': Flags.boolean({ summary: 'Continue when the target evicts keys.' }),
  yes: yesFlag,
  ...flagsOf(endpointSettings),
  ...outputFlags,
};

interface Mode {
  readonly live: boolean;
  readonly verify: boolean;
  readonly 'allow-eviction': boolean;
  readonly yes: boolean;
}

const sumOfKeys = (keys: ReadonlyMap<number, number>): number =>
  [...keys.values()].reduce((sum, count) => sum + count, 0);

export abstract class TransferCommand extends BaseCommand {
  protected readonly tally = new Tally();
  protected readonly resources = new DisposableStack();
  readonly #reported = new Set<string>();
  readonly #startUs = clock.monotonicUs();

  protected get elapsedMs(): number {
    return (clock.monotonicUs() - this.#startUs) / 1000;
  }

  protected override async finally(): Promise<void> {
    this.resources.dispose();
  }

  protected async openSource(endpoint: Endpoint, database?: number): Promise<ServerSource> {
    const server = this.resources.use(await Server.connect(endpoint));
    const databases = database === undefined ? undefined : new Map([[database, database]]);
    const source = await ServerSource.open(server, this.tally, new Selection({ databases }));
    if (source.otherDatabases.length > 0) {
      this.tally.warnings.add(
        `the URL selects database ${database}, so the keys of database ${source.otherDatabases.join(', ')} are left out`,
      );
    }
    return source;
  }

  /** Copies, mirrors or compares, and prints the report. */
  protected async transfer(
    kind: string,
    source: Source,
    server: Server,
    mode: Mode,
  ): Promise<void> {
    const { tally } = this;
    if (source instanceof ServerSource) refuseSame(source.server, server);
    const target = await Target.open(server, tally, mode['allow-eviction'] || mode.verify);
    const selected = await source.countSelected();
    await target.requireDatabases(selected.keys());
    if (mode.verify) {
      await this.watch('Compared', source, (stop) => verify(source, target, tally, stop));
      await this.finish(verifyReport(tally), tally.differences.count === 0);
      return;
    }
    const existing = sumOfKeys(await target.countSelected(source));
    const offered = sumOfKeys(selected);
    const counts = `The source has ${counted(offered, 'key')}, and the target ${counted(existing, 'key')}.`;
    if (mode.live && offered < existing * SOURCE_SHARE_MIN) {
      const message = `${counts} --live would delete most of the target, so nothing was changed`;
      throw new CachectlError('ERR_CACHECTL_FAILED', message, {
        hint: 'Check that the source has its data. If it does, empty the target first.',
      });
    }
    if (existing > 0) {
      const effect = mode.live
        ? 'Overwrite the keys of the target, and delete those that the source does not have?'
        : 'Overwrite the keys of the target that have the same names?';
      await confirmOrRefuse(`${counts} ${effect}`, mode);
    }
    if (mode.live && source instanceof ServerSource) await this.#mirror(source, target);
    else await this.watch('Copied', source, (stop) => copyToServer(source, target, tally, stop));
    await this.finish(copyReport(kind, tally, this.elapsedMs));
  }

  /** Runs an operation with a progress line. Its failure says how far it got. */
  protected async watch<T>(
    verb: string,
    source: Source,
    work: (stop: AbortSignal) => Promise<T>,
    status: () => string | undefined = () => undefined,
  ): Promise<T> {
    const { tally } = this;
    const total = sumOfKeys(source.keys);
    const done = (): string =>
      `${verb} ${tally.keys.toLocaleString('en-US')} of ${counted(total, 'key')}`;
    const words = (): string =>
      status() ?? `${progressBar(Math.min(1, tally.keys / Math.max(1, total)))} ${done()}`;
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
      return await withProgress(words, () => work(stop.signal));
    } catch (thrown) {
      const { code, message, hint, cause } = toCachectlError(thrown);
      const deleted = tally.deleted === 0 ? '' : `, deleted ${tally.deleted}`;
      const skipped = tally.skipped.count === 0 ? '' : `, and skipped ${tally.skipped.count}`;
      throw new CachectlError(
        code,
        `${message.replace(/\.$/, '')}. ${done()}${deleted}${skipped}.`,
        {
          cause,
          details: dataOf(tally),
          ...(hint === undefined ? {} : { hint }),
        },
      );
    } finally {
      timer.cancel();
    }
  }

  /** Exits with 5 unless the result is good and nothing was skipped. */
  protected async finish(report: Report, isGood = true): Promise<void> {
    this.#reportWarnings();
    await this.print(report);
    if (!isGood || this.tally.skipped.count > 0) this.exit(EXIT.unhealthy);
  }

  async #mirror(source: ServerSource, target: Target): Promise<void> {
    const { tally } = this;
    const mirror = new Mirror(source, target, tally);
    const onSync = (): void => {
      const skipped = tally.skipped.count === 0 ? '' : ` Skipped ${tally.skipped.count}.`;
      const clear = process.stderr.isTTY ? '\r\u001B[K' : '';
      this.say(`${clear}In sync.${skipped} To cut over, stop the writers and press Ctrl-C.`);
    };
    const status = (): string | undefined => {
      if (!mirror.hasScanned) return undefined;
      const phase = mirror.isInSync ? 'Following changes' : 'Catching up';
      return `${phase}: ${counted(tally.updates, 'update')}, ${counted(mirror.backlog, 'key')} waiting`;
    };
    await this.watch('Copied', source, (stop) => mirror.run(stop, onSync), status);
  }

  #reportWarnings(): void {
    for (const warning of this.tally.warnings) {
      if (this.#reported.has(warning)) continue;
      this.#reported.add(warning);
      this.warn(warning);
    }
  }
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
