/**
 * The headline benchmark: throughput and CPU time of common workloads, compared with Redis and Valkey.
 *
 *     npm run bench -- redis [--server PATH]... [--pipelines 1,16] [--only 'core|large|GET|BullMQ']
 *                            [--rounds 5] [--seconds 3] [--first-seconds 1.2] [--against-checkout PATH]
 *
 * One process of the built package serves all workloads. All servers are pinned to one core and
 * redis-benchmark, with 50 connections, to another. They take turns with the same number of requests,
 * for at least `--seconds` each. A row has the medians of its rounds, and our ratios to the best of the other servers, with their range:
 * above 1, we are ahead. The first round, which includes JIT compilation, is reported separately. Where
 * our core is well below 100% busy the client is the limit, and only the CPU ratio tells the servers apart.
 */
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { median, readCpuTime } from '../src/tools/load/index.ts';
import { runBullMqJobs } from './support/bullmq-load.ts';
import { inTurn, ratioToBest } from './support/peers.ts';
import { measure, type Sample } from './support/redis-client.ts';
import { describeMachine } from './support/redis-servers.ts';
import { inRounds, rangeText, ROUND_SECONDS } from './support/rounds.ts';
import { type SecuredServer, startSecured } from './support/secured-servers.ts';
import { type Workload, WORKLOADS } from './support/workloads.ts';

const CONNECTIONS = 50;
/** With this many random writes for each key, 2% of the keys are missing. */
const FILLS_PER_KEY = 4;

/** Jobs in each of the two rounds of the warm-up. */
const JOBS = 3000;
/** The time for a new node's own warm-up. */
const START_MS = 5000;

const { values: flags } = parseArgs({
  options: {
    server: { type: 'string', multiple: true, default: ['redis-server'] },
    'against-checkout': { type: 'string' },
    pipelines: { type: 'string', default: '1,16' },
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: `${ROUND_SECONDS}` },
    'first-seconds': { type: 'string', default: '1.2' },
  },
});
const [rounds, seconds] = [Number(flags.rounds), Number(flags.seconds)];
const pipelines = flags.pipelines.split(',').map(Number);
const only = new RegExp(flags.only);
if (![rounds, ...pipelines].every((count) => count >= 1 && count % 1 === 0) || !(seconds > 0)) {
  console.error('--rounds and --pipelines take positive integers, and --seconds a positive number');
  process.exit(2);
}
if (availableParallelism() < 2) {
  console.error('two cores are needed: one for the servers and one for redis-benchmark');
  process.exit(1);
}

interface Ratios {
  readonly name: string;
  readonly throughput: number;
  readonly perCpuSecond: number;
  readonly firstRound: number;
  /** The ratios of each round. */
  readonly each: Readonly<Record<'perCpuSecond' | 'throughput', readonly number[]>>;
}

/** By server. */
interface Samples {
  readonly first: readonly Sample[];
  readonly rounds: readonly Sample[][];
}

await using started = await startSecured(flags.server, flags['against-checkout']);
const { servers } = started;
const workloads = WORKLOADS.filter(({ name, group }) => only.test(name) || only.test(group));
await sleep(START_MS);
console.log(`${describeMachine()}; medians of ${rounds} rounds of at least ${seconds} s`);
for (const pipeline of pipelines) {
  if (workloads.length > 0) printHead(`Pipeline ${pipeline}`);
  const rows = new Map<Workload, Ratios>();
  for (const workload of workloads) {
    rows.set(workload, printRow(workload.name, await compare(workload, pipeline)));
  }
  for (const group of ['core', 'large']) {
    const own = [...rows].flatMap(([workload, it]) => (workload.group === group ? [it] : []));
    if (own.length > 1) printSummary(group, own);
  }
}
if (only.test('BullMQ')) {
  printHead('Jobs');
  const first = await onEach((server) => runJobs(server, JOBS));
  const warm = await onEach((server) => runJobs(server, JOBS));
  printRow('BullMQ add and process', { first, rounds: await roundsOf(runJobs, warm, seconds) });
}

async function runJobs(server: SecuredServer, jobs: number): Promise<Sample> {
  await server.flush();
  const [before, startMs] = [readCpuTime(server.pid), performance.now()];
  await runBullMqJobs(server.port, jobs);
  const after = readCpuTime(server.pid);
  if (before === undefined || after === undefined) throw new Error(`${server.name} has stopped`);
  return {
    operationsPerSecond: (jobs * 1000) / (performance.now() - startMs),
    userUs: ((after.userMs - before.userMs) * 1000) / jobs,
    systemUs: ((after.systemMs - before.systemMs) * 1000) / jobs,
  };
}

