/**
 * Latency of one tenant while another floods its node.
 *
 *     npm run bench -- isolation [--rounds 5] [--seconds 3] [--floods reads,pipelines,...] [--proxy]
 *                                [--usual-priority]
 *
 * The tenant `default` sends 5,000 reads and writes per second (`support/noting-load.ts`). Another
 * tenant sends ten times its quota, or without a quota as much as it can. The node has its own core,
 * which a proxy shares with `--proxy`. If permitted, its main thread gets real-time priority, so that
 * a stall is its own CPU time; with `--usual-priority`, the JIT's threads and other processes preempt
 * it. All clients run on the other core, where the quiet one has real-time priority too, and sleeps
 * between requests. Rounds alternate, and the figures are medians; the ratio has the range of its rounds.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { replyText } from '../src/base/resp/index.ts';
import { median } from '../src/tools/load/index.ts';
import { cachectlBin } from '../test/harness/cachectl.ts';
import { ClusterProcesses } from '../test/harness/cluster-processes.ts';
import { CostClient, cpuMsOf } from './support/cost-cluster.ts';
import { NotingLoad, percentilesOf } from './support/noting-load.ts';
import { CLIENT_CORE, describeMachine, SERVER_CORE, pin } from './support/redis-servers.ts';
import { rangeText, ROUND_SECONDS } from './support/rounds.ts';

const QUIET_PER_SECOND = 5000;
const FLOOD = join(import.meta.dirname, 'support/isolation-flood.ts');
const MIB = 1024 ** 2;
/** The time for a flood's process to start and use up its burst. */
const BEGUN_MS = 1500;
const WARM_UP_MS = 3000;
/** A flood is stopped after its measurement. This only limits one that is left behind. */
const FLOOD_SECONDS_MAX = 600;

interface Flood {
  /** The flags that set its tenant's quota. */
  readonly flags?: readonly string[];
  readonly guardrail?: string;
  readonly command: (tenant: string, secret: string) => readonly string[];
}

const atRate =
  (rate: number, pipeline: number): Flood['command'] =>
  (tenant) => [
    ...[process.execPath, cachectlBin, 'bench', '--address', `127.0.0.1:${port}`],
    ...['--tenant', tenant, '--keys', '10000', '--threads', '1', '--no-prefill'],
    ...['--connections', '50', '--rate', `${rate}`, '--pipeline', `${pipeline}`],
    ...['--duration', `${FLOOD_SECONDS_MAX}s`, '--warm-up', '0s'],
  ];

const special =
  (rate: number): Flood['command'] =>
  (tenant) => [process.execPath, FLOOD, tenant, `${port}`, `${rate}`, `${FLOOD_SECONDS_MAX}`];

const atFullSpeed =
  (...flags: readonly string[]): Flood['command'] =>
  (tenant, secret) => [
    ...['redis-benchmark', '-p', `${port}`, '--user', tenant, '-a', secret, '-n', '1000000000'],
    ...['-r', '10000', '-q', ...flags, 'SET', 'key:__rand_int__', 'value'],
  ];

const FLOODS: Readonly<Record<string, Flood>> = {
  reads: { flags: ['--max-qps', '5000'], command: atRate(50_000, 1) },
  pipelines: { flags: ['--max-qps', '5000'], command: atRate(50_000, 50) },
  values: {
    flags: ['--max-bandwidth', `${20 * MIB}`, '--max-memory', '32mb'],
    command: special(200),
  },
  scripts: { flags: ['--max-qps', '500'], command: special(5000) },
  connections: { guardrail: 'max-new-connections=100', command: special(1000) },
  'free-pipelines': { command: atFullSpeed('-c', '50', '-P', '1000') },
  'free-clients': { command: atFullSpeed('-c', '500') },
  'free-connections': { command: atFullSpeed('-c', '50', '-k', '0') },
};

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: `${ROUND_SECONDS}` },
    floods: { type: 'string', default: Object.keys(FLOODS).join(',') },
    'usual-priority': { type: 'boolean', default: false },
    proxy: { type: 'boolean', default: false },
  },
});
const names = values.floods.split(',');
if (!names.every((name) => Object.hasOwn(FLOODS, name))) {
  console.error(`--floods takes some of ${Object.keys(FLOODS).join(',')}`);
  process.exit(2);
}

