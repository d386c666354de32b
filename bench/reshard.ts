/**
 * Cost of adding a fourth node to a cluster under load, compared with Redis Cluster.
 *
 *     npm run bench -- reshard [--rounds 3] [--keys 1000000] [--rate 20000] [--replicas 0]
 *                              [--only ours|redis] [--drain]
 *
 * It compares with `redis-cli --cluster reshard` of a quarter of the slots, with the same keys and
 * load: ioredis sends four reads for each write at a fixed rate. `--drain` also removes the node
 * again.
 *
 * Other load on the machine during the switchovers dominates a single run. So cachectl runs several
 * times, each with a new cluster. Redis has no such moment, and runs once.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpus, release } from 'node:os';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { SLOT_COUNT } from '../src/model/index.ts';
import { median } from '../src/tools/load/index.ts';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { fillCluster } from './support/cluster-fill.ts';
import { RedisCluster } from './support/redis-cluster.ts';
import { SteadyClient } from './support/steady-load.ts';
import { describeErrors, type Phase } from './support/steady-plan.ts';

const VALUE_BYTES = 1024;
const READS = 0.8;
const NODES = 3;
const OWN = 'cachectl';
const REDIS = 'Redis Cluster';

const { values } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    rate: { type: 'string', default: '20000' },
    replicas: { type: 'string', default: '0' },
    seconds: { type: 'string', default: '8' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string' },
    drain: { type: 'boolean', default: false },
  },
});
const keys = Number(values.keys);
const phaseMs = Number(values.seconds) * 1000;

interface Outcome {
  readonly what: string;
  readonly movedBytes: number;
  readonly tookMs: number;
  readonly phases: readonly Phase[];
}

/** Runs `move` under load, and returns the phases before, during and after it. */
async function underLoad(
  port: number,
  move: () => Promise<void>,
): Promise<Pick<Outcome, 'tookMs' | 'phases'>> {
  const plan = { port, keys, valueBytes: VALUE_BYTES, opsPerSecond: Number(values.rate) };
  const client = new SteadyClient({ ...plan, reads: READS });
  await client.untilCaughtUp();
  await sleep(phaseMs);
  const before = await client.phase();
  const startedAtMs = performance.now();
  await move();
  const tookMs = performance.now() - startedAtMs;
  const during = await client.phase();
  await sleep(phaseMs);
  return { tookMs, phases: [before, during, await client.phase(true)] };
}

function say(message: string): void {
  process.stderr.write(`${message}\n`);
}

async function ours(): Promise<Outcome[]> {
  const replicas = Number(values.replicas);
  await using cluster = await ClusterProcesses.start({
    nodes: NODES,
    replicas,
    nodeFlags: ['--memory', '2gb'],
  });
  const [{ port }] = cluster.nodes;
  await fillCluster(port, keys, VALUE_BYTES);
  say('ours: filled');
  const fourth = await cluster.addNode();
  const run = async (...args: string[]): Promise<void> => {
    const { exit, output } = await cluster.cachectl(...args, '--wait');
    if (exit !== 0) throw new Error(output);
  };
  const added = await underLoad(port, () => run('rebalance', '--yes'));
  const { slots, copies } = await heldBy(cluster, fourth.name);
  say(`ours: ${slots} slots are led by the fourth node, which has ${copies} copies of shards`);
  const movedBytes = (copies / 64) * keys * VALUE_BYTES;
  const outcomes = [{ what: OWN, movedBytes, ...added }];
  if (values.drain) {
    const drained = await underLoad(port, () => run('node', 'drain', fourth.name));
    outcomes.push({ what: `${OWN}, drained`, movedBytes, ...drained });
  }
  return outcomes;
}

const shardsSchema = z.array(
  z.object({
    slotFirst: z.number(),
    slotLast: z.number(),
    copies: z.array(z.object({ name: z.string(), role: z.string() })),
  }),
);

