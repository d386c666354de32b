/**
 * Predictions of the simulator, compared with the same scenarios on real processes.
 *
 *     npm run bench -- calibration [--runs 5] [--seeds 5]
 *
 * A stampede, a resharding and a failover are each described once. The simulator runs them once for
 * each seed, and `sim live`'s runner plays them against a new cluster on loopback. Both
 * sides are evaluated by the same measures, and the medians are compared.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { retrying } from '../src/cli/live/admin.ts';
import { LiveScenario } from '../src/cli/live/live-scenario.ts';
import { median } from '../src/tools/load/index.ts';
import { rounded } from '../src/sim/scenarios/service/expectation.ts';
import { compile, recordRun } from '../src/sim/scenarios/service/index.ts';
import { measure, type MeasureName } from '../src/sim/scenarios/service/measures.ts';
import type { Recorder } from '../src/sim/scenarios/service/recorder.ts';
import {
  SERVICE_FILE_VERSION,
  serviceFileSchema,
  type ServiceFile,
} from '../src/sim/scenarios/service/schema.ts';
import type { ScenarioInput } from '../src/sim/scenarios/service/simulate.ts';
import { cachectlBin } from '../test/harness/cachectl.ts';
import { describeMachine } from './support/redis-servers.ts';

const MOVES_MS_MAX = 300_000;

const { values } = parseArgs({
  options: { runs: { type: 'string', default: '5' }, seeds: { type: 'string', default: '5' } },
});
const [runs, seeds] = [Number(values.runs), Number(values.seeds)];
if (![runs, seeds].every((count) => Number.isInteger(count) && count > 0)) {
  throw new Error('--runs and --seeds must be positive integers');
}

const zones = ['a', 'b', 'c', 'd'];
const cluster = { nodes: 3, proxies: 1, replicas: 1, shards: 12, memory: '32mb', zones };
const steady = { rate: '300/s', keys: 600, size: '1kb' };
const cacheAside = { ...steady, client: 'plain', loads: true, reads: '80%' } as const;

/** `movesMs`: the time from the last step until the last shard move has ended. */
type Compared = MeasureName | 'movesMs';

function define(title: string, input: ScenarioInput, measures: Array<[Compared, string]>) {
  const raw = { version: SERVICE_FILE_VERSION, title, ...input };
  const samples = measures.map(([name, who]) => {
    return { name, who, simulated: new Array<number>(), real: new Array<number>() };
  });
  return { raw, service: serviceFileSchema.parse(raw), samples };
}

const CASES = [
  define(
    'Stampede',
    {
      lasts: '3s',
      cluster,
      origin: { latency: '200ms', capacity: 200 },
      traffic: {
        aside: { ...cacheAside, reads: '100%', keys: 20 },
        leased: { ...steady, keys: 20 },
      },
      timeline: ['aside', 'leased'].flatMap((traffic) => [
        { at: '1s', do: 'expire' as const, traffic },
        { at: '1050ms', do: 'burst' as const, traffic, calls: 300 },
      ]),
    },
    [
      ['unavailableMs', 'aside'],
      ['failedCalls', 'aside'],
      ['originLoads', 'aside'],
      ['loadsAtOnce', 'aside'],
      ['originLoads', 'leased'],
    ],
  ),
  define(
    'Resharding',
    {
      lasts: '6s',
      cluster,
      traffic: { moved: { ...cacheAside, keys: 3000 } },
      timeline: [
        { at: '0s', do: 'add-node', node: 'n4' },
        { at: '1s', do: 'rebalance' },
      ],
    },
    [
      ['unavailableMs', 'moved'],
      ['failedCalls', 'moved'],
      ['originLoads', 'moved'],
      ['movesMs', 'moved'],
    ],
  ),
  define(
    'Failover',
    {
      lasts: '4s',
      cluster: { ...cluster, nodes: 4 },
      traffic: { direct: cacheAside, proxied: { ...cacheAside, via: 'proxies' }, sdk: steady },
      timeline: [{ at: '1s', do: 'crash', who: 'n1' }],
    },
    [
      ['unavailableMs', 'direct'],
      ['failedCalls', 'direct'],
      ['originLoads', 'direct'],
      ['unavailableMs', 'proxied'],
      ['failedCalls', 'proxied'],
      ['originLoads', 'proxied'],
      ['originLoads', 'sdk'],
    ],
  ),
];

