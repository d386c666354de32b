/** When nodes stop together, the leader relies on a save exactly if that can be loaded. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { EFFORT, sampled } from '../../../../test/harness/effort.ts';
import { NODES } from '../../../../test/harness/simulated/cluster.ts';
import { WarmWorld } from '../../../../test/harness/simulated/warm-restart.ts';
import { Stream } from '../../kernel/keyed-random.ts';

const KEYS = Array.from({ length: 40 }, (_, at) => `key:${at}`);
const SEEDS = sampled(
  Array.from({ length: 8 * EFFORT }, (_, at) => at + 1),
  8,
);

/** Sends SIGTERM. */
function signal(world: WarmWorld, names: readonly string[]): void {
  const { cluster } = world;
  for (const name of names)
    cluster.simulation.step(cluster.process(name), 'signal', world.machine(name).stop);
}

test.each(SEEDS)('a save is loaded although a replica is still stopping, seed %i', (seed) => {
  const draws = new Stream(seed, 'hasty saving stops').sequence(0);
  const world = new WarmWorld({ seed });
  const { cluster } = world;
  const settings = { replicas: 2, ack: draws.pick(['replica', 'replica', 'quorum', 'primary']) };
  assert(cluster.call('tenant.update', { name: 'default', ...settings })?.ok);
  assert(cluster.call('meta.set-lease', { leaseMs: 5000 })?.ok);
  cluster.run(3000);
  world.ask('x1', ...KEYS.map((key) => ['SET', key, key]));
  cluster.run(500);
  const first = draws.below(NODES.length);
  const [slow, ...others] = [...NODES.slice(first), ...NODES.slice(0, first)];
  signal(world, NODES);
  cluster.run(draws.pick([5, 20, 50]));
  cluster.process(slow).pause();
  cluster.until(() => others.every((name) => world.isDown(name)));
  const saved = KEYS.filter((key) => cluster.nodeOf(key) !== slow);
  for (const name of others) cluster.process(name).start();
  cluster.run(draws.pick([100, 500, 1500]));
  if (draws.chance([1, 4])) cluster.process(slow).resume();
  else cluster.process(slow).kill();
  cluster.until(() => world.isDown(slow));
  world.start(slow);
  cluster.run(15_000);
  expect(saved).not.toEqual([]);
  expect(world.ask('x1', ...saved.map((key) => ['GET', key]))).toEqual(saved);
});

test.each(SEEDS)('no shard is left to a node that leaves for good, seed %i', (seed) => {
  const draws = new Stream(seed, 'departing stops').sequence(0);
  const world = new WarmWorld({ seed, nodes: [...NODES, 'n4'] });
  const { cluster } = world;
  world.ask('x1', ...KEYS.map((key) => ['SET', key, key]));
  cluster.run(500);
  const key = draws.pick(KEYS);
  const [leaving, returning] = [cluster.nodeOf(key), cluster.nodeOf(key, 'replica')];
  signal(world, [returning, leaving]);
  // Too late for the drain to copy the shard before the exit.
  cluster.run(draws.pick([300, 400, 450]));
  assert(cluster.call('node.drain', { node: leaving, isLeaving: true })?.ok);
  cluster.until(() => world.isDown(leaving) && world.isDown(returning));
  world.start(returning);
  cluster.run(15_000);
  expect(world.ask('x1', ...KEYS.map((it) => ['GET', it]))).toEqual(KEYS);
});

test('nothing waits for a save that has failed', () => {
  const world = new WarmWorld();
  const { cluster } = world;
  world.ask('x1', ...KEYS.map((key) => ['SET', key, key]));
  const failing = cluster.nodeOf(KEYS[0]);
  const kept = KEYS.filter((key) => cluster.nodeOf(key) !== failing);
  world.machine(failing).trouble.failing.push({ call: 'any', times: Infinity });
  world.stop(...NODES);
  expect(world.machine(failing).hasSaved).toBe(false);
  for (const name of NODES) if (name !== failing) world.start(name);
  cluster.run(15_000);
  expect(world.ask('x1', ['SET', KEYS[0], 'new'])).toEqual(['OK']);
  expect(world.ask('x1', ...kept.map((key) => ['GET', key]))).toEqual(kept);
});

test('a replica that keeps running is not given up for a save', () => {
  const world = new WarmWorld();
  const { cluster } = world;
  assert(cluster.call('tenant.update', { name: 'default', replicas: 2, ack: 'replica' })?.ok);
  assert(cluster.call('meta.set-lease', { leaseMs: 5000 })?.ok);
  cluster.run(3000);
  world.ask('x1', ...KEYS.map((key) => ['SET', key, key]));
  cluster.run(500);
  const stopping = [cluster.nodeOf(KEYS[0]), cluster.nodeOf(KEYS[0], 'replica')];
  // Without a leader, they hand nothing over.
  cluster.process('m1').kill();
  world.stop(...stopping);
  for (const name of stopping) world.start(name);
  world.machine(stopping[0]).diskUs = 200_000;
  const { epoch } = cluster.nodes.get('x1')?.cluster?.routing.map ?? assert.fail();
  cluster.process('m1').start();
  const node = cluster.nodes.get(stopping[0]) ?? assert.fail();
  cluster.until(() => (node.cluster?.routing.map.epoch ?? 0) > epoch);
  cluster.process(stopping[0]).kill();
  cluster.run(30_000);
  expect(world.ask('x1', ...KEYS.map((key) => ['GET', key]))).toEqual(KEYS);
});
