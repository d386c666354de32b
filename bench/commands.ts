/**
 * CPU time of every command with a key, at three sizes, as a multiple of Redis'.
 *
 *     npm run bench -- commands [--server PATH] [--replica] [--sizes 10,1000,100000] [--only REGEX]
 *
 * A collection has that many elements, and a string ten times as many bytes. One client sends a cycle of
 * requests (`support/command-cycles.ts`) in pipelines, to both servers in turn. The first two
 * thirds are the warm-up. With `--replica`, both servers have a replica whose time is added, and
 * only writes are measured. A row is marked if it costs over three times Redis' time.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { median } from '../src/tools/load/index.ts';
import { COMMANDS } from '../src/node/commands/index.ts';
import { encodeRequest } from '../src/base/resp/index.ts';
import { OutputBuffer } from '../src/base/runtime/index.ts';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { WireClient } from '../test/harness/wire-client.ts';
import { CYCLES, fillOf, requestsOf, TAG, WITHOUT_CYCLE } from './support/command-cycles.ts';
import { describeMachine, startNode, startPinned } from './support/redis-servers.ts';

const RATIO_MAX = 3;
const BATCH_CYCLES_MAX = 1000;
/** Batches grow until one takes this share of `--seconds`. */
const BATCH_SHARE = 1 / 20;
/** Batches are sent for `--seconds` of CPU time, within these bounds. */
const ROUNDS_MIN = 2;
const CYCLES_MAX = 20_000;
const WARM_UP_SHARE = 2 / 3;

const { values: flags } = parseArgs({
  options: {
    server: { type: 'string', default: 'redis-server' },
    replica: { type: 'boolean', default: false },
    sizes: { type: 'string', default: '10,1000,100000' },
    only: { type: 'string', default: '' },
    seconds: { type: 'string' },
  },
});
const sizes = flags.sizes.split(',').map(Number);
const budgetUs = Number(flags.seconds ?? (flags.replica ? 1 : 0.2)) * 1e6;
const only = new RegExp(flags.only);

interface Side {
  readonly client: WireClient;
  readonly pids: readonly number[];
}

const namesIn = (cycle: string): string[] =>
  requestsOf(cycle, 1).map(([name]) => name.toLowerCase());
const covered = new Set([...CYCLES.flatMap(namesIn), ...WITHOUT_CYCLE]);
const missing = COMMANDS.filter(({ name, keys }) => keys?.length && !covered.has(name));
if (missing.length > 0) throw new Error(`no cycle for ${missing.map(({ name }) => name).join()}`);
const writes = new Set(COMMANDS.filter((it) => it.flags.includes('write')).map(({ name }) => name));

await using started = new AsyncDisposableStack();
const sides = [await (flags.replica ? startCluster() : startStandalone()), await startPeer()];
console.log(`${describeMachine()}\n\nCPU µs per cycle, and the multiple of Redis' time.\n`);
console.log(`| Cycle | ${sizes.join(' | ')} | |\n| --- |${' --: |'.repeat(sizes.length)} --- |`);
const ratios: number[] = [];
for (const cycle of CYCLES.filter((each) => only.test(each))) {
  if (flags.replica && !namesIn(cycle).some((name) => writes.has(name))) continue;
  const cells: string[] = [];
  let isSlow = false;
  for (const size of sizes) {
    const { oursUs, ratio } = await compare(cycle, size);
    if (!Number.isNaN(ratio)) ratios.push(ratio);
    isSlow ||= ratio > RATIO_MAX;
    cells.push(Number.isNaN(ratio) ? 'error' : `${oursUs.toFixed(1)} (${ratio.toFixed(1)}×)`);
  }
  console.log(`| ${cycle} | ${cells.join(' | ')} | ${isSlow ? 'slow' : ''} |`);
}
const mean = Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);
console.log(
  `\nGeometric mean ${mean.toFixed(2)}×, worst ${Math.max(...ratios).toFixed(1)}×; ` +
    `${ratios.filter((ratio) => ratio > RATIO_MAX).length} of ${ratios.length} above ${RATIO_MAX}×`,
);

