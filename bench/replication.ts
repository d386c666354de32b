/**
 * The cost of each `--ack`, for `SET` of 100 B on three nodes with two replicas.
 *
 *     npm run bench -- replication [--rounds 3] [--seconds 3]
 *
 * Latency is measured with one connection to each node, and CPU time with 48 connections. All server
 * processes share one core. On a real network, add a round trip between nodes to the latency of
 * `replica` and `quorum`. The tenants take turns, each for at least `--seconds` in a round.
 */
import { parseArgs } from 'node:util';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { until } from '../test/harness/until.ts';
import { cpuSecondsOf, describe, pinned } from './support/deployments.ts';
import { inTurn, ratioToBest } from './support/peers.ts';
import { CLIENT_CORE, describeMachine, pin } from './support/redis-servers.ts';
import { ReplayClient } from './support/replay-client.ts';
import { inRounds, ROUND_SECONDS, spreadText } from './support/rounds.ts';

const ACKS = ['primary', 'replica', 'quorum'] as const;
const NODES = 3;
const WARM_UP_ROUNDS = 2;
const KEYS = 20_000;
const VALUE = 'v'.repeat(100);
/** `warmUp` is the number of requests in a round of the warm-up. */
const LOADS = [
  { connections: NODES, pipeline: 1, warmUp: 2000 },
  { connections: 48, pipeline: 1, warmUp: 10_000 },
  { connections: 48, pipeline: 16, warmUp: 60_000 },
];

type Sample = Record<'seconds' | 'p50Ms' | 'p99Ms' | 'perCpuSecond', number>;

const { values: flags } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: `${ROUND_SECONDS}` },
  },
});

await using cluster = await ClusterProcesses.start({ nodes: NODES, replicas: 2 });
const pids = pinned([...cluster.metas, ...cluster.nodes]);
pin(process.pid, CLIENT_CORE);
const endpoints = [];
for (const ack of ACKS) {
  const { secret } = await cluster.ask('tenant.create', { name: ack, ack });
  const login = () => describe(cluster.nodes[0].port, undefined, ack, secret);
  endpoints.push(await until(`the tenant ${ack} can log in`, login));
}

async function play(client: ReplayClient, length: number, pipeline: number): Promise<Sample> {
  const requests = Array.from({ length }, (_, i) => {
    const key = `key:${i % KEYS}`;
    return { key, args: ['SET', key, VALUE] };
  });
  const send = client.prepare(requests, pipeline);
  const before = cpuSecondsOf(pids);
  const replayed = await send();
  return { ...replayed, perCpuSecond: length / (cpuSecondsOf(pids) - before) };
}

const [rounds, seconds] = [Number(flags.rounds), Number(flags.seconds)];
console.log(`${describeMachine()}; ${rounds} rounds of at least ${seconds} s\n`);
console.log(
  '| Connections × pipeline | `--ack` | p50, ms | p99, ms | Writes per CPU second | Ratio |',
);
console.log('| --- | --- | --: | --: | --: | --: |');
for (const { connections, pipeline, warmUp } of LOADS) {
  using stack = new DisposableStack();
  const sides = [];
  for (const endpoint of endpoints) {
    const client = stack.use(await ReplayClient.open(endpoint, connections));
    sides.push({ client, perSecond: 0, samples: new Array<Sample>() });
  }
  for (let round = 0; round < WARM_UP_ROUNDS; round++) {
    for (const side of sides) {
      side.perSecond = warmUp / (await play(side.client, warmUp, pipeline)).seconds;
    }
  }
  for (let round = 0; round < rounds; round++) {
    // The rates differ severalfold, so each tenant's round has its own size.
    for (const side of inTurn(sides, round)) {
      await inRounds({ rounds: 1, seconds, perSecond: side.perSecond }, async (length) => {
        const sample = await play(side.client, length, pipeline);
        side.perSecond = length / sample.seconds;
        side.samples[round] = sample;
        return [sample];
      });
    }
  }
  const rates = sides.map(({ samples }) => samples.map(({ perCpuSecond }) => perCpuSecond));
  for (const [i, { samples }] of sides.entries()) {
    const cells = [
      ...[`${connections} × ${pipeline}`, ACKS[i]],
      ...(['p50Ms', 'p99Ms'] as const).map((key) => spreadText(samples.map((one) => one[key]))),
      ...[spreadText(rates[i], 0), i === 0 ? '' : ratioToBest([rates[i], rates[0]]).text],
    ];
    console.log(`| ${cells.join(' | ')} |`);
  }
}
