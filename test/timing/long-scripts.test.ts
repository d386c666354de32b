/** Scripts that run for several lease periods, on real processes with TLS. */
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { testFiles } from '../../src/base/runtime/node/tls/test-support.ts';
import { ClusterProcesses } from '../harness/cluster-processes.ts';

/** Longer than a proxy waits for an unresponsive node. */
const SCRIPT_MS = 6000;

const WRITE_AND_WAIT = `
  local count = redis.call('INCR', KEYS[1])
  local start = os.clock()
  while os.clock() - start < ARGV[1] / 1000 do end
  return count`;

test('a node running a long script keeps its shards, and a proxy waits for it @all', async () => {
  const tls = await testFiles();
  await using cluster = await ClusterProcesses.start({ nodes: 2, replicas: 1, metaPeers: 1, tls });
  const { port } = await cluster.startProxy();
  const [runner, other] = [1, 2].map(
    () =>
      new Redis(port, '127.0.0.1', { maxRetriesPerRequest: 0, tls: { ca: readFileSync(tls.ca) } }),
  );
  onTestFinished(() => [runner, other].forEach((client) => client.disconnect()));
  await other.set('{key}:other', 0);
  const epochs = async (): Promise<number[]> =>
    (await cluster.ask('shard.list', {})).shards.map(({ epoch }) => epoch);
  const before = await epochs();

  let isOver = false;
  const load = (async () => {
    let count = 0;
    while (!isOver) expect(await other.incr('{key}:other')).toBe(++count);
  })();
  const scripts = [SCRIPT_MS, SCRIPT_MS / 3].map(async (ms) =>
    runner.eval(WRITE_AND_WAIT, 1, '{key}:script', ms),
  );
  const [counts] = await Promise.all([Promise.all(scripts).finally(() => (isOver = true)), load]);
  expect(counts).toEqual([1, 2]);
  expect(await epochs()).toEqual(before);
}, 120_000);