/** NaN if a server replies with an error. */
async function compare(cycle: string, size: number): Promise<{ oursUs: number; ratio: number }> {
  const requests = requestsOf(cycle, size);
  for (const { client } of sides) {
    await client.exchange(fillOf(cycle, size));
    const replies = await client.exchange(requests);
    if (replies.some((reply) => reply[0] === 0x2d)) return { oursUs: NaN, ratio: NaN };
  }
  const out = new OutputBuffer();
  const rounds: Array<{ oursUs: number; ratio: number }> = [];
  for (let batch = 0, tookUs = 0, totalUs = 0, cycles = 0; cycles < CYCLES_MAX; cycles += batch) {
    if (totalUs > budgetUs && rounds.length >= ROUNDS_MIN) break;
    const wanted =
      tookUs < budgetUs * BATCH_SHARE ? Math.min(BATCH_CYCLES_MAX, batch * 4 + 1) : batch;
    for (; batch < wanted; batch++) for (const request of requests) encodeRequest(out, request);
    const oursUs = await cpuUsOf(sides[0], out, batch * requests.length);
    const theirsUs = await cpuUsOf(sides[1], out, batch * requests.length);
    rounds.push({ oursUs: oursUs / batch, ratio: oursUs / theirsUs });
    tookUs = Math.max(oursUs, theirsUs);
    totalUs += tookUs;
  }
  const warm = rounds.slice(Math.floor(rounds.length * WARM_UP_SHARE));
  return { oursUs: median(warm.map((it) => it.oursUs)), ratio: median(warm.map((it) => it.ratio)) };
}

async function cpuUsOf(
  { client, pids }: Side,
  batch: OutputBuffer,
  replies: number,
): Promise<number> {
  const beforeNs = cpuNsOf(pids);
  await client.exchangeBytes(batch.view(), replies);
  if (flags.replica) await client.ask('WAIT', '1', '10000');
  // The kernel updates a running thread's CPU time only periodically.
  await sleep(1);
  return (cpuNsOf(pids) - beforeNs) / 1000;
}

/** The CPU time of the main threads. */
function cpuNsOf(pids: readonly number[]): number {
  const of = (pid: number): number =>
    Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10);
  return pids.reduce((sum, pid) => sum + of(pid), 0);
}

async function startStandalone(): Promise<Side> {
  const node = started.adopt(await startNode('cachectl'), (it) => it.stop());
  return { client: started.use(await WireClient.to(node.port)), pids: [node.pid] };
}

async function startCluster(): Promise<Side> {
  const shape = { metaPeers: 1, nodes: 2, replicas: 1, nodeFlags: ['--memory', '1gb'] };
  const { nodes } = started.use(await ClusterProcesses.start(shape));
  const clients = await Promise.all(nodes.map(({ port }) => WireClient.to(port)));
  const replies = await Promise.all(clients.map((it) => started.use(it).ask('DEL', TAG)));
  const client = clients[replies.findIndex((reply) => reply[0] !== 0x2d)];
  const pids = nodes.map(({ child }) => child?.pid ?? 0);
  // New nodes prefault their memory for a while.
  for (let polls = 0, beforeNs = 0; polls < 60 && cpuNsOf(pids) - beforeNs > 5e7; polls++) {
    beforeNs = cpuNsOf(pids);
    await sleep(1000);
  }
  return { client, pids };
}

async function startPeer(): Promise<Side> {
  const start = async (...more: string[]) =>
    started.adopt(
      await startPinned('redis', (port) => [
        ...[flags.server, '--port', `${port}`, '--bind', '127.0.0.1', '--save', ''],
        ...['--repl-diskless-load', 'swapdb', '--repl-diskless-sync-delay', '0', ...more],
      ]),
      (it) => it.stop(),
    );
  const primary = await start();
  const replicas = flags.replica
    ? [await start('--replicaof', '127.0.0.1', `${primary.port}`)]
    : [];
  const client = started.use(await WireClient.to(primary.port));
  return { client, pids: [primary, ...replicas].map(({ pid }) => pid) };
}
