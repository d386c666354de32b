/** Nodes that stop at nearly the same time lose no keys while another node keeps running. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { EFFORT, sampled } from '../../../../../test/harness/effort.ts';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { WarmWorld } from '../../../../../test/harness/simulated/warm-restart.ts';
import { META_PEERS, nodeOptions } from '../../../../../test/harness/simulated/world.ts';
import { nodeIdOfName, roleOf } from '../../../../model/index.ts';
import { Stream, type Draws } from '../../../kernel/keyed-random.ts';

const KEYS = Array.from({ length: 40 }, (_, at) => `key:${at}`);
/** Around the start of a handover, its end, and the first node's exit. */
const GAPS_MS = [0, 1, 2, 4, 10, 20, 80, 300, 490, 500, 510, 550, 700, 1200, 1500];
const SEEDS = Array.from({ length: 40 * EFFORT }, (_, at) => at + 1);
const FEW_SEEDS = sampled(SEEDS.slice(0, 8 * EFFORT), 8);

/** The shards that were given new copies outside a rebalance, for which full nodes evict keys. */
const copied = ({ leadingPeer }: ScriptedCluster, afterMove = 0): number[] =>
  [...leadingPeer.state.moves.values()]
    .filter(({ id, reason }) => id > afterMove && (reason === 'repair' || reason === 'drain'))
    .map(({ shard }) => shard);

class Run {
  readonly draws: Draws;
  readonly cluster: ScriptedCluster;
  /** In the order in which they stop. The first two share a shard. */
  readonly nodes: readonly string[];

  constructor(seed: number, metaPeers: readonly string[] = ['m1']) {
    const draws = new Stream(seed, 'overlapping stops').sequence(0);
    this.draws = draws;
    const nodes = Array.from({ length: draws.pick([3, 4, 5]) }, (_, at) => `n${at + 1}`);
    const latency = { shape: 'uniform', minUs: 100, spreadUs: draws.pick([300, 4000]) } as const;
    const shards = draws.pick([1, 3, 8]);
    this.cluster = new ScriptedCluster({
      ...{ seed, nodes, shards },
      ...{ metaPeers, network: { latency } },
    });
    const client = this.cluster.connect('x1', ...KEYS.map((key) => ['SET', key, key]));
    this.cluster.until(() => client.replies.length === KEYS.length);
    this.cluster.run(200);
    const pair = [this.cluster.nodeOf(KEYS[0]), this.cluster.nodeOf(KEYS[0], 'replica')];
    if (draws.chance([1, 2])) pair.reverse();
    this.nodes = [...new Set([...pair, ...nodes])];
  }

  /** Adds a proxy that connects to the nodes, and then answers none of them. */
  hangProxy(): void {
    const { cluster } = this;
    const { meta, token } = cluster.nodes.get('x1')?.cluster?.options ?? assert.fail();
    cluster.add('x2', (runtime) => {
      cluster.runNode('x2', runtime, nodeOptions('x2', { meta, token }), { isProxy: true });
    });
    cluster.run(1000);
    const client = cluster.connect('x2');
    for (let round = 0; round < 2; round++) {
      client.send(...KEYS.map((key) => ['GET', key]));
      cluster.run(100);
      assert(cluster.call('shard.failover', { shard: cluster.shardOf(KEYS[0]).id })?.ok);
      cluster.run(1000);
    }
    cluster.cutOff('x2', this.nodes);
  }

  /** A shard that is being moved cannot be handed to its replica. */
  beginRebalance(terms: { readonly throttleBytes?: number } = {}): void {
    const { cluster } = this;
    cluster.addNode('n9');
    cluster.run(1000);
    const planned = cluster.call('rebalance.plan', {});
    assert(planned?.ok);
    const { plan } = z.object({ plan: z.number() }).parse(planned.body);
    const applied = cluster.call('rebalance.apply', { plan, ...terms });
    assert(applied?.ok, applied?.ok === false ? applied.error : undefined);
    cluster.run(this.draws.below(100));
  }

  /** Sends SIGTERM. */
  signal(name: string): void {
    const { cluster } = this;
    const process = cluster.process(name);
    const exit = (): void => void process.schedule(0, 'exit', () => process.kill());
    cluster.simulation.step(process, 'signal', () => cluster.nodes.get(name)?.stop(exit));
  }

  /** Returns the milliseconds from the last signal until all have exited. */
  stop(names: readonly string[], gapsMs: readonly number[]): number {
    const { cluster } = this;
    for (const [at, name] of names.entries()) {
      if (at > 0) cluster.run(this.draws.pick(gapsMs));
      this.signal(name);
    }
    return cluster.until(() => names.every((name) => cluster.process(name).status === 'down'));
  }

  values(keys = KEYS): string[] {
    const client = this.cluster.connect('x1', ...keys.map((key) => ['GET', key]));
    this.cluster.run(2000);
    return client.replies;
  }
}

