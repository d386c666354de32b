/**
 * `cachectl import` against `REPLICAOF` between two Redis servers: speed, CPU time, and the importer's peak
 * memory.
 *
 * Usage: npm run bench -- import [KEYS…] [--rounds 3] [--value BYTES]. Default: 1000000 10000000. It uses
 * the `redis-server` and `redis-cli` in `PATH`. The keys are small and of all types, or with `--value` random
 * strings. Each time includes the start of the command, or the source's fork. The source's
 * `repl-diskless-sync-delay` is 0 instead of 5 s.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import type { Redis } from 'ioredis';
import { until } from '../test/harness/until.ts';
import { startCachectl } from '../test/harness/cachectl.ts';
import { freePort, startRedisServer, type RedisServer } from '../test/harness/redis-server.ts';
import { clientOf, fill, send, type Words } from '../test/processes/transfer/data.ts';
import { at, urlOf } from '../test/processes/transfer/run.ts';
import { describeMachine } from './support/redis-servers.ts';

const LIMIT_MS = 3_600_000;
const SAMPLE_MS = 50;
const NODE_BYTES_PER_KEY = 400;
const PIPELINE_BYTES = 1_000_000;
const TICKS_A_SECOND = 100;

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '3' }, value: { type: 'string' } },
});
const sizes = positionals.length > 0 ? positionals.map(Number) : [1e6, 1e7];
const rounds = Number(flags.rounds);
const valueBytes = flags.value === undefined ? undefined : Number(flags.value);
assert.ok(
  [...sizes, rounds, valueBytes ?? 1].every((it) => Number.isInteger(it) && it > 0),
  'expected positive numbers of keys, rounds and bytes',
);

/** Times are in seconds. */
interface Run {
  readonly seconds: number;
  readonly sourceCpu: number;
  readonly importerCpu: number;
  readonly targetCpu: number;
  readonly peakMb: number;
}

const secondsSince = (startMs: number): number => (performance.now() - startMs) / 1000;

/** A file of `/proc`; empty once the process has exited. */
function procFile(pid: number | undefined, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

/** Includes the children that have exited. */
function cpuOf(pid: number | undefined): number {
  const ticks = procFile(pid, 'stat').split(' ').slice(13, 17);
  return ticks.reduce((sum, count) => sum + Number(count), 0) / TICKS_A_SECOND;
}

function peakMbOf(pid: number | undefined): number {
  return (Number(/VmHWM:\s*(\d+)/.exec(procFile(pid, 'status'))?.[1] ?? 0) * 1024) / 1e6;
}

/** The values are random, so that Redis does not compress them. */
async function fillStrings(client: Redis, keys: number, bytes: number): Promise<void> {
  const together = Math.ceil(PIPELINE_BYTES / (bytes + NODE_BYTES_PER_KEY));
  for (let first = 0; first < keys; first += together) {
    const length = Math.min(together, keys - first);
    const write = (_: unknown, index: number): Words => [
      'SET',
      `key:${first + index}`,
      randomBytes(bytes),
    ];
    await send(client, Array.from({ length }, write));
  }
}

async function replicate(source: RedisServer, keys: number): Promise<Run> {
  await using replica = await startRedisServer();
  using client = clientOf(replica.port);
  const sourceBefore = cpuOf(source.pid);
  const startMs = performance.now();
  await client.replicaof('127.0.0.1', source.port);
  const isUp = async () => (await client.info('replication')).includes('master_link_status:up');
  await until('the replica is in sync', isUp, { timeoutMs: LIMIT_MS });
  const seconds = secondsSince(startMs);
  assert.equal(await client.dbsize(), keys);
  const sourceCpu = cpuOf(source.pid) - sourceBefore;
  return { seconds, sourceCpu, importerCpu: 0, targetCpu: cpuOf(replica.pid), peakMb: 0 };
}

/** @param prepare is timed too, and returns what to import */
async function importFrom(
  source: RedisServer,
  keys: number,
  prepare: () => Promise<string> | string,
): Promise<Run> {
  const port = await freePort();
  const bytes = keys * (NODE_BYTES_PER_KEY + 1.25 * (valueBytes ?? 0));
  const memory = `${Math.min(15_000, Math.ceil(bytes / 1e6) + 64)}mb`;
  await using node = startCachectl([
    ...['node', 'start', '--listen', `127.0.0.1:${port}`, '--memory', memory],
  ]);
  await node.line(/ serves /);
  const [sourceBefore, targetBefore] = [cpuOf(source.pid), cpuOf(node.process.pid)];
  const startMs = performance.now();
  await using command = startCachectl(['import', await prepare()], at({ port }));
  let [peakMb, importerCpu] = [0, 0];
  const timer = setInterval(() => {
    peakMb = peakMbOf(command.process.pid) || peakMb;
    importerCpu = cpuOf(command.process.pid) || importerCpu;
  }, SAMPLE_MS);
  const { exit, output } = await command.ended();
  const seconds = secondsSince(startMs);
  clearInterval(timer);
  assert.equal(exit, 0, output);
  using client = clientOf(port);
  assert.equal(await client.dbsize(), keys);
  const sourceCpu = cpuOf(source.pid) - sourceBefore;
  const targetCpu = cpuOf(node.process.pid) - targetBefore;
  return { seconds, sourceCpu, importerCpu, targetCpu, peakMb };
}

const median = (numbers: number[]): number =>
  numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

/** Each ratio is to the `REPLICAOF` of the same round. */
function rowOf(runs: readonly Run[], replications: readonly Run[]) {
  const typical = (field: keyof Run): number => +median(runs.map((run) => run[field])).toFixed(1);
  const ratios = runs.map((run, round) => replications[round].seconds / run.seconds);
  return {
    seconds: typical('seconds'),
    'speed ×': +median(ratios).toFixed(2),
    'worst ×': +Math.min(...ratios).toFixed(2),
    'source CPU': typical('sourceCpu'),
    'importer CPU': typical('importerCpu'),
    'target CPU': typical('targetCpu'),
    'peak MB': Math.round(Math.max(...runs.map((run) => run.peakMb))),
  };
}

console.log(describeMachine());
for (const keys of sizes) {
  using stack = new DisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-import-'));
  stack.defer(() => rmSync(directory, { recursive: true }));
  await using redis = await startRedisServer('--dir', directory, '--repl-diskless-sync-delay', '0');
  using client = clientOf(redis.port);
  await (valueBytes === undefined ? fill(client, keys) : fillStrings(client, keys, valueBytes));
  await client.save();
  const download = async (): Promise<string> => {
    const file = join(directory, 'snapshot.rdb');
    await promisify(execFile)('redis-cli', ['-p', `${redis.port}`, '--rdb', file]);
    return file;
  };
  const ways = Object.entries({
    REPLICAOF: () => replicate(redis, keys),
    'import redis://': () => importFrom(redis, keys, () => urlOf(redis)),
    'redis-cli --rdb, import': () => importFrom(redis, keys, download),
    'import dump.rdb': () => importFrom(redis, keys, () => join(directory, 'dump.rdb')),
  });
  const runs = ways.map((): Run[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [way, [, measure]] of ways.entries()) runs[way].push(await measure());
  }
  const version = /(?:valkey|redis)_version:\S+/.exec(await client.info('server'))?.[0];
  console.log(`\n${keys} keys, ${version}, medians of ${rounds} rounds`);
  console.table(Object.fromEntries(ways.map(([name], way) => [name, rowOf(runs[way], runs[0])])));
}
