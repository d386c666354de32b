/** What clients and operators see of a split. Faults are in the world `splits` and its mutants. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import type { Request, SimClient } from '../../../../../test/harness/simulated/client.ts';
import { Application, WarmWorld } from '../../../../../test/harness/simulated/warm-restart.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import { slotOfText } from '../parts.ts';

const KEYS = Array.from({ length: 300 }, (_, number) => `key:${number}`);
/** In the upper half of shard 0, which becomes a new shard. */
const UPPER = KEYS.find((key) => slotOfText(key) > 4000 && slotOfText(key) < 5000) ?? '';

/** The error message, or `done`. */
function outcomeOf(cluster: ScriptedCluster, operation: string, input: unknown): string {
  const outcome = cluster.call(operation, input) ?? assert.fail();
  return outcome.ok ? 'done' : outcome.error.message;
}

function split(cluster: ScriptedCluster, input: unknown = { all: true }): void {
  expect(outcomeOf(cluster, 'shard.split', input)).toBe('done');
  cluster.run(100);
}

function ask(cluster: ScriptedCluster, client: SimClient, ...requests: Request[]): string[] {
  client.send(...requests);
  cluster.until(() => client.replies.length >= requests.length);
  return client.replies.splice(0);
}

function filled(cluster = new ScriptedCluster()) {
  const proxy = cluster.connect('x1');
  ask(cluster, proxy, ...KEYS.map((key) => ['SET', key, key]));
  return { cluster, proxy };
}

test('a split copies nothing, and keeps blocked clients, watches, tracking and channels', () => {
  const { cluster, proxy } = filled();
  const host = cluster.nodeOf(UPPER);
  const queue = `{${UPPER}}queue`;
  const blocked = cluster.connect(host, ['BLPOP', queue, '0']);
  const subscriber = cluster.connect(host, ['SSUBSCRIBE', UPPER]);
  const reader = cluster.connect(
    host,
    ['HELLO', '3'],
    ['CLIENT', 'TRACKING', 'ON'],
    ['GET', UPPER],
  );
  const watchers = [0, 1].map(() => cluster.connect(host, ['WATCH', UPPER]));
  cluster.run(50);
  for (const client of [subscriber, reader, ...watchers]) client.replies.length = 0;
  const followers = NODES.flatMap((name) => cluster.nodes.get(name)?.cluster?.replication ?? []);

  split(cluster);
  split(cluster);
  const copies = followers.flatMap(({ shards }) => [...shards]);
  expect(copies.map((it) => [it.position.epoch - it.epoch, it.copiedBytes])).toEqual(
    Array.from({ length: 24 }, () => [0, 0]),
  );
  expect(reader.replies).toEqual([]);
  const transaction = [['MULTI'], ['GET', UPPER], ['EXEC']];
  expect(ask(cluster, watchers[0], ...transaction).at(-1)).toBe(UPPER);
  const writes = [
    ['SET', UPPER, 'new'],
    ['RPUSH', queue, 'job'],
    ['SPUBLISH', UPPER, 'hello'],
  ];
  expect(ask(cluster, proxy, ...writes, ['DBSIZE']).at(-1)).toBe(String(KEYS.length));
  expect(ask(cluster, watchers[1], ...transaction).at(-1)).toBe('other');
  expect([blocked, subscriber, reader].map(({ replies }) => replies)).toEqual([
    [`${queue},job`],
    [`smessage,${UPPER},hello`],
    [`invalidate,${UPPER}`],
  ]);
  const ranges = reader.ask(['CLUSTER', 'SLOTS']).matchAll(/\*\d\r\n:(\d+)\r\n:\d+\r\n/g);
  const firsts = [...ranges].map(([, first]) => Number(first));
  expect([firsts.length, firsts]).toEqual([12, firsts.toSorted((a, b) => a - b)]);
});

