/** A change of primaries causes no evictions or rejected writes while there is free memory. */
import { expect, test } from 'vitest';
import { CacheNode } from '../../../../node/index.ts';
import { createTenants, DEFAULT_ACCOUNT } from '../tenants.ts';
import { expectStarted, PROCESS_FACTS } from '../parts.ts';
import { SCRIPT_STEPS_A_MS } from '../../../kernel/script-time.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';

const MIB = 1024 * 1024;
/** One for each shard. */
const TAGS = ['{b}', '{c}', '{a}'];
const VALUE = 'x'.repeat(1000);

/** Each shard is at 70% of its memory limit. Nodes scan their records slowly. */
function filledCluster(nodes: string[], shardMib: number) {
  const cluster = new ScriptedCluster({
    nodes,
    runNode: (_, runtime, options) => {
      const settings = { ...options.settings, memoryBytes: 12 * MIB };
      const slow = {
        ...options,
        settings,
        cluster: { ...(options.cluster ?? expect.unreachable()), walkBuckets: 1 },
      };
      const node = new CacheNode(runtime, slow, () => PROCESS_FACTS);
      node.start(expectStarted);
      return node;
    },
  });
  const client = cluster.connect('x1');
  for (let at = 0; at < shardMib * 700; at += 10) {
    for (const tag of TAGS) {
      client.send(...Array.from({ length: 10 }, (_, i) => ['SET', `${tag}${at + i}`, VALUE]));
    }
    cluster.run(5);
  }
  cluster.run(1500);
  expect(new Set(TAGS.map((tag) => cluster.shardOf(tag).id)).size).toBe(3);
  expect(new Set(client.replies)).toEqual(new Set(['OK']));
  return { cluster, client };
}

/** Adds keys to a shard for a few seconds, while the primary of another changes. */
function writeDuring(cluster: ScriptedCluster, client: SimClient, tag: string, change: () => void) {
  let written = 0;
  const write = (count: number): void => {
    for (const end = written + count; written < end; cluster.run(5)) {
      client.send(['SET', `${tag}new${written++}`, 'v']);
    }
  };
  write(300);
  change();
  write(700);
  expect(new Set(client.replies)).toEqual(new Set(['OK']));
  expect([...cluster.nodes.values()].map(({ stats }) => stats.evicted).filter(Boolean)).toEqual([]);
}

test('a node that hands a shard over does not count it against its other shards', () => {
  const { cluster, client } = filledCluster(['n1', 'n2'], 3.5);
  const busy = TAGS.map((tag) => cluster.nodeOf(tag)).toSorted()[1];
  const [kept, given] = TAGS.filter((tag) => cluster.nodeOf(tag) === busy);
  writeDuring(cluster, client, kept, () => {
    cluster.atLeader((peer) =>
      peer.call('shard.failover', { shard: cluster.shardOf(given).id }, 5000, () => {}),
    );
  });
  expect(cluster.nodeOf(given)).not.toBe(busy);
});

test("failover of a shard larger than a tenant's quota does not evict that tenant's keys", () => {
  const { cluster } = filledCluster(['n1', 'n2', 'n3'], 2);
  const settings = { maxMemoryBytes: MIB };
  const small = { ...DEFAULT_ACCOUNT, name: 'small', number: 1, settings };
  cluster.atLeader((peer) => createTenants(peer, [small]));
  cluster.run(1000);
  const [lost] = TAGS;
  const involved = [cluster.nodeOf(lost), cluster.nodeOf(lost, 'replica')];
  const other = TAGS.find((tag) => !involved.includes(cluster.nodeOf(tag))) ?? '';
  const client = cluster.connect(cluster.nodeOf(other));
  client.send(['AUTH', small.name, 'any']);
  writeDuring(cluster, client, other, () => cluster.process(involved[0]).kill());
  expect(cluster.nodeOf(lost)).toBe(involved[1]);
});

