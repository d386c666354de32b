/**
 * Requests per CPU second of a cluster as it is deployed: three nodes with one replica, TLS, and a
 * tenant with quotas and an ACL user, beside Redis Cluster with the same replicas, TLS and ACL.
 *
 *     npm run bench -- deployed [--server PATH]… [--rounds 5] [--pipelines 16,1] [--seconds 3]
 *                               [--mixes cache,sessions,limiter] [--no-proxy] [--against-checkout PATH]
 *
 * The CPU time is that of all server processes, meta peers included. They share one core, and the
 * client has another. All servers get the same requests, in alternating rounds after a warm-up.
 * A round lasts at least `--seconds` on each server. A round of the warm-up has `--requests`, or four
 * times as many with pipelining.
 *
 * The proxy rows use no TLS, because twemproxy (`nutcracker`) has none.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { setup as buildPackage } from '../scripts/test-program.ts';
import { createCertificate } from '../src/cli/tls/certificate-directory.ts';
import { median } from '../src/tools/load/index.ts';
import { cacheMix, limiterMix, type Mix, sessionMix } from './support/application-mixes.ts';
import {
  cpuSecondsOf,
  deployCachectl,
  deployCluster,
  type Deployment,
  deployTwemproxy,
} from './support/deployments.ts';
import { inTurn } from './support/peers.ts';
import { CLIENT_CORE, describeMachine, pin, packageOf } from './support/redis-servers.ts';
import { ReplayClient } from './support/replay-client.ts';
import { inRounds, ROUND_SECONDS, spreadText } from './support/rounds.ts';

const WARM_UP_ROUNDS = 4;
const FILL_PIPELINE = 16;
const MIXES = { cache: cacheMix, sessions: sessionMix, limiter: limiterMix };

const { values: flags } = parseArgs({
  allowNegative: true,
  options: {
    server: { type: 'string', multiple: true, default: ['redis-server'] },
    rounds: { type: 'string', default: '5' },
    pipelines: { type: 'string', default: '16,1' },
    seconds: { type: 'string', default: `${ROUND_SECONDS}` },
    requests: { type: 'string', default: '30000' },
    mixes: { type: 'string', default: Object.keys(MIXES).join() },
    proxy: { type: 'boolean', default: true },
    'against-checkout': { type: 'string' },
  },
});

interface Sample {
  readonly seconds: number;
  readonly perCpuSecond: number;
  readonly hitRate: number;
  readonly p99Ms: number;
}

/** @returns the samples of each deployment */
async function measure(
  sides: ReadonlyArray<{ readonly deployment: Deployment; readonly client: ReplayClient }>,
  mix: Mix,
  pipeline: number,
): Promise<Sample[][]> {
  const play = async (length: number, round: number): Promise<Sample[]> => {
    const requests = Array.from({ length }, () => mix.next()).flat();
    const samples: Sample[] = [];
    for (const [i, { deployment, client }] of inTurn([...sides.entries()], round)) {
      const send = client.prepare(requests, pipeline);
      const before = cpuSecondsOf(deployment.pids);
      const replayed = await send();
      const perCpuSecond = requests.length / (cpuSecondsOf(deployment.pids) - before);
      samples[i] = { ...replayed, perCpuSecond };
    }
    return samples;
  };
  const length = Number(flags.requests) * (pipeline === 1 ? 1 : 4);
  let perSecond = 0;
  for (let round = 0; round < WARM_UP_ROUNDS; round++) {
    const samples = await play(length, round);
    perSecond = Math.max(perSecond, ...samples.map(({ seconds }) => length / seconds));
  }
  return inRounds(
    { rounds: Number(flags.rounds), seconds: Number(flags.seconds), perSecond },
    play,
  );
}

/** Prints a row for each server. The first has the ratio to the best of the others in each round. */
function print(label: string, names: readonly string[], samples: readonly Sample[][]): void {
  const [ours, ...peers] = samples;
  const ratios = ours.map(
    ({ perCpuSecond }, round) =>
      perCpuSecond / Math.max(...peers.map((peer) => peer[round].perCpuSecond)),
  );
  for (const [i, own] of samples.entries()) {
    const of = (field: keyof Sample): number => median(own.map((sample) => sample[field]));
    const cells = [
      ...[label, names[i], Math.round(of('perCpuSecond')).toLocaleString('en')],
      Number.isNaN(of('hitRate')) ? '' : `${(100 * of('hitRate')).toFixed(1)}%`,
      ...[of('p99Ms').toFixed(1), i === 0 ? spreadText(ratios) : ''],
    ];
    console.log(`| ${cells.join(' | ')} |`);
  }
}

/** @param starts ours first */
async function compare(
  route: string,
  starts: ReadonlyArray<() => Promise<Deployment>>,
  mixes: readonly Mix[],
): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const sides = [];
  for (const start of starts) {
    const deployment = stack.use(await start());
    sides.push({ deployment, client: stack.use(await ReplayClient.open(deployment)) });
  }
  const names = sides.map(({ deployment }) => deployment.name);
  for (const mix of mixes) {
    const data = mix.fill();
    for (const { client } of sides) await client.prepare(data, FILL_PIPELINE)();
    for (const pipeline of flags.pipelines.split(',').map(Number)) {
      const label = `${mix.name}${route}, pipeline ${pipeline}`;
      print(label, names, await measure(sides, mix, pipeline));
    }
  }
}

await buildPackage();
pin(process.pid, CLIENT_CORE);
const directory = mkdtempSync(join(tmpdir(), 'cachectl-bench-'));
process.once('exit', () => rmSync(directory, { recursive: true }));
const hosts = ['127.0.0.1'];
await createCertificate({ name: 'cluster', hosts, days: 1, isOfClient: false, directory });
const [cert, key, ca] = ['cluster.crt', 'cluster.key', 'ca.crt'].map((file) =>
  join(directory, file),
);
const tls = { cert, key, ca };
const checkout = flags['against-checkout'];
const other =
  checkout === undefined ? undefined : join(await packageOf(checkout), 'bin/cachectl.js');

console.log(`${describeMachine()}; ${flags.rounds} rounds of at least ${flags.seconds} s\n`);
console.log('| Workload | Server | Requests per CPU second | Hit rate | p99, ms | Ratio |');
console.log('| --- | --- | --: | --: | --: | --: |');
await compare(
  '',
  [
    () => deployCachectl(tls),
    ...(other === undefined ? [] : [() => deployCachectl(tls, other)]),
    ...flags.server.map((program) => () => deployCluster(program, tls)),
  ],
  Object.entries(MIXES).flatMap(([name, make]) => (flags.mixes.includes(name) ? [make()] : [])),
);
if (flags.proxy) {
  const peers = flags.server.map((program) => () => deployTwemproxy(program));
  await compare(' through a proxy', [() => deployCachectl(undefined), ...peers], [cacheMix()]);
}
