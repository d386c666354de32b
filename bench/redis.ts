/**
 * The headline benchmark: throughput and CPU time of common workloads, compared with Redis and Valkey.
 *
 *     npm run bench -- redis [--server PATH]... [--pipelines 1,16] [--only 'GET|BullMQ']
 *                            [--rounds 3] [--seconds 1] [--against-checkout PATH]
 *
 * One process of the built package serves all workloads. All servers are pinned to one core and
 * redis-benchmark, with 50 connections, to another. After a warm-up the servers take turns. A row has the
 * medians of its rounds, and our ratios to the best of the other servers: above 1, we are ahead. Where
 * our core is well below 100% busy the client is the limit, and only the CPU ratio tells the servers apart.
 */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { median, readCpuTime } from '../src/tools/load/index.ts';
import { runBullMqJobs } from './support/bullmq-load.ts';
import { inTurn } from './support/peers.ts';
import { measure, type Sample } from './support/redis-client.ts';
import { describeMachine } from './support/redis-servers.ts';
import { type SecuredServer, startSecured } from './support/secured-servers.ts';
import { type Workload, WORKLOADS } from './support/workloads.ts';

const CONNECTIONS = 50;
/** With this many random writes for each key, 2% of the keys are missing. */
const FILLS_PER_KEY = 4;

/** Jobs per round. The warm-up is two rounds. */
const JOBS = 3000;

const { values: flags } = parseArgs({
  options: {
    server: { type: 'string', multiple: true, default: ['redis-server'] },
    'against-checkout': { type: 'string' },
    pipelines: { type: 'string', default: '1,16' },
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '1' },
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
}

await using started = await startSecured(flags.server, flags['against-checkout']);
const { servers } = started;
const workloads = WORKLOADS.filter(({ name }) => only.test(name));
console.log(`${describeMachine()}; medians of ${rounds} rounds of about ${seconds} s`);
for (const pipeline of pipelines) {
  if (workloads.length > 0) printHead(`Pipeline ${pipeline}`);
  const core: Ratios[] = [];
  for (const workload of workloads) {
    const ratios = printRow(workload.name, await compare(workload, pipeline));
    if (workload.group === 'core') core.push(ratios);
  }
  if (core.length > 1) printSummary(core);
}
if (only.test('BullMQ')) {
  printHead('Jobs');
  for (const server of [...servers, ...servers]) await runJobs(server);
  printRow('BullMQ add and process', await inRounds(runJobs));
}

async function runJobs(server: SecuredServer): Promise<Sample> {
  await server.flush();
  const [before, startMs] = [readCpuTime(server.pid), performance.now()];
  await runBullMqJobs(server.port, JOBS);
  const after = readCpuTime(server.pid);
  if (before === undefined || after === undefined) throw new Error(`${server.name} has stopped`);
  return {
    operationsPerSecond: (JOBS * 1000) / (performance.now() - startMs),
    userUs: ((after.userMs - before.userMs) * 1000) / JOBS,
    systemUs: ((after.systemMs - before.systemMs) * 1000) / JOBS,
  };
}

/** The samples of each server. */
async function compare(workload: Workload, pipeline: number): Promise<Sample[][]> {
  const { keyCount, request, fill, consumes } = workload;
  const load = { pipeline, connections: CONNECTIONS, valueBytes: 1, keyCount };
  const write = async (server: SecuredServer, requests: number): Promise<void> => {
    if (fill !== undefined)
      await measure(server, { ...load, pipeline: 16, command: fill, requests });
  };
  const run = async (server: SecuredServer, requests: number): Promise<Sample> => {
    if (consumes) await write(server, requests + CONNECTIONS * pipeline);
    const { port, options } = workload.group === 'tls' ? server.tls : { ...server, options: [] };
    return measure({ ...server, port }, { ...load, command: request, requests, options });
  };
  // Each run begins with a handshake for each connection.
  const roundSeconds = workload.group === 'tls' ? 4 * seconds : seconds;
  const counts = new Map<SecuredServer, number>();
  for (const server of servers) {
    await server.flush();
    await write(server, keyCount * FILLS_PER_KEY);
    // The warm-up: ever longer runs, until the rate stops growing.
    let requests = CONNECTIONS * pipeline;
    for (let before = 0; requests > before * 1.25;) {
      const { operationsPerSecond } = await run(server, requests);
      before = requests;
      const wanted = Math.min(requests * 20, operationsPerSecond * roundSeconds);
      requests = Math.max(requests, Math.ceil(wanted));
    }
    counts.set(server, requests);
  }
  return inRounds((server) => run(server, counts.get(server) ?? 0));
}

async function inRounds(run: (server: SecuredServer) => Promise<Sample>): Promise<Sample[][]> {
  const samples = servers.map((): Sample[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [at, server] of inTurn([...servers.entries()], round)) {
      samples[at].push(await run(server));
    }
  }
  return samples;
}

function printHead(title: string): void {
  const names = servers.map(({ name }) => `${name}: ops/s (CPU µs/op)`);
  console.log(`\n${row(title, ...names, 'Busy', 'Throughput', 'Per CPU second')}`);
  console.log(row('---', ...Array<string>(servers.length + 3).fill('--:')));
}

function printRow(name: string, samples: readonly Sample[][]): Ratios {
  const rates = samples.map((own) => median(own.map((it) => it.operationsPerSecond)));
  const costs = samples.map((own) => median(own.map((it) => it.userUs + it.systemUs)));
  const throughput = rates[0] / Math.max(...rates.slice(1));
  const perCpuSecond = Math.min(...costs.slice(1)) / costs[0];
  const cells = rates.map(
    (rate, at) => `${Math.round(rate).toLocaleString('en')} (${costs[at].toFixed(2)})`,
  );
  const busy = `${((rates[0] * costs[0]) / 10_000).toFixed(0)}%`;
  console.log(row(name, ...cells, busy, throughput.toFixed(2), perCpuSecond.toFixed(2)));
  return { name, throughput, perCpuSecond };
}

function printSummary(core: readonly Ratios[]): void {
  const blank = Array<string>(servers.length + 1).fill('');
  const columns = ['throughput', 'perCpuSecond'] as const;
  const means = columns.map((column) =>
    Math.exp(core.reduce((sum, it) => sum + Math.log(it[column]), 0) / core.length).toFixed(2),
  );
  const worsts = columns.map((column) => {
    const worst = core.reduce((least, it) => (it[column] < least[column] ? it : least));
    return `${worst[column].toFixed(2)} (${worst.name})`;
  });
  console.log(row(`**Geometric mean of the first ${core.length}**`, ...blank, ...means));
  console.log(row('**Worst of them**', ...blank, ...worsts));
}

function row(...cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`;
}
