/**
 * Client errors on an overloaded machine, compared with Redis Cluster.
 *
 * Both clusters are under load in the same run, while other processes keep all cores busy. At
 * intervals, all processes of one cluster are paused for 0.2 to 1.5 s.
 *
 *     npm run bench -- busy [seconds] [busy processes for each core]
 */
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClientLoad, type LoadClient } from '../test/harness/client-load.ts';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { ioredisClient, nodeRedisClient } from '../test/harness/stock-clients.ts';
import { RedisCluster } from './support/redis-cluster.ts';

const COMMAND_MS = 10_000;
const LOAD = { workers: 4, keysAWorker: 8, gapMs: 10 };
const STOPPED_MS = { min: 200, max: 1500 };
const RUNNING_MS = { min: 100, max: 2000 };

const host = '127.0.0.1';
const seconds = Number(process.argv[2] ?? '30');
const burnersACore = Number(process.argv[3] ?? '2');

const between = ({ min, max }: { min: number; max: number }): number =>
  min + Math.random() * (max - min);

async function clientsOf(name: string, ports: readonly number[]): Promise<LoadClient[]> {
  const options = { host, ports, commandMs: COMMAND_MS };
  return [ioredisClient(`${name} io`, options), await nodeRedisClient(`${name} nr`, options)];
}

/**
 * Starts CPU-bound processes that exit on their own. A shell spawns them, because each spawn from
 * here would stall the clients.
 */
function burn(processes: number): void {
  const burners = 'while kill -0 $$; do :; done & '.repeat(processes);
  spawn('sh', ['-c', `${burners}sleep ${seconds}`], { stdio: 'ignore' });
}

async function stopNowAndThen(pids: readonly number[], untilMs: number): Promise<void> {
  while (performance.now() < untilMs) {
    await sleep(between(RUNNING_MS));
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    await sleep(between(STOPPED_MS));
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }
}

await using ours = await ClusterProcesses.start({
  nodes: 3,
  replicas: 1,
  nodeFlags: ['--memory', '64mb'],
});
await using redis = await RedisCluster.start(3, 1);
const parts = [...ours.metas, ...ours.nodes];
const sides = [
  { name: 'cachectl', ports: ours.nodes.map(({ port }) => port), children: parts },
  { name: 'Redis Cluster', ports: redis.nodes.map(({ port }) => port), children: redis.nodes },
];
const loads = await Promise.all(
  sides.map(async ({ name, ports }) => new ClientLoad(await clientsOf(name, ports), LOAD)),
);
burn(burnersACore * availableParallelism());
const untilMs = performance.now() + seconds * 1000;
const pids = sides.flatMap(({ children }) => children.flatMap(({ child }) => child?.pid ?? []));
await stopNowAndThen(pids, untilMs);
for (const [index, load] of loads.entries()) {
  await load.stop();
  const { reads, writes } = load.counts;
  const longestMs = Math.round(load.took.reduce((most, { ms }) => Math.max(most, ms), 0));
  const reported = `${load.errors.length} errors in ${reads + writes} operations`;
  process.stdout.write(`${sides[index].name}: ${reported}, the longest took ${longestMs} ms\n`);
  for (const [message, count] of Object.entries(load.errorMessages)) {
    process.stdout.write(`  ${count} x ${message}\n`);
  }
  await load[Symbol.asyncDispose]();
}
const { events } = await ours.ask('event.list', { limit: 10_000 });
const failovers = events.filter(({ operation }) => operation === 'shard.failover').length;
process.stdout.write(`cachectl: ${failovers} shards failed over\n`);
