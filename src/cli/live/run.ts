/** What `sim live` does: starts the cluster, runs the command under the timeline, and cleans up. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { timers } from '../../base/runtime/node/clock.ts';
import { CachectlError } from '../../model/errors.ts';
import { plural } from '../../model/few.ts';
import { formatDuration } from '../../model/quantities.ts';
import { unquoted } from '../../sim/scenarios/quoted-values.ts';
import { Source } from '../../sim/scenarios/scenario-source.ts';
import { SERVICE_FILE_VERSION, type ServiceFile } from '../../sim/scenarios/service/schema.ts';
import { readServiceFile } from '../../sim/scenarios/service/service-file.ts';
import { readScenarioText } from '../sim/scenario-text.ts';
import { orUsageError } from '../sim/usage-error.ts';
import { LiveScenario } from './live-scenario.ts';
import { READY_MS_MAX } from './provision.ts';
import { checkProgram, EXIT_CODES, exitCodeOf, UserCommand, type Ending } from './user-command.ts';
import { checkVariableNames, environmentOf } from './variables.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;
/** The default time limit of a command is the scenario's duration plus this. */
const SPARE_MS = 60_000;
const START_MS_MAX = 2 * READY_MS_MAX;
const READY_POLL_MS = 10;

export interface LiveOptions {
  readonly file: string;
  readonly without: string | undefined;
  /** The program and its arguments. */
  readonly command: readonly string[];
  readonly timeoutMs: number | undefined;
  readonly hasTraffic: boolean;
  /** Whether the timeline waits until the command has created its ready file. */
  readonly waitsForReady: boolean;
  /** Whether a command that succeeds without all of the faults, or without using the cluster, is a failure. */
  readonly isStrict: boolean;
  readonly say: (message: string) => void;
  readonly warn: (message: string) => void;
}

/** An ending that the command did not choose, with the signal that it gets. */
type Interruption = Ending & { readonly signal: NodeJS.Signals };

/**
 * @returns the exit code
 * @throws {CachectlError} if the scenario is invalid, or its cluster does not start
 */
export async function runLive(options: LiveOptions): Promise<number> {
  const { command, hasTraffic, isStrict, say, warn } = options;
  const service = await readScenario(options);
  checkVariableNames(service);
  if (isStrict && service.timeline.length === 0) {
    throw new CachectlError(
      'ERR_CACHECTL_FAILED',
      '--strict: the scenario has no timeline, so no fault would be tested',
    );
  }
  const unusable = checkProgram(command[0]);
  if (unusable !== undefined) {
    say(`Error: ${unusable.cause}`);
    return unusable.exitCode;
  }
  const trafficSeed = hasTraffic ? (service.seed ?? 1) : undefined;
  const interrupted = untilInterrupted();
  await using live = new LiveScenario({
    service,
    trafficSeed,
    countsCommands: isStrict,
    program: process.argv[1],
    say,
    warn,
  });
  for (const line of introduction(service, hasTraffic)) say(line);
  const early = await start(live, interrupted);
  const { exitCode, cause } = early ?? (await runCommand(live, service, options, interrupted));
  say(`${cause[0].toUpperCase()}${cause.slice(1)}.`);
  const shortfalls = live.shortfalls();
  if (shortfalls.length > 0)
    warn(['the timeline was not played in full:', ...shortfalls].join('\n  '));
  for (const line of live.traffic?.summary() ?? []) say(line);
  if (!isStrict || exitCode !== 0) return exitCode;
  if (shortfalls.length > 0) {
    say('Error: --strict: the command has not been tested under all faults.');
    return 1;
  }
  const successes = await live.successes();
  if (successes === 0) {
    say(
      'Error: --strict: no command on data has succeeded since the first step, so nothing was tested. Check that the command uses REDIS_URL or CACHECTL_SEEDS, and its login.',
    );
    return 1;
  }
  say(`At least ${plural(successes, 'command')} succeeded since the first step.`);
  if (hasTraffic) warn("--strict cannot tell the command's calls from those of --traffic");
  return 0;
}

