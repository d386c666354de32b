/** A full standalone node does not evict a collection while it stores it in steps. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../../test/harness/cache-node.ts';
import { sampled } from '../../../../test/harness/effort.ts';
import { WireClient } from '../../../../test/harness/wire-client.ts';
import { POLICY_NAMES, type PolicyName } from '../../../engine/index.ts';
import { DumpWriter } from '../../../base/rdb/index.ts';

const MIB = 1024 ** 2;
const STRINGS = 10_000;

function listOf(bytes: number): Buffer {
  const writer = new DumpWriter('list');
  writer.length(bytes / 128);
  for (let at = 0; at < bytes; at += 128) writer.string(Buffer.from(`${at}`.padEnd(128)), 0, 128);
  return writer.end();
}

async function fill(client: WireClient): Promise<void> {
  const value = 'x'.repeat(1000);
  await client.exchange(
    Array.from({ length: STRINGS }, (_, at) => ['SET', `${at}`, value, 'EX', '1000']),
  );
}

async function restoreWhenFull(policy: PolicyName, bytes: number) {
  await using node = await startCacheNode({ memoryBytes: 8 * MIB, policy });
  await using client = await WireClient.to(node.port);
  await fill(client);
  const reply = String(await client.ask('RESTORE', 'list', '0', listOf(bytes)));
  // Housekeeping also evicts, so only a transaction reads figures that add up.
  const reads = [['MULTI'], ['LLEN', 'list'], ['DBSIZE'], ['INFO', 'everything'], ['EXEC']];
  const state = String((await client.exchange(reads)).at(-1));
  const figure = (name: string): number => Number(new RegExp(`${name}(\\d+)`).exec(state)?.[1]);
  const [, length, size] = state.split('\r\n', 3).map((line) => Number(line.slice(1)));
  const strings = size - Math.sign(length) + figure('evicted_keys:');
  return { reply, length, strings, calls: figure('cmdstat_restore:calls=') };
}

const EVICTING = POLICY_NAMES.filter((policy) => policy !== 'noeviction');

test.for(sampled(EVICTING, 4))('with %s, it is stored in one attempt', async (policy) => {
  const { calls, ...result } = await restoreWhenFull(policy, 2 * MIB);
  expect(result).toEqual({ reply: '+OK\r\n', length: (2 * MIB) / 128, strings: STRINGS });
  expect(calls).toBe(1);
});

test.for(sampled(EVICTING, 4))('with %s, it is refused if it cannot fit', async (policy) => {
  const { reply, length, strings } = await restoreWhenFull(policy, 7.75 * MIB);
  expect([reply.slice(0, 4), length, strings]).toEqual(['-OOM', 0, STRINGS]);
});

test.for([
  ['COPY', 'source', 'made'],
  ['SORT', 'source', 'ALPHA', 'STORE', 'made'],
  ['SUNIONSTORE', 'made', 'source'],
  ['ZUNIONSTORE', 'made', '1', 'source'],
])('%j is executed in one attempt', async (request) => {
  // The source has no TTL, so it is not evicted.
  await using node = await startCacheNode({ memoryBytes: 8 * MIB, policy: 'volatile-ttl' });
  await using client = await WireClient.to(node.port);
  const members = Array.from({ length: 8000 }, (_, at) => `${at}`.padEnd(128));
  await client.ask('SADD', 'source', ...members);
  await fill(client);
  const reply = String(await client.ask(...request));
  expect(reply).toBe(request[0] === 'COPY' ? ':1\r\n' : `:${members.length}\r\n`);
  const stats = String(await client.ask('INFO', 'commandstats'));
  expect(stats).toContain(`cmdstat_${request[0].toLowerCase()}:calls=1,`);
});