async function heldBy(
  cluster: ClusterProcesses,
  name: string,
): Promise<{ readonly slots: number; readonly copies: number }> {
  const shards = shardsSchema.parse(await cluster.data('shard', 'list'));
  let slots = 0;
  let copies = 0;
  for (const shard of shards) {
    const own = shard.copies.find((copy) => copy.name === name);
    if (own === undefined) continue;
    copies++;
    if (own.role === 'primary') slots += shard.slotLast - shard.slotFirst + 1;
  }
  return { slots, copies };
}

async function redis(): Promise<Outcome> {
  await using cluster = await RedisCluster.start(NODES, 0);
  const [{ port }] = cluster.nodes;
  await fillCluster(port, keys, VALUE_BYTES);
  say('redis: filled');
  const fourth = await cluster.addNode();
  const at = `127.0.0.1:${port}`;
  cluster.cli('--cluster', 'add-node', `127.0.0.1:${fourth.port}`, at);
  await cluster.untilOk();
  const id = cluster.cli('-p', `${fourth.port}`, 'cluster', 'myid').trim();
  const slots = SLOT_COUNT / (NODES + 1);
  const outcome = await underLoad(port, async () => {
    const options = ['--cluster-from', 'all', '--cluster-to', id, '--cluster-slots', `${slots}`];
    const child = spawn('redis-cli', ['--cluster', 'reshard', at, ...options, '--cluster-yes'], {
      stdio: 'ignore',
    });
    await once(child, 'close');
  });
  const moved = Number(/\d+/.exec(cluster.cli('-p', `${fourth.port}`, 'dbsize'))?.[0]);
  return { what: REDIS, movedBytes: moved * VALUE_BYTES, ...outcome };
}

function print({ what, movedBytes, tookMs, phases }: Outcome): void {
  const seconds = tookMs / 1000;
  const cells = [movedBytes / 1e6, seconds, movedBytes / 1e6 / seconds];
  for (const [index, phase] of phases.entries()) {
    const lead = index === 0 ? [what, ...cells.map((cell) => cell.toFixed(1))] : ['', '', '', ''];
    const name = ['before', 'during', 'after'][index];
    const { operations, p50, p99, max, errors } = phase;
    const figures = [p50, p99, max].map((ms) => ms.toFixed(1));
    const row = [...lead, name, Math.round(operations / phase.seconds), ...figures, errors];
    console.log(`| ${row.join(' | ')} | ${describeErrors(phase)}`);
  }
}

/** Summarizes the runs that added the node: the medians, and all values in order. */
function summarize(outcomes: readonly Outcome[]): void {
  const rates = new Map<string, number>();
  for (const [what, runs] of Map.groupBy(outcomes, (outcome) => outcome.what)) {
    const rate = median(runs.map(({ movedBytes, tookMs }) => movedBytes / 1000 / tookMs));
    rates.set(what, rate);
    const rises = runs.map(({ phases: [before, during] }) => during.p99 / before.p99);
    rises.sort((a, b) => a - b);
    const all = rises.map((rise) => rise.toFixed(1)).join(', ');
    console.log(
      `${what}: ${rate.toFixed(1)} MB/s; p99 during it ${median(rises).toFixed(1)}x that of before (${all})`,
    );
  }
  const [own, redisRate] = [rates.get(OWN), rates.get(REDIS)];
  if (own === undefined || redisRate === undefined) return;
  console.log(`${(own / redisRate).toFixed(1)}x the bytes a second of ${REDIS}`);
}

console.log(
  `${cpus()[0].model}, ${cpus().length} cores, Linux ${release()}, Node ${process.version}`,
);
console.log(
  `\n${keys} keys of ${VALUE_BYTES} B, ${values.replicas} replicas, ${values.rate} ops/s asked for.\n`,
);
console.log('| | MB moved | s | MB/s | phase | ops/s | p50 ms | p99 ms | max ms | errors |');
console.log('| --- | --: | --: | --: | --- | --: | --: | --: | --: | --: |');
const outcomes: Outcome[] = [];
const add = (more: readonly Outcome[]): void => {
  for (const outcome of more) print(outcome);
  outcomes.push(...more);
};
const rounds = values.only === 'redis' ? 0 : Number(values.rounds);
for (let round = 0; round < rounds; round++) add(await ours());
if (values.only !== 'ours') add([await redis()]);
console.log('');
summarize(outcomes);
