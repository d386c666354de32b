/**
 * Throughput of `--processes 2`, compared with one process and `redis-server --io-threads 2`.
 *
 *     npm run bench -- cores [--seconds 3] [--pipeline 16]
 *
 * The load generator shares the cores with the server. So the figure that counts is the CPU time
 * per operation of the busiest thread, which limits throughput given a core for each thread.
 *
 * The threads of redis-server busy-wait for each other. On shared cores that inflates their CPU
 * time, so no limit is shown for them.
 */
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { WireClient } from '../test/harness/wire-client.ts';
import { describeMachine, startPinned } from './support/redis-servers.ts';

const { values: flags } = parseArgs({
  options: {
    seconds: { type: 'string', default: '3' },
    pipeline: { type: 'string', default: '16' },
  },
});
const [seconds, pipeline] = [Number(flags.seconds), Number(flags.pipeline)];
if (!(seconds > 0 && pipeline > 0)) {
  console.error('usage: npm run bench -- cores [--seconds S] [--pipeline N]');
  process.exit(2);
}

const KEYS = 100_000;
const VALUE_BYTES = 100;
const CONNECTIONS = 50;
const TRIAL_REQUESTS = 200_000;
const CORES = [0, 1];
/** The unit of the times in /proc. */
const TICK_US = 10_000;

interface Server {
  readonly name: string;
  readonly port: number;
  readonly pids: readonly number[];
  readonly isCluster: boolean;
  /** Whether its threads busy-wait for each other. */
  readonly spins?: boolean;
}

/** The CPU time of each thread so far, by thread id. */
function threadTimes(pids: readonly number[]): ReadonlyMap<string, number> {
  const threads = pids.flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((id) => [pid, id]));
  return new Map(
    threads.map(([pid, id]) => {
      const stat = readFileSync(`/proc/${pid}/task/${id}/stat`, 'utf8');
      // The program's name may contain any character.
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return [String(id), (Number(fields[11]) + Number(fields[12])) * TICK_US];
    }),
  );
}

async function run(
  { port, isCluster }: Server,
  command: string,
  requests: number,
): Promise<number> {
  const options = { p: port, c: CONNECTIONS, P: pipeline, d: VALUE_BYTES, r: KEYS, n: requests };
  const args = Object.entries(options).flatMap(([name, value]) => [`-${name}`, String(value)]);
  if (isCluster) args.push('--cluster');
  const child = spawn('redis-benchmark', [...args, '--csv', '-t', command], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [, rate] = (await text(child.stdout)).trim().split('\n').at(-1)?.split(',') ?? [];
  const found = Number(rate?.replaceAll('"', ''));
  if (!(found > 0)) throw new Error(`redis-benchmark gave no rate for port ${port}`);
  return found;
}

async function measure(server: Server, command: string): Promise<void> {
  const trial = await run(server, command, TRIAL_REQUESTS);
  const requests = Math.ceil((trial * seconds) / pipeline) * pipeline;
  const before = threadTimes(server.pids);
  const rate = await run(server, command, requests);
  const spentUs = [...threadTimes(server.pids)].map(([id, us]) => us - (before.get(id) ?? 0));
  const busiestUs = Math.max(...spentUs) / requests;
  const cells = [command.toUpperCase(), server.name, Math.round(rate)];
  const isKnown = server.spins !== true || availableParallelism() > CORES.length;
  const bound = isKnown ? `${Math.round(1e6 / busiestUs / 1000)} k` : '–';
  console.log(`| ${[...cells, busiestUs.toFixed(2), bound].join(' | ')} |`);
}

async function processOf(port: number): Promise<number> {
  await using client = await WireClient.to(port);
  return Number(/process_id:(\d+)/.exec(String(await client.ask('INFO', 'server')))?.[1]);
}

async function startCluster(processes: number): Promise<ClusterProcesses> {
  const nodeFlags = ['--processes', `${processes}`, '--memory', '512mb'];
  const cluster = await ClusterProcesses.start({ nodes: 1, replicas: 0, metaPeers: 1, nodeFlags });
  await cluster.cachectl('rebalance', '--yes', '--wait');
  return cluster;
}

await using one = await startCluster(1);
await using two = await startCluster(2);
const startRedis = (...threads: readonly string[]) => {
  const plain = ['--save', '', '--appendonly', 'no', ...threads];
  return startPinned('redis', (port) => ['redis-server', '--port', `${port}`, ...plain], CORES);
};
const redis = await startRedis();
const threaded = await startRedis('--io-threads', '2', '--io-threads-do-reads', 'yes');
try {
  const [alone, first] = [one, two].map(({ nodes }) => nodes[0].port);
  const pids = [await processOf(first), await processOf(first + 1)];
  const servers: readonly Server[] = [
    // redis-benchmark does not accept a single node as a cluster.
    { name: '1 process', port: alone, pids: [await processOf(alone)], isCluster: false },
    { name: '2 processes', port: first, pids, isCluster: true },
    { name: redis.name, port: redis.port, pids: [redis.pid], isCluster: false },
    {
      name: `${redis.name}, 2 io-threads`,
      port: threaded.port,
      pids: [threaded.pid],
      isCluster: false,
      spins: true,
    },
  ];
  console.log(`${describeMachine()}\n`);
  console.log('| | | operations/s here | busiest thread µs/op | with a core for each thread |');
  console.log('| --- | --- | --: | --: | --: |');
  for (const command of ['set', 'get']) {
    for (const server of servers) await measure(server, command);
  }
} finally {
  await redis.stop();
  await threaded.stop();
}