await using cluster = await ClusterProcesses.start({
  nodes: 1,
  replicas: 0,
  metaPeers: 1,
  nodeFlags: ['--memory', '128mb'],
});
const servers = values.proxy ? [await cluster.startProxy(), ...cluster.nodes] : cluster.nodes;
const [{ port }] = servers;
const secrets = new Map<string, string>();
for (const name of names) {
  const { flags = [], guardrail } = FLOODS[name];
  const made = await cluster.data('tenant', 'create', name, ...flags);
  secrets.set(name, z.object({ secret: z.string() }).parse(made).secret);
  if (guardrail === undefined) continue;
  await cluster.data('tenant', 'guardrail', 'set', name, guardrail, '--mode', 'enforce');
}
for (const { child } of servers) pin(child?.pid, SERVER_CORE);
for (const pid of [cluster.metas[0].child?.pid, process.pid]) pin(pid, CLIENT_CORE);
const setRealTime = (pid: number | undefined): boolean =>
  spawnSync('chrt', ['--rr', '--reset-on-fork', '--pid', '1', `${pid}`]).status === 0;
const isRealTime =
  setRealTime(process.pid) &&
  !values['usual-priority'] &&
  // A busy real-time proxy would keep the node from their core.
  !values.proxy &&
  setRealTime(cluster.nodes[0].child?.pid);

function startFlood(name: string): AsyncDisposable {
  const secret = secrets.get(name) ?? '';
  const [program, ...args] = FLOODS[name].command(name, secret);
  const env = { ...process.env, CACHECTL_SECRET: secret };
  const child = spawn(program, args, { stdio: 'ignore', env });
  const closed = once(child, 'close');
  const stop = async (): Promise<void> => {
    if (!child.kill('SIGKILL')) throw new Error(`the flood ${name} has ended too early`);
    await closed;
  };
  return { [Symbol.asyncDispose]: stop };
}

const quiet = await NotingLoad.open(port);
quiet.sharesCore = true;
using observer = new CostClient(port);

/** The requests that the servers have answered or refused, and their CPU time. */
async function counters(): Promise<{ requests: number; cpuMs: number; atMs: number }> {
  const info = replyText((await observer.ask(['INFO', 'stats']))[0]) ?? '';
  return {
    requests: Number(/total_commands_processed:(\d+)/.exec(info)?.[1]),
    cpuMs: servers.reduce((sum, { child }) => sum + cpuMsOf(child?.pid), 0),
    atMs: performance.now(),
  };
}

/** Returns the columns of the table, except the ratio. */
async function measure(name: string): Promise<number[]> {
  await using flood = name === 'none' ? undefined : startFlood(name);
  if (flood !== undefined) await sleep(BEGUN_MS);
  const durationMs = Number(values.seconds) * 1000;
  const before = await counters();
  const waits = await quiet.measure(QUIET_PER_SECOND, durationMs);
  const after = await counters();
  const sent = (QUIET_PER_SECOND * durationMs) / 1000;
  const tookMs = after.atMs - before.atMs;
  return [
    ...percentilesOf(waits, [50, 99]),
    (100 * waits.length) / sent,
    (1000 * Math.max(0, after.requests - before.requests - sent)) / tookMs,
    (100 * (after.cpuMs - before.cpuMs)) / tookMs,
  ];
}

await quiet.measure(QUIET_PER_SECOND, WARM_UP_MS);
const seen = new Map(['none', ...names].map((name): [string, number[][]] => [name, []]));
for (let round = 0; round < Number(values.rounds); round++) {
  for (const [name, rounds] of seen) rounds.push(await measure(name));
}
quiet.close();

console.log(`${describeMachine()}; ${isRealTime ? 'real-time' : 'usual'} priority\n`);
console.log('| flood | p50, µs | p99, µs | counted, % | flood, req/s | busy, % | p99 to alone |');
console.log('| --- | --: | --: | --: | --: | --: | --: |');
const p99Of = (name: string): number => median((seen.get(name) ?? []).map(([, p99]) => p99));
for (const [name, rounds] of seen) {
  const cells = rounds[0].map((_, at) => median(rounds.map((row) => row[at])).toFixed(0));
  const range = rangeText(rounds.map(([, p99]) => p99 / p99Of('none')));
  const ratio = `${(p99Of(name) / p99Of('none')).toFixed(2)} ${range}`;
  console.log(`| ${[name, ...cells, ratio].join(' | ')} |`);
}
const { tenants } = await cluster.ask('cluster.usage', {});
const evicted = tenants.find(({ tenant }) => tenant === 'default')?.evicted ?? NaN;
console.log(`\nKeys of the quiet tenant that were evicted: ${evicted}`);