function movesMs({ timeline, lasts }: ServiceFile, { happenings }: Recorder): number | undefined {
  const last = happenings.findLast(({ kind }) => kind === 'move');
  if (last === undefined) return undefined;
  if (last.atUs > lasts * 1000) process.stderr.write('warning: moves outlasted the traffic\n');
  return last.atUs / 1000 - Math.max(...timeline.map(({ at }) => at));
}

function note(
  { service, samples }: (typeof CASES)[number],
  side: 'simulated' | 'real',
  recorder: Recorder,
): void {
  for (const sample of samples) {
    const scope = { fromUs: 0, toUs: service.lasts * 1000, who: sample.who };
    const value =
      sample.name === 'movesMs'
        ? movesMs(service, recorder)
        : measure(recorder, sample.name, scope);
    if (value === undefined)
      throw new Error(`${service.title}: no ${sample.name} of ${sample.who}`);
    sample[side].push(value);
  }
}

// First, because a simulation blocks the event loop and bans the real timers.
for (const each of CASES) {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const { result, recorder } = await recordRun(compile(each, seed));
    if (result.failure !== undefined) throw new Error(result.failure.sentence);
    note(each, 'simulated', recorder);
  }
  process.stderr.write(`${each.service.title}: simulated\n`);
}

async function playLive(service: ServiceFile, trafficSeed: number): Promise<Recorder> {
  const warn = (message: string): void => void process.stderr.write(`warning: ${message}\n`);
  await using live = new LiveScenario({
    service,
    trafficSeed,
    program: cachectlBin,
    say: () => {},
    warn,
  });
  await live.start();
  const { admin, traffic } = live;
  if (admin === undefined || traffic === undefined) throw new Error('the run has not started');
  const beganMs = performance.now();
  const recordMoves = async (atMs: number): Promise<void> => {
    await sleep(atMs);
    await retrying(MOVES_MS_MAX, new AbortController().signal, async () => {
      const { moves } = await admin.ask('move.list', { all: true });
      const {
        moves: { active },
      } = await admin.ask('cluster.status', {});
      if (moves.length === 0 || active > 0) throw new Error('the resharding does not end');
    });
    const atUs = (performance.now() - beganMs) * 1000;
    traffic.recorder.happenings.push({ atUs, kind: 'move', who: undefined, words: 'all done' });
  };
  const rebalances = service.timeline.filter((step) => step.do === 'rebalance');
  await Promise.all([live.play(), ...rebalances.map(async ({ at }) => recordMoves(at))]);
  if (live.shortfalls().length > 0) throw new Error(live.shortfalls().join('; '));
  return traffic.recorder;
}

for (let seed = 1; seed <= runs; seed += 1) {
  for (const each of CASES) note(each, 'real', await playLive(each.service, seed));
  process.stderr.write(`real run ${seed} of ${runs}\n`);
}

const spread = (all: readonly number[]): string =>
  `${rounded(median(all))} (${rounded(Math.min(...all))} to ${rounded(Math.max(...all))})`;

function errorOf(simulated: number, real: number): string {
  if (real === 0) return simulated === 0 ? '0%' : `+${rounded(simulated)}`;
  return `${simulated > real ? '+' : ''}${Math.round((100 * (simulated - real)) / real)}%`;
}

console.log(describeMachine());
console.log(`\nMedians of ${seeds} simulated and ${runs} real runs, with their range.\n`);
console.log('| Scenario | Measure | Group | Simulated | Real | Error |');
console.log('| --- | --- | --- | --: | --: | --: |');
for (const { service, samples } of CASES) {
  for (const { name, who, simulated, real } of samples) {
    const error = errorOf(median(simulated), median(real));
    console.log(
      `| ${[service.title, name, who, spread(simulated), spread(real), error].join(' | ')} |`,
    );
  }
}