test.each(sampled(SEEDS, 8))('all keys outlast overlapping stops, seed %i', (seed) => {
  const run = new Run(seed);
  const { draws, nodes } = run;
  if (draws.chance([1, 3])) run.hangProxy();
  if (draws.chance([1, 3])) run.beginRebalance();
  const count = draws.chance([1, 3]) ? nodes.length - 1 : 2;
  run.stop(nodes.slice(0, count), GAPS_MS);
  expect(run.values()).toEqual(KEYS);
});

test.each(FEW_SEEDS)('hasty restarts lose no acknowledged write, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster, draws, nodes } = run;
  const settings = { replicas: draws.pick([1, 1, 2]), ack: draws.pick(['primary', 'replica']) };
  assert(cluster.call('tenant.update', { name: 'default', ...settings })?.ok);
  if (draws.chance([1, 3])) run.beginRebalance();
  const client = cluster.connect('x1');
  const written: string[] = [];
  const stopping = new Set<string>();
  // As many nodes keep running as a write needs.
  const restarted = nodes.slice(0, settings.ack === 'primary' ? -1 : -2);
  for (let round = 0; round < 12 || stopping.size > 0; round++) {
    const name = draws.pick(restarted);
    if (round < 12 && !stopping.has(name)) {
      stopping.add(name);
      run.signal(name);
    }
    for (let left = draws.pick([1, 2, 10, 30, 60]); left > 0; left--) {
      written.push(`written:${written.length}`);
      client.send(['SET', `written:${written.length - 1}`, 'v']);
      cluster.run(draws.pick([1, 20, 50]));
    }
    for (const down of [...stopping].filter((it) => cluster.process(it).status === 'down')) {
      stopping.delete(down);
      cluster.process(down).start();
      cluster.run(draws.pick([1, 5, 100]));
    }
  }
  cluster.until(() => client.replies.length === written.length);
  expect(new Set(client.replies)).toEqual(new Set(['OK']));
  expect(run.values()).toEqual(KEYS);
  expect(new Set(run.values(written))).toEqual(new Set(['v']));
});

test.each(FEW_SEEDS)('all nodes can stop at once, seed %i', (seed) => {
  const run = new Run(seed);
  expect(run.stop(run.nodes, [0, 1, 10, 80])).toBeLessThan(5000);
});

test.each(FEW_SEEDS)('two stops copy nothing if there are two replicas, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster, nodes } = run;
  assert(cluster.call('tenant.update', { name: 'default', replicas: 2 })?.ok);
  cluster.until(() =>
    cluster.leadingPeer.state.map.shards.every(({ replicas }) => replicas.length === 2),
  );
  cluster.run(1000);
  const lastMove = Math.max(...cluster.leadingPeer.state.moves.keys());
  run.stop(nodes.slice(0, 2), GAPS_MS);
  expect([copied(cluster, lastMove), run.values()]).toEqual([[], KEYS]);
});

test.each(FEW_SEEDS)('one stop during a rebalance copies nothing more, seed %i', (seed) => {
  const run = new Run(seed);
  run.beginRebalance();
  expect(run.stop([run.draws.pick([...run.nodes, 'n9'])], [])).toBeLessThan(5000);
  expect([copied(run.cluster), run.values()]).toEqual([[], KEYS]);
});

test.each(FEW_SEEDS)('only the shards of two stopping nodes are copied, seed %i', (seed) => {
  const run = new Run(seed);
  const pair = run.nodes.slice(0, 2);
  const shared = run.cluster.leadingPeer.state.map.shards
    .filter((shard) => pair.every((name) => roleOf(shard, nodeIdOfName(name)) !== undefined))
    .map(({ id }) => id);
  expect(run.stop(pair, GAPS_MS)).toBeLessThan(5000);
  expect([copied(run.cluster), run.values()]).toEqual([shared, KEYS]);
});

test.each(FEW_SEEDS)('a slow rebalance does not hold last copies up, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster, draws } = run;
  const large = KEYS.map((key) => ['SETRANGE', `large:${key}`, '20000', 'v']);
  const client = cluster.connect('x1', ...large);
  cluster.until(() => client.replies.length === large.length);
  run.beginRebalance({ throttleBytes: 1024 });
  for (const move of [...cluster.leadingPeer.state.moves.keys()]) {
    if (draws.chance([1, 3])) cluster.call('move.pause', { move });
  }
  expect(run.stop(run.nodes.slice(0, 2), GAPS_MS)).toBeLessThan(10_000);
  expect(run.values()).toEqual(KEYS);
});

test.each(FEW_SEEDS)('a stop does not wait for a control plane that is gone, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster, draws, nodes } = run;
  const names = nodes.slice(0, draws.pick([1, 2]));
  for (const name of names) run.signal(name);
  cluster.run(draws.pick([0, 5, 20, 100, 400]));
  cluster.leader.kill();
  const ms = cluster.until(() => names.every((name) => cluster.process(name).status === 'down'));
  expect(ms).toBeLessThan(names.length === 1 ? 5000 : 8000);
});

