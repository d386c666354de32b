/**
 * Cost of adding a fourth node to a cluster under load, compared with Valkey or Redis Cluster.
 *
 *     npm run bench -- reshard [--server PATH]… [--rounds 3] [--keys 2000000] [--rate 10000]
 *                              [--seconds 3] [--replicas 0] [--only ours|redis] [--drain]
 *
 * The peers move a quarter of the slots by atomic slot migration, which needs Valkey 9 or Redis 8.4.
 * Keys and load are the same: ioredis sends four reads for each write at a fixed rate. `--drain` also
 * removes the node again. Each round has a new cluster, and measures for `--seconds` before and after
 * the move. A move that ends sooner is reported: it needs more `--keys`.
 */
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { SLOT_COUNT } from '../src/model/index.ts';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { until } from '../test/harness/until.ts';
import { WireClient } from '../test/harness/wire-client.ts';
import { fillCluster } from './support/cluster-fill.ts';
import { inTurn, ratioToBest } from './support/peers.ts';
import { RedisCluster } from './support/redis-cluster.ts';
import { describeMachine, nameIn } from './support/redis-servers.ts';
import { ROUND_SECONDS, spreadText } from './support/rounds.ts';
import { SteadyClient } from './support/steady-load.ts';
import { describeErrors, type Phase } from './support/steady-plan.ts';

const VALUE_BYTES = 1024;
const READS = 0.8;
const NODES = 3;
const OWN = 'cachectl';

const { values } = parseArgs({
  options: {
    server: { type: 'string', multiple: true, default: ['valkey-server'] },
    keys: { type: 'string', default: '2000000' },
    rate: { type: 'string', default: '10000' },
    replicas: { type: 'string', default: '0' },
    seconds: { type: 'string', default: `${ROUND_SECONDS}` },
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

async function redis(program: string): Promise<Outcome> {
  await using cluster = await RedisCluster.start(NODES, 0, [], { program });
  const sources = cluster.nodes.map(({ port }) => port);
  const name = nameIn(cluster.cli('-p', `${sources[0]}`, 'info'));
  await fillCluster(sources[0], keys, VALUE_BYTES);
  say(`${name}: filled`);
  const { port: target } = await cluster.addNode();
  cluster.cli('--cluster', 'add-node', `127.0.0.1:${target}`, `127.0.0.1:${sources[0]}`);
  await cluster.untilOk();
  const ask = (port: number, ...args: ReadonlyArray<string | number>): string =>
    cluster.cli('-p', `${port}`, ...args.map(String)).trim();
  const id = ask(target, 'cluster', 'myid');
  await using watcher = await WireClient.to(target);
  const share = Math.floor(SLOT_COUNT / NODES / (NODES + 1));
  const outcome = await underLoad(sources[0], async () => {
    const ranges = sources.map((port) => {
      const first = Number(/myself.* (\d+)-\d+/.exec(ask(port, 'cluster', 'nodes'))?.[1]);
      const range = [first, first + share - 1];
      const reply = name.startsWith('valkey')
        ? ask(port, 'cluster', 'migrateslots', 'slotsrange', ...range, 'node', id)
        : undefined;
      if (reply?.startsWith('ERR') === true) throw new Error(reply);
      return range;
    });
    for (const range of ranges) {
      // Redis imports from one source at a time.
      if (!name.startsWith('valkey')) ask(target, 'cluster', 'migration', 'import', ...range);
      const isOwned = async () =>
        (await watcher.ask('CLUSTER', 'NODES')).includes(` ${range.join('-')}`);
      await until(`the new node has slots ${range.join('-')}`, isOwned);
    }
  });
  return { what: name, movedBytes: Number(ask(target, 'dbsize')) * VALUE_BYTES, ...outcome };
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

/** Prints the medians of the rounds, with their range. */
function summarize(outcomes: readonly Outcome[]): void {
  const rateOf = ({ movedBytes, tookMs }: Outcome): number => movedBytes / 1000 / tookMs;
  const byServer = Map.groupBy(outcomes, (outcome) => outcome.what);
  console.log('\n| | Time, s | MB/s | p99 before, ms | p99 during, ms | Failed calls |');
  console.log('| --- | --: | --: | --: | --: | --: |');
  for (const [what, runs] of byServer) {
    const spreadOf = (valueOf: (run: Outcome) => number): string =>
      spreadText(runs.map(valueOf), 1);
    const cells = [
      ...[what, spreadOf(({ tookMs }) => tookMs / 1000), spreadOf(rateOf)],
      ...[0, 1].map((phase) => spreadOf(({ phases }) => phases[phase].p99)),
      runs.flatMap(({ phases }) => phases).reduce((sum, { errors }) => sum + errors, 0),
    ];
    console.log(`| ${cells.join(' | ')} |`);
  }
  const own = byServer.get(OWN);
  const peers = [...byServer].flatMap(([what, runs]) => (what.startsWith(OWN) ? [] : [runs]));
  if (own !== undefined && peers.length > 0) {
    const { text } = ratioToBest([own, ...peers].map((runs) => runs.map(rateOf)));
    console.log(`\nMB/s relative to the better peer: ${text}`);
  }
  const shortestMs = Math.min(...outcomes.map(({ tookMs }) => tookMs));
  if (shortestMs < phaseMs) {
    const took = (shortestMs / 1000).toFixed(1);
    console.log(`\nThe shortest move took ${took} s, less than ${values.seconds} s: raise --keys.`);
  }
}

console.log(describeMachine());
console.log(
  `\n${keys} keys of ${VALUE_BYTES} B, ${values.replicas} replicas, ${values.rate} ops/s asked for.\n`,
);
console.log('| | MB moved | s | MB/s | phase | ops/s | p50 ms | p99 ms | max ms | errors |');
console.log('| --- | --: | --: | --: | --- | --: | --: | --: | --: | --: |');
const outcomes: Outcome[] = [];
const sides = [
  ...(values.only === 'redis' ? [] : [ours]),
  ...(values.only === 'ours' ? [] : values.server).map((path) => async () => [await redis(path)]),
];
for (let round = 0; round < Number(values.rounds); round++) {
  for (const play of inTurn(sides, round)) {
    const played = await play();
    for (const outcome of played) print(outcome);
    outcomes.push(...played);
  }
}
summarize(outcomes);