async function readScenario({ file, without, warn }: LiveOptions): Promise<ServiceFile> {
  const text = await readScenarioText(file, warn);
  return orUsageError(() => {
    const source = new Source(text, file);
    const root = source.root();
    if ((unquoted(root['version']) ?? root['version']) !== SERVICE_FILE_VERSION) {
      source.fail(['version'], `must be ${SERVICE_FILE_VERSION}: only service scenarios run live`);
    }
    // The command is the service, so the file needs no traffic.
    return readServiceFile(source, without, { instances: 1, ...root }).service;
  });
}

function* introduction(service: ServiceFile, hasTraffic: boolean): Generator<string> {
  const { title, cluster, traffic, queues, expect } = service;
  const proxies = cluster.proxies === 1 ? '1 proxy' : `${cluster.proxies} proxies`;
  yield `${title}: starting ${plural(cluster.peers, 'meta peer')}, ${plural(cluster.nodes, 'node')} and ${proxies}.`;
  yield 'This run uses real processes and real time: it is not deterministic, and cannot be replayed.';
  if (!hasTraffic && Object.keys({ ...traffic, ...queues }).length > 0) {
    yield "The scenario's own traffic is not generated; add it with --traffic.";
  }
  if (Object.keys(expect).length > 0) {
    yield "The scenario's expectations are not checked: the command's exit code is the result.";
  }
}

/** The handlers stay installed, so that a second signal cannot cut the cleanup short. */
function untilInterrupted(): Promise<Interruption> {
  return new Promise((resolve) => {
    for (const signal of SIGNALS) {
      process.removeAllListeners(signal);
      process.on(signal, () =>
        resolve({ signal, exitCode: exitCodeOf(signal), cause: `interrupted by ${signal}` }),
      );
    }
  });
}

/** @returns the interruption, if one comes first */
async function start(
  live: LiveScenario,
  interrupted: Promise<Interruption>,
): Promise<Ending | undefined> {
  const late = Promise.withResolvers<never>();
  const message = `the cluster did not start within ${formatDuration(START_MS_MAX)}`;
  const timer = timers.after(START_MS_MAX, () =>
    late.reject(new CachectlError('ERR_CACHECTL_TIMEOUT', message)),
  );
  try {
    return await Promise.race([live.start().then(() => undefined), interrupted, late.promise]);
  } finally {
    timer.cancel();
  }
}

async function runCommand(
  live: LiveScenario,
  service: ServiceFile,
  { command, waitsForReady, timeoutMs = service.lasts + SPARE_MS, say }: LiveOptions,
  interrupted: Promise<Interruption>,
): Promise<Ending> {
  const readyFile = join(live.guardian.directory, 'ready');
  const environment = environmentOf(service, live.cluster, live.secrets);
  const waiting = waitsForReady ? ' The timeline starts when it creates $CACHECTL_READY_FILE.' : '';
  say(`The cluster is ready at ${environment['CACHECTL_SEEDS']}. Running ${command[0]}.${waiting}`);
  const running = new UserCommand(
    command,
    { ...environment, CACHECTL_READY_FILE: readyFile },
    live.guardian,
  );
  const late = Promise.withResolvers<Interruption>();
  const cause = `the command did not exit within ${formatDuration(timeoutMs)} and was stopped; raise --timeout if it needs longer`;
  const timer = timers.after(timeoutMs, () =>
    late.resolve({ signal: 'SIGTERM', exitCode: EXIT_CODES.timedOut, cause }),
  );
  const over = new AbortController();
  const play = async (): Promise<never> => {
    while (waitsForReady && !over.signal.aborted && !existsSync(readyFile))
      await sleep(READY_POLL_MS);
    await live.play();
    // The cluster stays up for as long as the command runs.
    return new Promise(() => {});
  };
  let ending: Ending | Interruption | undefined;
  try {
    ending = await Promise.race([running.ended, interrupted, late.promise, play()]);
    return ending;
  } finally {
    timer.cancel();
    over.abort();
    live.stop();
    await running.stop(ending !== undefined && 'signal' in ending ? ending.signal : 'SIGTERM');
  }
}
