/**
 * CPU time of idle queue workers at a proxy, compared with Redis.
 *
 *     npm run bench -- idle-workers [--workers 5000] [--rounds 3] [--seconds 4] [--queues 1]
 *
 * Each worker loops on `BRPOP queue 2` with an empty queue, as Sidekiq does. They start together, or
 * spread over the timeout. The cluster's figure is that of the proxy and the node together, including
 * their background work. The two take turns; a round should last a multiple of the timeout. Exits with
 * 1 if the median is above four times Redis', or if the node gets new connections.
 * Needs Linux, and `ulimit -n` above the number of workers.
 */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { startRedisServer } from '../test/harness/redis-server.ts';
import { WireClient } from '../test/harness/wire-client.ts';
import { inTurn, ratioToBest } from './support/peers.ts';
import { describeMachine } from './support/redis-servers.ts';
import { ROUND_SECONDS, spreadText } from './support/rounds.ts';

const TIMEOUT_SECONDS = 2;
const WARM_UP_MS = 6000;
/** In later rounds, the time for every worker to start polling. */
const START_MS = 2500;
const SECONDS = Math.ceil(ROUND_SECONDS / TIMEOUT_SECONDS) * TIMEOUT_SECONDS;
const RATIO_MAX = 4;
const BATCH = 100;

const { values: flags } = parseArgs({
  options: {
    workers: { type: 'string', default: '5000' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: `${SECONDS}` },
    queues: { type: 'string', default: '1' },
  },
});
const [workers, queues] = [Number(flags.workers), Number(flags.queues)];
const [rounds, seconds] = [Number(flags.rounds), Number(flags.seconds)];
if (![workers, rounds, seconds, queues].every((count) => count > 0)) {
  console.error(
    'usage: npm run bench -- idle-workers [--workers N] [--rounds N] [--seconds S] [--queues N]',
  );
  process.exit(2);
}

interface Subject {
  readonly port: number;
  /** The port of the process that holds the queue. */
  readonly dataPort: number;
  readonly pids: ReadonlyArray<number | undefined>;
}

/** The time that all threads of the processes have run. */
function cpuMsOf(pids: Subject['pids']): number {
  const files = pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
  );
  return files.reduce(
    (sum, file) => sum + Number.parseInt(readFileSync(file, 'utf8'), 10) / 1e6,
    0,
  );
}

async function measure({ port, dataPort, pids }: Subject, spreadMs: number, startMs: number) {
  await using data = await WireClient.to(dataPort);
  const connections = async (): Promise<number> =>
    Number(/total_connections_received:(\d+)/.exec(String(await data.ask('INFO', 'stats')))?.[1]);
  const sockets: Socket[] = [];
  while (sockets.length < workers) {
    const length = Math.min(BATCH, workers - sockets.length);
    const batch = Array.from({ length }, () => connect({ host: '127.0.0.1', port, noDelay: true }));
    sockets.push(...batch);
    await Promise.all(batch.map(async (socket) => once(socket, 'connect')));
  }
  let polls = 0;
  for (const [index, socket] of sockets.entries()) {
    const words = ['BRPOP', `queue${index % queues}`, `${TIMEOUT_SECONDS}`];
    const request = `*3\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
    socket.on('data', (reply) => {
      if (String(reply) !== '*-1\r\n') throw new Error(`a worker got ${String(reply)}`);
      polls++;
      socket.write(request);
    });
    setTimeout(() => socket.write(request), (index / workers) * spreadMs);
  }
  await sleep(startMs);
  const before = { connections: await connections(), polls, cpuMs: cpuMsOf(pids) };
  await sleep(seconds * 1000);
  const [cpuMs, done] = [cpuMsOf(pids) - before.cpuMs, polls - before.polls];
  const opened = (await connections()) - before.connections;
  for (const socket of sockets) socket.destroy();
  return { pollUs: (cpuMs * 1000) / done, opened };
}

await using redis = await startRedisServer();
await using cluster = await ClusterProcesses.start({ nodes: 1, replicas: 0, metaPeers: 1 });
const proxy = await cluster.startProxy();
const [node] = cluster.nodes;
const ours = { port: proxy.port, dataPort: node.port, pids: [proxy.child?.pid, node.child?.pid] };
const subjects = [ours, { port: redis.port, dataPort: redis.port, pids: [redis.pid] }];
console.log(`${describeMachine()}; ${workers} workers, ${rounds} rounds of ${seconds} s\n`);
console.log('| Start | µs per poll | µs of Redis | Ratio | New connections |');
console.log('| --- | --: | --: | --: | --: |');
for (const [start, spreadMs] of [
  ['together', 0],
  ['spread', TIMEOUT_SECONDS * 1000],
] as const) {
  const costs = subjects.map((): number[] => []);
  let opened = 0;
  for (let round = 0; round < rounds; round++) {
    for (const [at, subject] of inTurn([...subjects.entries()], round)) {
      const sample = await measure(subject, spreadMs, round === 0 ? WARM_UP_MS : START_MS);
      costs[at].push(sample.pollUs);
      if (subject === ours) opened += sample.opened;
    }
  }
  const { ratio, text } = ratioToBest(costs, Math.min);
  if (!(ratio <= RATIO_MAX) || opened > 0) process.exitCode = 1;
  const cells = [start, ...costs.map((own) => spreadText(own, 0)), text, opened];
  console.log(`| ${cells.join(' | ')} |`);
}