const failOver = (cluster: ScriptedCluster, shard: number): void => {
  const { primary } = cluster.leadingPeer.state.map.shards[shard];
  expect(cluster.call('shard.failover', { shard })?.ok).toBe(true);
  cluster.until(() => cluster.leadingPeer.state.map.shards[shard].primary !== primary);
};

/** Makes the primary of the tag's shard hand over all its other shards. */
function leaveAlone(cluster: ScriptedCluster, tag: string): void {
  const large = cluster.shardOf(tag);
  for (const { id, primary } of cluster.leadingPeer.state.map.shards)
    if (primary === large.primary && id !== large.id) failOver(cluster, id);
}

const ORDERS: Record<string, (cluster: ScriptedCluster, tag: string) => void> = {
  'the last that its node hands over': leaveAlone,
  'the first that its node takes back'(cluster, tag) {
    leaveAlone(cluster, tag);
    for (let times = 0; times < 2; times++, cluster.run(1000))
      failOver(cluster, cluster.shardOf(tag).id);
  },
};

test.each(Object.entries(ORDERS).flatMap((order) => [1, 3].map((mib) => [mib, ...order] as const)))(
  'a shard of %d MiB keeps its keys, and can grow, if it is %s',
  (mib, _, reorder) => {
    // Each shard's part is about 0.9 MiB.
    const cluster = new ScriptedCluster({ shards: 24, memoryBytes: 16 * MIB });
    const [tag] = TAGS;
    const client = cluster.connect('x1');
    const fill = (from: number, to: number): void => {
      for (let at = from; at < to; at += 10, cluster.run(5))
        client.send(...Array.from({ length: 10 }, (_none, i) => ['SET', `${tag}${at + i}`, VALUE]));
      cluster.run(1000);
    };
    fill(0, mib * 800);
    reorder(cluster, tag);
    fill(mib * 800, mib * 1200);
    expect(new Set(client.replies)).toEqual(new Set(['OK']));
    expect([...cluster.nodes.values()].filter(({ stats }) => stats.evicted > 0)).toHaveLength(0);
  },
);

test('in a full cluster, the last shard of a node does not outgrow its replica', () => {
  const cluster = new ScriptedCluster({ shards: 24, memoryBytes: 4 * MIB });
  const client = cluster.connect('x1');
  let written = 0;
  const fill = (count: number): void => {
    for (const end = written + count; written < end; cluster.run(5))
      client.send(...Array.from({ length: 20 }, () => ['SET', `${written++}`, VALUE]));
    cluster.run(1000);
  };
  fill(8000);
  leaveAlone(cluster, TAGS[0]);
  fill(4000);
  const { engine } = cluster.nodes.get(cluster.nodeOf(TAGS[0])) ?? expect.unreachable();
  const { bytesLive, bytesOfCopies } = engine.arena;
  expect(bytesLive - bytesOfCopies).toBeLessThan((1.3 * engine.liveBytesMax) / 16);
});

test('a script that delays the stop of its node keeps the memory that it began with', () => {
  const cluster = new ScriptedCluster({ shards: 24, memoryBytes: 16 * MIB });
  const [tag] = TAGS;
  const name = cluster.nodeOf(tag);
  const node = cluster.nodes.get(name) ?? expect.unreachable();
  const client = cluster.connect(name, ['SET', `${tag}old`, VALUE]);
  const wait = `redis.call('SET', KEYS[1], 1) for _ = 1, ${3000 * SCRIPT_STEPS_A_MS} do end`;
  const add = "for i = 1, 3000 do redis.call('SET', KEYS[1] .. i, ARGV[1]) end return 'done'";
  client.send(['EVAL', `${wait} ${add}`, '1', tag, VALUE]);
  cluster.until(() => node.suspensions.isUsed);
  cluster.simulation.step(cluster.process(name), 'signal', () => node.stop(() => {}));
  cluster.until(() => client.replies.length > 1);
  expect([...client.replies.slice(0, 2), node.stats.evicted]).toEqual(['OK', 'done', 0]);
});