async function compare(workload: Workload, pipeline: number): Promise<Samples> {
  const { keyCount, request, fill, consumes, grows } = workload;
  const load = { pipeline, connections: CONNECTIONS, valueBytes: 1, keyCount };
  const write = async (server: SecuredServer, requests: number): Promise<void> => {
    if (fill !== undefined)
      await measure(server, { ...load, pipeline: 16, command: fill, requests });
  };
  const run = async (server: SecuredServer, requests: number): Promise<Sample> => {
    if (grows) await server.flush();
    if (consumes) await write(server, requests + CONNECTIONS * pipeline);
    const { port, options } = workload.group === 'tls' ? server.tls : { ...server, options: [] };
    return measure({ ...server, port }, { ...load, command: request, requests, options });
  };
  // Each run begins with a handshake for each connection.
  const roundSeconds = workload.group === 'tls' ? 4 * seconds : seconds;
  for (const server of servers) {
    await server.flush();
    await write(server, keyCount * FILLS_PER_KEY);
  }
  // Short runs on another server find the size of a round, so that ours stays cold.
  const least = CONNECTIONS * pipeline;
  let rate = 0;
  for (let requests = least; rate === 0; requests *= 8) {
    const { operationsPerSecond } = await run(servers[servers.length - 1], requests);
    if (requests / operationsPerSecond > 0.04) rate = operationsPerSecond;
  }
  const runAtLeast = (server: SecuredServer, requests: number) =>
    run(server, Math.max(least, Math.ceil(requests)));
  const first = await onEach((server) => runAtLeast(server, rate * Number(flags['first-seconds'])));
  return { first, rounds: await roundsOf(runAtLeast, first, roundSeconds) };
}

async function onEach(run: (server: SecuredServer) => Promise<Sample>): Promise<Sample[]> {
  const samples: Sample[] = [];
  for (const server of servers) samples.push(await run(server));
  return samples;
}

/** @param before samples from which the size of a round is estimated */
async function roundsOf(
  run: (server: SecuredServer, requests: number) => Promise<Sample>,
  before: readonly Sample[],
  roundSeconds: number,
): Promise<Sample[][]> {
  const perSecond = Math.max(...before.map((sample) => sample.operationsPerSecond));
  return inRounds({ rounds, seconds: roundSeconds, perSecond }, async (requests, round) => {
    const samples: Array<Sample & { readonly seconds: number }> = [];
    for (const [at, server] of inTurn([...servers.entries()], round)) {
      const sample = await run(server, requests);
      samples[at] = { ...sample, seconds: requests / sample.operationsPerSecond };
    }
    return samples;
  });
}

function printHead(title: string): void {
  const names = servers.map(({ name }) => `${name}: ops/s (CPU µs/op)`);
  console.log(`\n${row(title, ...names, 'Busy', 'Throughput', 'Per CPU second', 'First round')}`);
  console.log(row('---', ...Array<string>(servers.length + 4).fill('--:')));
}

function printRow(name: string, { first, rounds: samples }: Samples): Ratios {
  const rateOf = (sample: Sample): number => sample.operationsPerSecond;
  const costOf = (sample: Sample): number => sample.userUs + sample.systemUs;
  const rates = samples.map((own) => median(own.map(rateOf)));
  const costs = samples.map((own) => median(own.map(costOf)));
  const cells = rates.map(
    (rate, at) => `${Math.round(rate).toLocaleString('en')} (${costs[at].toFixed(2)})`,
  );
  const busy = `${((rates[0] * costs[0]) / 10_000).toFixed(0)}%`;
  const [throughput, perCpuSecond] = [rateOf, (it: Sample) => 1 / costOf(it)].map((scoreOf) =>
    ratioToBest(samples.map((own) => own.map(scoreOf))),
  );
  const firstRound = ratioToBest(first.map((sample) => [rateOf(sample)])).ratio;
  console.log(row(name, ...cells, busy, throughput.text, perCpuSecond.text, firstRound.toFixed(2)));
  const each = { throughput: throughput.each, perCpuSecond: perCpuSecond.each };
  return { name, each, throughput: throughput.ratio, perCpuSecond: perCpuSecond.ratio, firstRound };
}

function printSummary(group: string, rows: readonly Ratios[]): void {
  const blank = Array<string>(servers.length + 1).fill('');
  const columns = ['throughput', 'perCpuSecond', 'firstRound'] as const;
  const meanOf = (ratioOf: (row: Ratios) => number): number =>
    Math.exp(rows.reduce((sum, it) => sum + Math.log(ratioOf(it)), 0) / rows.length);
  const means = columns.map((column) => {
    const mean = meanOf((it) => it[column]).toFixed(2);
    if (column === 'firstRound') return mean;
    const each = Array.from({ length: rounds }, (_, at) => meanOf((it) => it.each[column][at]));
    return `${mean} ${rangeText(each)}`;
  });
  const worsts = columns.map((column) => {
    const worst = rows.reduce((least, it) => (it[column] < least[column] ? it : least));
    return `${worst[column].toFixed(2)} (${worst.name})`;
  });
  console.log(row(`**Geometric mean of ${rows.length} ${group} rows**`, ...blank, ...means));
  console.log(row('**Worst of them**', ...blank, ...worsts));
}

function row(...cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`;
}
