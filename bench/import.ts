/**
 * `cachectl import` against `REPLICAOF` between two Redis servers: speed, and the importer's peak memory.
 *
 * Usage: npm run bench -- import [KEYS…]. Default: 1000000 10000000. It uses the `redis-server` in `PATH`.
 * The keys are small and of all types. Each time includes the start of the command, or the source's fork.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../test/conformance/until.ts';
import { startCachectl } from '../test/support/cachectl.ts';
import { freePort, startRedisServer } from '../test/support/redis-server.ts';
import { clientOf, fill } from '../test/transfer/data.ts';
import { at, resultOf, urlOf } from '../test/transfer/run.ts';
import { describeMachine } from './support/redis-servers.ts';

const LIMIT_MS = 3_600_000;
const SAMPLE_MS = 50;
const NODE_BYTES_PER_KEY = 400;

async function replicate(port: number, keys: number): Promise<number> {
  await using replica = await startRedisServer();
  using client = clientOf(replica.port);
  const startMs = performance.now();
  await client.replicaof('127.0.0.1', port);
  const isUp = async () => (await client.info('replication')).includes('master_link_status:up');
  await until('the replica is in sync', isUp, LIMIT_MS);
  const elapsedMs = performance.now() - startMs;
  assert.equal(await client.dbsize(), keys);
  return elapsedMs;
}

/** The high-water mark of its resident memory, in megabytes; 0 once it has exited. */
function peakOf(pid: number | undefined): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return (Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? 0) * 1024) / 1e6;
  } catch {
    return 0;
  }
}

async function importFrom(source: string, keys: number) {
  const port = await freePort();
  const memory = `${Math.min(15_000, Math.ceil((keys * NODE_BYTES_PER_KEY) / 1e6) + 64)}mb`;
  await using node = startCachectl([
    ...['node', 'start', '--listen', `127.0.0.1:${port}`, '--memory', memory],
  ]);
  await node.line(/ serves /);
  const startMs = performance.now();
  await using command = startCachectl(['import', source], at({ port }));
  let peakMb = 0;
  const timer = setInterval(() => (peakMb = peakOf(command.process.pid) || peakMb), SAMPLE_MS);
  const { exit, text } = await resultOf(command);
  const elapsedMs = performance.now() - startMs;
  clearInterval(timer);
  assert.equal(exit, 0, text);
  using client = clientOf(port);
  assert.equal(await client.dbsize(), keys);
  return { elapsedMs, peakMb };
}

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [1e6, 1e7];
assert.ok(
  sizes.every((it) => Number.isInteger(it) && it > 0),
  'expected numbers of keys',
);
console.log(describeMachine());
for (const keys of sizes) {
  using stack = new DisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-import-'));
  stack.defer(() => rmSync(directory, { recursive: true }));
  await using redis = await startRedisServer('--dir', directory, '--repl-diskless-sync-delay', '0');
  using client = clientOf(redis.port);
  await fill(client, keys);
  await client.save();
  const version = /(?:valkey|redis)_version:\S+/.exec(await client.info('server'))?.[0];
  const replicaMs = await replicate(redis.port, keys);
  console.log(`\n${keys} keys, ${version}\nREPLICAOF        ${(replicaMs / 1000).toFixed(2)} s`);
  const sources = {
    'import redis://': urlOf(redis),
    'import dump.rdb': join(directory, 'dump.rdb'),
  };
  for (const [name, source] of Object.entries(sources)) {
    const { elapsedMs, peakMb } = await importFrom(source, keys);
    const ratio = `${(replicaMs / elapsedMs).toFixed(2)}× the speed of REPLICAOF`;
    console.log(
      `${name}  ${(elapsedMs / 1000).toFixed(2)} s, ${ratio}, peak ${peakMb.toFixed(0)} MB`,
    );
  }
}
