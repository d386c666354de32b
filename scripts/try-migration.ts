/**
 * A live migration from Redis into the production shape and back, under writes and with a node killed
 * in each direction. `--verify` must find no difference, and then one that is planted.
 *
 * Usage: npm run try -- migration [KEYS [WRITES_PER_SECOND]]. Default: 1000000 5000. It uses the
 * `redis-server` in `PATH`.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { startProduction } from '../test/conformance/shapes.ts';
import { cachectl } from '../test/harness/cachectl.ts';
import { until } from '../test/harness/until.ts';
import { startRedisServer } from '../test/harness/redis-server.ts';
import { clientOf, fill, keepWriting } from '../test/processes/transfer/data.ts';
import { startLive, urlOf } from '../test/processes/transfer/run.ts';

const LIMIT_MS = 1_800_000;
/** How long the writes continue once the copy is in sync. */
const FOLLOW_MS = 3000;

const [keys = 1_000_000, rate = 5000] = process.argv.slice(2).map(Number);
assert.ok(keys >= 1000 && rate > 0, 'expected at least 1000 keys, and writes per second');
const startMs = performance.now();
const secondsSince = (ms: number): string => ((performance.now() - ms) / 1000).toFixed(1);
const say = (message: string): void =>
  console.log(`${secondsSince(startMs).padStart(6)} s  ${message}`);

await using shape = await startProduction('--memory', '1gb');
const { cluster, account, ca } = shape;
const environment = {
  ...cluster.credentials,
  CACHECTL_META: cluster.meta,
  CACHECTL_TENANT: account.login.username,
  CACHECTL_SECRET: account.login.password,
};
using cache = clientOf(shape.ports[0], { ...account.login, tls: { ca } });

async function migrate(
  args: readonly string[],
  from: Redis,
  to: Redis,
  victim: number,
  liveFlags: readonly string[] = [],
) {
  await using writer = keepWriting(from, keys, rate);
  const writingMs = performance.now();
  await using live = startLive([...args, ...liveFlags], environment);
  const inSync = live.untilInSync(LIMIT_MS);
  const isQuarterCopied = async () => (await to.dbsize()) > keys / 4;
  await Promise.race([
    inSync,
    until('a quarter is copied', isQuarterCopied, { timeoutMs: LIMIT_MS }),
  ]);
  const node = cluster.nodes[victim];
  await cluster.kill(node);
  say(`${args[0]}: killed ${node.name}`);
  await inSync;
  say(`${args[0]}: in sync`);
  await sleep(FOLLOW_MS);
  await writer[Symbol.asyncDispose]();
  const achieved = Math.round(writer.writes / Number(secondsSince(writingMs)));
  const cutoverMs = performance.now();
  const { exit, out, output } = await live.cutOver();
  assert.equal(exit, 0, output);
  say(
    `${achieved} writes/s, cutover in ${secondsSince(cutoverMs)} s. ${out.replaceAll('\n', ' ')}`,
  );

  const equal = await cachectl([...args, '--verify'], environment);
  assert.equal(equal.exit, 0, equal.output);
  // A count that does not depend on the comparison. The last TTLs of 1 ms may not be reaped yet.
  await until('both have as many keys', async () => (await from.dbsize()) === (await to.dbsize()));
  say(equal.out.trim());
  await to.hset('hash:1', 'name', `planted after ${args[0]}`);
  const planted = await cachectl([...args, '--verify', '-o', 'name'], environment);
  assert.deepEqual([planted.exit, planted.out], [5, 'hash:1\n'], planted.output);
  say('--verify found the planted difference');
  await cluster.start(node);
  await cluster.untilHealthy();
}

{
  await using redis = await startRedisServer();
  using client = clientOf(redis.port);
  await fill(client, keys);
  say(`${keys} keys in ${/(?:valkey|redis)_version:\S+/.exec(await client.info('server'))?.[0]}`);
  await migrate(['import', urlOf(redis)], client, cache, 0);
}
await using redis = await startRedisServer();
using client = clientOf(redis.port);
// The crash can lose recent keys, which the export would otherwise keep on Redis.
await migrate(['export', urlOf(redis)], cache, client, 1, ['--allow-deletion']);
assert.deepEqual(shape.failures(), []);
say('passed');
