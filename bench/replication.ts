/**
 * Throughput of three nodes with and without replicas, compared with Redis Cluster.
 *
 *     npm run bench -- replication [--rounds 9] [--seconds 0.7] [--keys 20000] [--loads set:16,get:1] [--no-redis]
 *
 * All four clusters run throughout. `redis-benchmark --cluster` loads them in alternating rounds,
 * with `--keys` keys in one slot of each node. All processes share the cores, so the CPU time per
 * operation of all nodes says more than the rate: with a replica, each write is executed twice.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpus, release } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Redis } from 'ioredis';
import { median, readCpuTime } from '../src/tools/load/index.ts';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { RedisCluster } from './support/redis-cluster.ts';

const NODES = 3;
const CONNECTIONS = 50;
const VALUE_BYTES = 100;
/** More requests than any run executes. */
const ENDLESS = 2_000_000_000;
const SETTLE_MS = 200;
const WARM_SECONDS = 10;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '9' },
    seconds: { type: 'string', default: '0.7' },
    keys: { type: 'string', default: '20000' },
    loads: { type: 'string', default: 'set:1,get:1,set:16,get:16' },
    redis: { type: 'boolean', default: true },
  },
  allowNegative: true,
});
const LOADS = values.loads.split(',').map((load) => {
  const [command, pipeline] = load.split(':');
  return { command, pipeline: Number(pipeline) };
});

interface Round {
  readonly opsPerSecond: number;
  readonly cpuUs: number;
}

type Load = (typeof LOADS)[number];
type Cluster = ClusterProcesses | RedisCluster;

function cpuUsOf(cluster: Cluster): number {
  return cluster.nodes.reduce((sum, { child }) => {
    const time = readCpuTime(child?.pid ?? 0);
    return sum + (time === undefined ? 0 : (time.userMs + time.systemMs) * 1000);
  }, 0);
}

async function callsOf(clients: readonly Redis[], command: string): Promise<number> {
  const replies = await Promise.all(clients.map(async (client) => client.info('commandstats')));
  const calls = new RegExp(`cmdstat_${command}:calls=(\\d+)`);
  return replies.reduce((sum, text) => sum + Number(calls.exec(text)?.[1] ?? 0), 0);
}

/** A client that sends continuously, and is paused between rounds. */
class Client implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #command: string;
  readonly #process: ChildProcess;
  /** Connections for the nodes' counters: redis-benchmark reads its clock only every 250 ms. */
  readonly #asking: readonly Redis[];

  constructor(cluster: Cluster, { command, pipeline }: Load) {
    this.#cluster = cluster;
    this.#command = command;
    this.#process = spawn(
      'redis-benchmark',
      [
        ...['--cluster', '-p', `${cluster.nodes[0].port}`, '-t', command, '-P', `${pipeline}`],
        ...['-c', `${CONNECTIONS}`, '-n', `${ENDLESS}`, '-r', values.keys],
        ...['-d', `${VALUE_BYTES}`, '-q'],
      ],
      { stdio: 'ignore' },
    );
    this.#asking = cluster.nodes.slice(0, NODES).map(({ port }) => new Redis(port, '127.0.0.1'));
  }

  /** Resumes the client, and counts once it is sending. */
  async run(seconds: number): Promise<Round> {
    this.#process.kill('SIGCONT');
    await sleep(SETTLE_MS);
    const callsBefore = await callsOf(this.#asking, this.#command);
    const cpuBefore = cpuUsOf(this.#cluster);
    const beganMs = performance.now();
    await sleep(seconds * 1000);
    const calls = (await callsOf(this.#asking, this.#command)) - callsBefore;
    const elapsedMs = performance.now() - beganMs;
    const cpuUs = cpuUsOf(this.#cluster) - cpuBefore;
    this.#process.kill('SIGSTOP');
    if (this.#process.exitCode !== null || calls === 0) {
      throw new Error('redis-benchmark does not run');
    }
    return { opsPerSecond: (calls * 1000) / elapsedMs, cpuUs: cpuUs / calls };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#asking) client.disconnect();
    this.#process.kill('SIGKILL');
    if (this.#process.exitCode === null && this.#process.signalCode === null) {
      await once(this.#process, 'exit');
    }
  }
}

const start = async (replicas: number): Promise<ClusterProcesses> =>
  ClusterProcesses.start({ nodes: NODES, replicas, nodeFlags: ['--memory', '256mb'] });

await using single = await start(0);
await using replicated = await start(1);
const startRedis = async (replicas: number): Promise<RedisCluster | undefined> =>
  values.redis ? RedisCluster.start(NODES, replicas) : undefined;
await using redis = await startRedis(0);
await using redisReplicated = await startRedis(1);
console.log(
  `${cpus()[0].model}, ${cpus().length} cores, Linux ${release()}, Node ${process.version}\n`,
);
console.log('| | | ops/s without | with | ratio | CPU µs/op without | with | ratio |');
console.log('| --- | --- | --: | --: | --: | --: | --: | --: |');

/** Prints the medians of short, alternating rounds, so that a slow period affects both alike. */
async function compare(name: string, pair: readonly [Cluster, Cluster], load: Load): Promise<void> {
  await using plain = new Client(pair[0], load);
  await using replicating = new Client(pair[1], load);
  // Warm up until the keys exist and the code is compiled.
  for (const client of [plain, replicating]) await client.run(WARM_SECONDS);
  const rounds: Array<readonly [Round, Round]> = [];
  for (let round = 0; round < Number(values.rounds); round++) {
    const seconds = Number(values.seconds);
    rounds.push([await plain.run(seconds), await replicating.run(seconds)]);
  }
  const of = (index: 0 | 1, what: keyof Round): number =>
    median(rounds.map((round) => round[index][what]));
  const ratio = (what: keyof Round): string =>
    `${median(rounds.map((round) => round[1][what] / round[0][what])).toFixed(2)}×`;
  const cells = [
    ...[of(0, 'opsPerSecond').toFixed(0), of(1, 'opsPerSecond').toFixed(0), ratio('opsPerSecond')],
    ...[of(0, 'cpuUs').toFixed(2), of(1, 'cpuUs').toFixed(2), ratio('cpuUs')],
  ];
  const what = `${load.command.toUpperCase()} -P ${load.pipeline}`;
  console.log(`| ${what} | ${name} | ${cells.join(' | ')} |`);
}

for (const load of LOADS) {
  await compare('cachectl', [single, replicated], load);
  if (redis === undefined || redisReplicated === undefined) continue;
  await compare('Redis', [redis, redisReplicated], load);
}