describe('@all', () => {
  test('a scan returns every key, whichever of its calls are followed by a split and a move', () => {
    for (const every of [1, 4]) {
      const { cluster, proxy } = filled();
      const found = new Set<string>();
      let cursor = '0';
      let calls = 0;
      do {
        const [next, ...keys] = ask(cluster, proxy, ['SCAN', cursor, 'COUNT', '20'])[0].split(',');
        for (const key of keys) if (key !== '') found.add(key);
        cursor = next;
        if (++calls % every !== 0 || calls > 3 * every) continue;
        split(cluster);
        expect(outcomeOf(cluster, 'shard.failover', { shard: 3 })).toBe('done');
        cluster.run(1500);
      } while (cursor !== '0');
      expect(found).toEqual(new Set(KEYS));
    }
  });

  test.each([['x1'], ['n1', 'n2', 'n3']])(
    'a proxy serves while %s lags behind a split',
    (...late) => {
      const { cluster, proxy } = filled();
      const heals = late.map((name) => cluster.cutOff(name, META_PEERS));
      split(cluster);
      const pairs = KEYS.flatMap((key) => [key, 'new']);
      const replies = ask(cluster, proxy, ['MSET', ...pairs], ['MGET', ...KEYS]);
      expect(replies).toEqual(['OK', KEYS.map(() => 'new').join()]);
      for (const heal of heals) heal();
    },
  );

  const LOWER = KEYS.find((key) => slotOfText(key) < 2000) ?? '';
  const LONG = 'x'.repeat(200_000);
  const WRITES: Request[] = [
    ['MSET', LOWER, LONG, UPPER, LONG],
    ['DEL', LOWER, UPPER],
    ['UNLINK', LOWER, UPPER],
  ];

  test.each(WRITES)("a late proxy's %s is replicated in the stream of each key", (...request) => {
    for (const requests of [[request], [['MULTI'], request, ['EXEC']]]) {
      const { cluster, proxy } = filled();
      cluster.cutOff('x1', META_PEERS);
      split(cluster, { shard: 0 });
      const endsOn = (role: 'primary' | 'replica'): number[] =>
        [LOWER, UPPER].map((key) => {
          const { replication } =
            cluster.nodes.get(cluster.nodeOf(key, role))?.cluster ?? assert.fail();
          return replication.held(cluster.shardOf(key).id)?.backlog.end ?? NaN;
        });
      const before = endsOn('primary');
      const reply = ask(cluster, proxy, ...requests).at(-1) ?? '';
      const isApplied = !/CROSSSLOT|EXECABORT/.test(reply);
      cluster.run(500);
      expect(isApplied || requests.length > 1, reply).toBe(true);
      expect(endsOn('primary').map((end, at) => end > before[at])).toEqual([isApplied, isApplied]);
      expect(endsOn('replica')).toEqual(endsOn('primary'));
    }
  });

  test('requests that a node returns to a proxy stay in order across a split', () => {
    for (let seed = 1; seed <= 3; seed++) {
      const cluster = new ScriptedCluster({ seed });
      const proxy = cluster.connect('x1');
      const { routing } = cluster.nodes.get(cluster.nodeOf(UPPER))?.cluster ?? assert.fail();
      // As in a handover that is given up. The map of the split unblocks the shard.
      routing.setFrozen(cluster.shardOf(UPPER).id, true);
      const wanted = Array.from({ length: 200 }, (_, number) => String(number));
      for (const number of wanted) {
        if (number === '50')
          cluster.atLeader((it) => it.call('shard.split', { all: true }, 5000, () => {}));
        proxy.send(['RPUSH', UPPER, number]);
        cluster.run(0.3);
      }
      cluster.until(() => proxy.replies.length === wanted.length);
      proxy.replies.length = 0;
      expect(cluster.shardOf(UPPER).id).toBe(3);
      expect(ask(cluster, proxy, ['LRANGE', UPPER, '0', '-1'])).toEqual([wanted.join()]);
    }
  });

  test('WAIT counts a write from before a split, also after the other part has moved', () => {
    const cluster = new ScriptedCluster();
    const lower = KEYS.find((key) => slotOfText(key) < 2000) ?? '';
    const client = cluster.connect(cluster.nodeOf(lower));
    ask(cluster, client, ['SET', lower, 'value']);
    split(cluster, { shard: 0 });
    expect(outcomeOf(cluster, 'shard.failover', { shard: 3 })).toBe('done');
    cluster.run(1500);
    expect(ask(cluster, client, ['WAIT', '1', '500'])).toEqual(['1']);
  });

  test('a split is refused with its reason, and changes nothing', () => {
    const cluster = new ScriptedCluster({ meta: { featureVersion: 2 } });
    const refusal = (input: unknown): string => {
      const { length } = cluster.leadingPeer.state.map.shards;
      const message = outcomeOf(cluster, 'shard.split', input);
      expect(cluster.leadingPeer.state.map.shards).toHaveLength(length);
      return message;
    };
    expect(refusal({ all: true })).toMatch(/cannot be split at feature version 2/);
    expect(outcomeOf(cluster, 'upgrade.finalize', {})).toBe('done');
    expect(refusal({})).toMatch(/either one shard or all/);
    expect(refusal({ shard: 3 })).toBe('no shard 3');
    expect(refusal({ shard: 0, ifShards: 2 })).toMatch(/has 3 shards, not 2/);
    const heal = cluster.cutOff(cluster.nodeOf('{c}', 'replica'), META_PEERS);
    expect(outcomeOf(cluster, 'shard.failover', { shard: 1 })).toBe('done');
    expect(refusal({ all: true })).toMatch(/shard 1 is being moved/);
    heal();
    for (let times = 0; times < 13; times++) split(cluster, { shard: 0 });
    expect(refusal({ shard: 0 })).toMatch(/shard 0 has a single slot/);
    expect(cluster.leadingPeer.state.settings?.shardCount).toBe(16);
  });

  test('rebalance proposes a split for too few shards, and then uses the new nodes', () => {
    const { cluster, proxy } = filled();
    const planOf = () => {
      const outcome = cluster.call('rebalance.plan', {});
      const splits = z.array(z.object({ reason: z.string() })).optional();
      return z.object({ plan: z.int(), splits }).parse(outcome?.ok === true && outcome.body);
    };
    expect(planOf().splits).toBeUndefined();
    for (const name of ['n4', 'n5']) cluster.addNode(name);
    cluster.run(3000);
    expect(planOf().splits).toEqual([{ reason: 'few' }]);
    split(cluster);
    split(cluster);
    const { plan, splits } = planOf();
    expect([splits, outcomeOf(cluster, 'rebalance.apply', { plan })]).toEqual([undefined, 'done']);
    const primaries = () => new Set(cluster.leadingPeer.state.map.shards.map((it) => it.primary));
    cluster.until(() => primaries().size === 5);
    expect(ask(cluster, proxy, ['MGET', ...KEYS])).toEqual([KEYS.join()]);
  });

  test('a snapshot from before a split is restored with the shards that the nodes have', () => {
    const { cluster } = filled();
    const snapshot = cluster.snapshot();
    split(cluster);
    cluster.restore(snapshot);
    cluster.until(() => !cluster.leadingPeer.state.isRestoring);
    cluster.run(1000);
    const { map, settings } = cluster.leadingPeer.state;
    expect([map.shards.length, settings?.shardCount]).toEqual([6, 6]);
    const direct = cluster.connect(cluster.nodeOf(UPPER));
    expect(ask(cluster, direct, ['GET', UPPER])).toEqual([UPPER]);
  });

  test.each([true, false])(
    'a warm restart keeps all keys (saved after the split: %s)',
    (isKnown) => {
      const world = new WarmWorld({ nodes: ['n1'] });
      const application = new Application(world, 'n1', 100);
      application.fill();
      const heal = isKnown ? () => {} : world.cluster.cutOff('n1', ['m1']);
      split(world.cluster);
      world.stop('n1');
      heal();
      world.start('n1');
      world.cluster.run(5000);
      expect(world.cluster.leadingPeer.state.map.shards).toHaveLength(6);
      expect(application.check()).toBe(0);
    },
  );
});