test.each(FEW_SEEDS)('a stopping node is given no shard, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster } = run;
  const { id: shard } = cluster.shardOf(KEYS[0]);
  const to = cluster.nodeOf(KEYS[0]);
  run.signal(to);
  cluster.untilFailover(KEYS[0]);
  cluster.run(run.draws.below(400));
  expect(cluster.call('shard.failover', { shard, to })).toMatchObject({
    error: { message: `node '${to}' is shutting down` },
  });
  expect(cluster.until(() => cluster.process(to).status === 'down')).toBeLessThan(2000);
  expect([copied(cluster), run.values()]).toEqual([[], KEYS]);
});

test.each(FEW_SEEDS)('a node that stops beside a crashed one keeps its keys, seed %i', (seed) => {
  const run = new Run(seed);
  const [crashed, stopped] = run.nodes;
  run.cluster.process(crashed).kill();
  run.cluster.run(run.draws.pick([0, 50, 300, 900, 1500, 3000]));
  expect(run.stop([stopped], [])).toBeLessThan(8000);
  // A failover could not tell that it had lost a surplus replica, and with it acknowledged writes.
  const { shards } = run.cluster.leadingPeer.state.map;
  expect(shards.filter(({ replicas }) => replicas.length > 1)).toEqual([]);
  expect(run.values()).toEqual(KEYS);
});

test.each(FEW_SEEDS)('a node can stop just after it has got a last copy, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster } = run;
  cluster.addNode('n9');
  cluster.run(1000);
  const stopped = cluster.nodeOf(KEYS[0]);
  cluster.process(cluster.nodeOf(KEYS[0], 'replica')).kill();
  run.stop([stopped], []);
  expect(run.stop([cluster.nodeOf(KEYS[0])], [])).toBeLessThan(5000);
  expect(run.values()).toEqual(KEYS);
});

test.each(FEW_SEEDS)('overlapping stops outlast a change of the leader, seed %i', (seed) => {
  const run = new Run(seed, META_PEERS);
  const { cluster, draws } = run;
  const pair = run.nodes.slice(0, 2);
  run.signal(pair[0]);
  cluster.run(draws.pick([0, 10, 300, 700]));
  run.signal(pair[1]);
  cluster.run(draws.pick([0, 5, 50, 500, 1010, 1100]));
  cluster.leader.kill();
  cluster.until(() => pair.every((name) => cluster.process(name).status === 'down'));
  expect(run.values()).toEqual(KEYS);
});

test.each(FEW_SEEDS)('synchronous writes go on after overlapping stops, seed %i', (seed) => {
  const run = new Run(seed);
  const { cluster, nodes } = run;
  const replicas = run.draws.pick([1, 2]);
  assert(cluster.call('tenant.update', { name: 'default', ack: 'replica', replicas })?.ok);
  if (nodes.length === 3) cluster.addNode('n9');
  cluster.run(3000);
  run.stop(nodes.slice(0, 2), GAPS_MS);
  const client = cluster.connect('x1', ...KEYS.map((key) => ['APPEND', key, '']));
  cluster.run(2000);
  expect(client.replies).toEqual(KEYS.map(({ length }) => `${length}`));
});

test.each(sampled([0, 10, 150, 200], 4))('nodes that save copy nothing, %i ms apart', (gapMs) => {
  const world = new WarmWorld();
  const { cluster } = world;
  world.ask('x1', ...KEYS.map((key) => ['SET', key, key]));
  for (const name of NODES) {
    cluster.simulation.step(cluster.process(name), 'signal', world.machine(name).stop);
    cluster.run(gapMs);
  }
  cluster.until(() => NODES.every((name) => world.isDown(name)));
  expect(copied(cluster)).toEqual([]);
  for (const name of NODES) world.start(name);
  expect(world.ask('x1', ...KEYS.map((key) => ['GET', key]))).toEqual(KEYS);
});

test.each(FEW_SEEDS)('nodes that stop and save keep every write, seed %i', (seed) => {
  const draws = new Stream(seed, 'saving stops').sequence(0);
  const latency = { shape: 'uniform', minUs: 100, spreadUs: draws.pick([300, 4000]) } as const;
  const world = new WarmWorld({ seed, network: { latency } });
  const { cluster } = world;
  world.ask('x1', ...KEYS.map((key) => ['SET', key, key]));
  const client = cluster.connect('x1');
  let writes = 0;
  const write = (): void => {
    client.send(['SET', `written:${writes++}`, 'v']);
    cluster.run(1);
  };
  const names = NODES.slice(0, draws.pick([2, 3]));
  for (const name of names) {
    cluster.simulation.step(cluster.process(name), 'signal', world.machine(name).stop);
    for (let left = draws.pick([0, 0, 1, 5, 30, 120]); left > 0; left--) write();
  }
  while (!names.every((name) => world.isDown(name)) && writes < 10_000) write();
  const acked = client.replies.flatMap((reply, at) => (reply === 'OK' ? `written:${at}` : []));
  expect(copied(cluster)).toEqual([]);
  for (const name of names) world.start(name);
  const values = world.ask('x1', ...[...KEYS, ...acked].map((key) => ['GET', key]));
  expect(values).toEqual([...KEYS, ...acked.map(() => 'v')]);
});
