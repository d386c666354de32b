/**
 * Accuracy of the latency percentiles that a node reports.
 *
 *     npm run bench -- percentiles [--rounds 5] [--seconds 20] [--connections 50] [--rate 5000]
 *
 * The load generator drives a node with GETs and SETs, half and half, each connection waiting for its
 * reply; `--rate` has it send by a schedule. The node runs as `cachectl node start` runs it, on a network
 * that takes two times of each request: when the process has read it off its socket, and when it hands
 * the reply to the kernel.
 *
 * A latency that the generator measures consists of the way there, the time between the two, and the
 * way back, on one clock. So what is left of it without the ways is that time between, of each single
 * request, and its percentiles are exact. To subtract the percentiles of a PING would not do: the 99th of
 * a sum is not the sum of the 99ths, and the ways vary by more than a GET takes.
 *
 * A request that waits in the kernel since the node is busy is on its way there. The node cannot see
 * that; `nodejs_eventloop_lag_p99_seconds` is about it.
 *
 * What the node reports is read as its operators do: from `/metrics`, by the rule of Prometheus'
 * `histogram_quantile`, and from `INFO latencystats`, which has no p95. Printed are medians of the rounds.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Redis } from 'ioredis';
import { Fleet, median, type Workload } from '../src/tools/load/index.ts';
import { describeMachine, SERVER_CORE } from './support/redis-servers.ts';
import { SHARES, type Ask, type Ports, type Told } from './support/stamped-node.ts';

const { values: flags } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '20' },
    connections: { type: 'string', default: '50' },
    rate: { type: 'string' },
  },
});
const ratePerSecond = flags.rate === undefined ? undefined : Number(flags.rate);
const WARM_UP_MS = 2000;
/** Longer than a page of metrics is kept. */
const PAGE_MS = 1100;

const workload: Workload = {
  keyCount: 100_000,
  keyBytes: { min: 16, max: 16 },
  valueBytes: { min: 100, max: 100 },
  ttlMs: undefined,
  readFraction: 0.5,
  theta: 0.99,
  seed: 1,
};

const child = fork(join(import.meta.dirname, 'support/stamped-node.ts'), {
  execPath: 'taskset',
  execArgv: ['-c', `${SERVER_CORE}`, process.execPath],
});
async function ask<Answer>(what?: Ask): Promise<Answer> {
  const answered = once(child, 'message');
  if (what !== undefined) child.send(what);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- what `support/stamped-node.ts` has sent
  const [answer] = (await answered) as [Answer];
  return answer;
}

/** As Prometheus reckons it: evenly spread over the bucket. In microseconds. */
function quantileUs(page: string, command: string, share: number): number {
  const buckets = page.matchAll(
    /^cachectl_request_duration_seconds_bucket\{command="(\w+)",le="([^"]+)"\} (\S+)$/gm,
  );
  let [upTo, within] = [0, 0];
  const own = [...buckets].filter(([, name]) => name === command);
  const wanted = share * Number(own.at(-1)?.[3]);
  for (const [, , le, count] of own) {
    if (Number(count) >= wanted) {
      const part = (wanted - within) / (Number(count) - within);
      return (upTo + (Number(le) - upTo) * part) * 1e6;
    }
    [upTo, within] = [Number(le), Number(count)];
  }
  return NaN;
}

const { port, httpPort } = await ask<Ports>();
const client = new Redis(port, '127.0.0.1');
await using fleet = await Fleet.open({
  targets: [{ address: { host: '127.0.0.1', port }, tenant: undefined, secret: undefined }],
  workload,
  pipeline: 1,
  threads: 1,
  stallMs: 30_000,
  connections: Number(flags.connections),
});
await fleet.fill(0);
const order = { requests: Infinity, ratePerSecond };
await fleet.load(0, { ...order, round: 0, durationMs: WARM_UP_MS });

/** In microseconds, by `SHARES`; NaN where it is not told. */
interface Percentiles {
  readonly generator: readonly number[];
  readonly atSocket: readonly number[];
  readonly inMetrics: readonly number[];
  readonly inInfo: readonly number[];
}
const COMMANDS = ['get', 'set'] as const;
const nameOf = (share: number) => `p${Number((share * 100).toFixed(1))}`;

async function runRound(round: number): Promise<Record<'get' | 'set', Percentiles>> {
  await client.config('RESETSTAT');
  await ask('forget');
  const tally = await fleet.load(0, { ...order, round, durationMs: Number(flags.seconds) * 1000 });
  const exact = await ask<Told>('tell');
  await sleep(PAGE_MS);
  const page = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  const info = await client.info('latencystats');
  const of = (command: 'get' | 'set'): Percentiles => {
    const [line = ''] = new RegExp(`^request_percentiles_usec_${command}:.*`, 'm').exec(info) ?? [];
    const seen = command === 'get' ? tally.reads : tally.writes;
    return {
      generator: SHARES.map((share) => seen.percentile(share * 100)),
      atSocket: exact[command],
      inMetrics: SHARES.map((share) => quantileUs(page, command, share)),
      inInfo: SHARES.map((share) =>
        Number(new RegExp(`\\b${nameOf(share)}=([\\d.]+)`).exec(line)?.[1]),
      ),
    };
  };
  return { get: of('get'), set: of('set') };
}

const rounds: Array<Awaited<ReturnType<typeof runRound>>> = [];
for (let round = 1; round <= Number(flags.rounds); round++) rounds.push(await runRound(round));
client.disconnect();
child.disconnect();

console.log(`${describeMachine()}; times in µs\n`);
console.log('|  | generator | less the network | /metrics | ratio | INFO | ratio |');
console.log('| -- | --: | --: | --: | --: | --: | --: |');
for (const command of COMMANDS) {
  for (const [index, share] of SHARES.entries()) {
    const middle = (valueOf: (one: Percentiles) => number, digits: number): string => {
      const value = median(rounds.map((round) => valueOf(round[command])));
      return Number.isNaN(value) ? '–' : value.toFixed(digits);
    };
    const cells = [
      middle(({ generator }) => generator[index], 0),
      middle(({ atSocket }) => atSocket[index], 0),
      middle(({ inMetrics }) => inMetrics[index], 0),
      middle(({ inMetrics, atSocket }) => inMetrics[index] / atSocket[index], 3),
      middle(({ inInfo }) => inInfo[index], 0),
      middle(({ inInfo, atSocket }) => inInfo[index] / atSocket[index], 3),
    ];
    console.log(`| ${command.toUpperCase()} ${nameOf(share)} | ${cells.join(' | ')} |`);
  }
}
