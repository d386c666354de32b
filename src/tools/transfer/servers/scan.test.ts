import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { NODES } from '../../../../test/harness/simulated/cluster.ts';
import { FIRST, World } from '../../../../test/harness/simulated/suspended-work.ts';
import { nodeIdOfName, SLOT_COUNT } from '../../../model/index.ts';
import { nodeAddress, slotOfText } from '../../../sim/worlds/cluster/parts.ts';
import { Batch } from './batch.ts';
import { readInfos } from './info.ts';
import { scan } from './scan.ts';
import { Server } from './server.ts';
import { keyOfSlot } from './slot-keys.ts';

/** The slots for which the first replies to `CLUSTER SLOTS` name a departed node, and their neighbors. */
const KEYS = Array.from({ length: 60 }, (_, at) => (4099 * (at >> 1) + (at % 2)) % SLOT_COUNT).map(
  (slot) => `{${keyOfSlot(slot).toString()}}`,
);

function filled(isOneShard: boolean): World {
  const world = new World(undefined, undefined, isOneShard ? { slot: slotOfText(FIRST) } : {});
  world.ask(world.connect('other', 'x1'), ...KEYS.map((key) => ['SET', key, 'v']));
  return world;
}

function serverOf({ cluster }: World, host: string): Promise<Server> {
  const runtime = cluster.spawn(`tool-${host}`, (it) => it);
  const login = { username: 'other', password: 'any', yields: true, timeoutMs: 5000 };
  const seeds = [nodeAddress(host)];
  return cluster.settled(Server.connect({ role: 'source', runtime, seeds, ...login }));
}

function scanned({ cluster }: World, pages: AsyncIterable<Buffer[]>): Promise<Set<string>> {
  const collect = async (): Promise<Set<string>> => {
    const keys = new Set<string>();
    for await (const page of pages) for (const key of page) keys.add(key.toString());
    return keys;
  };
  return cluster.settled(collect(), 2000);
}

function drainPrimary({ cluster, primary }: World): void {
  assert(cluster.call('node.drain', { node: primary })?.ok);
  const { state } = cluster.leadingPeer;
  cluster.until(() => state.map.shards.every((it) => it.primary !== nodeIdOfName(primary)));
  cluster.run(100);
}

test.each(NODES)('a scan through %s finds all keys just after a node was drained', async (host) => {
  const world = filled(false);
  drainPrimary(world);
  using server = await serverOf(world, host);
  expect(server.primaries).not.toContainEqual(nodeAddress(world.primary));
  expect(await scanned(world, scan(server, 0))).toEqual(new Set(KEYS));
});

test('a scan of a one-shard tenant follows its shard', async () => {
  const world = filled(true);
  using server = await serverOf(world, world.primary);
  drainPrimary(world);
  expect(await scanned(world, scan(server, 0))).toEqual(new Set(KEYS));
});

test('a scan follows a shard although the slot map has been read again meanwhile', async () => {
  const world = filled(true);
  const more = Array.from({ length: 2000 }, (_, at) => `key${at}`);
  world.ask(world.connect('other'), ['MSET', ...more.flatMap((key) => [key, 'v'])]);
  using server = await serverOf(world, world.primary);
  const pages = scan(server, 0);
  await world.cluster.settled(pages.next());
  drainPrimary(world);
  await world.cluster.settled(server.refresh());
  expect(await scanned(world, pages)).toEqual(new Set([...KEYS, ...more]));
});

test('a scan follows switchovers that are further apart than its time limit', async () => {
  const world = filled(true);
  const { cluster } = world;
  const more = Array.from({ length: 2000 }, (_, at) => `key${at}`);
  world.ask(world.connect('other'), ['MSET', ...more.flatMap((key) => [key, 'v'])]);
  using server = await serverOf(world, world.primary);
  const pages = scan(server, 0);
  for (let round = 0; round < 2; round++) {
    await cluster.settled(pages.next());
    cluster.run(20_000 * round);
    const before = cluster.nodeOf(FIRST);
    assert(cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id })?.ok);
    cluster.until(() => cluster.nodeOf(FIRST) !== before);
    cluster.run(100);
  }
  expect(await scanned(world, pages)).toEqual(new Set([...KEYS, ...more]));
});

test("the count of a one-shard tenant's keys follows its shard", async () => {
  const world = filled(true);
  using server = await serverOf(world, world.primary);
  drainPrimary(world);
  const infos = await world.cluster.settled(readInfos(server), 2000);
  const counts = [...infos.values()].map((info) => info.get('db0'));
  expect(counts).toEqual([expect.stringContaining(`keys=${KEYS.length}`)]);
});

test("a former primary redirects a transfer's pipeline, since forwarding could separate its reads", async () => {
  const world = filled(true);
  using server = await serverOf(world, world.primary);
  drainPrimary(world);
  const batch = new Batch(0);
  for (const key of KEYS) batch.add('GET', Buffer.from(key), []);
  const replies = await world.cluster.settled(server.runOnce(nodeAddress(world.primary), batch));
  expect(replies).toMatchObject(KEYS.map(() => ({ code: 'MOVED' })));
});
