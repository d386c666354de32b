/** A meta leader that is held to a few percent of a core is as harmless as a dead one. */
import { expect, test } from 'vitest';
import { Stream } from '../../../kernel/keyed-random.ts';
import { EFFORT, runs } from '../../../../../test/harness/effort.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';

const KEYS = ['a', 'b', 'c'];
const RECOVERY_MS = 10_000;
const SEEDS = Array.from({ length: runs(10) * EFFORT }, (_, index) => 1000 * EFFORT + index);

const eventsOf = (cluster: ScriptedCluster, operation: string): string[] =>
  JSON.stringify(cluster.call('event.list', { operation })).match(/(?:node|shard) \w+/g) ?? [];

test.each(SEEDS)('no node is declared dead, and no key is lost (%i)', (seed) => {
  const draws = new Stream(seed, 'slow leader').sequence(0);
  const metaPeers = draws.pick([['m1'], META_PEERS]);
  const cluster = new ScriptedCluster({ seed, metaPeers });
  for (const key of KEYS) cluster.connect(cluster.nodeOf(key), ['SET', key, 'kept']);
  cluster.run(draws.between(100, 400));
  const { leader } = cluster;
  const slow = draws.chance([1, 2]) ? [leader] : metaPeers.map((name) => cluster.process(name));
  leader.starve();
  cluster.run(draws.pick([0, 600, 6000]));
  leader.resume();
  for (let phases = draws.between(1, 3); phases > 0; phases--) {
    // It runs in slices, as under a CPU limit, or evenly.
    const periodMs = draws.pick([100, 200, 500]);
    const sliceMs = draws.pick([periodMs / 100, periodMs / 25, periodMs]);
    const percent = sliceMs === periodMs ? draws.between(1, 4) : draws.between(25, 100);
    for (const process of slow) process.cpuPercent = percent;
    for (let ms = draws.between(5000, 20_000); ms > 0; ms -= periodMs) {
      cluster.run(sliceMs);
      for (const process of slow) process.starve();
      cluster.run(periodMs - sliceMs);
      for (const process of slow) process.resume();
    }
  }
  for (const process of slow) process.cpuPercent = undefined;
  cluster.run(RECOVERY_MS);
  expect(cluster.call('cluster.status', {})).toMatchObject({ body: { health: 'healthy' } });
  expect([...eventsOf(cluster, 'node.down'), ...eventsOf(cluster, 'shard.failover')]).toEqual([]);
  const readers = KEYS.map((key) => cluster.connect(cluster.nodeOf(key), ['GET', key]));
  cluster.run(100);
  expect(readers.flatMap(({ replies }) => replies)).toEqual(KEYS.map(() => 'kept'));
});

/** The leader runs for 5 ms in every 200, which is too often to lose an election. */
function stutter(cluster: ScriptedCluster): void {
  const { leader, simulation } = cluster;
  const stall = (): void => {
    leader.starve();
    simulation.queue.schedule(195_000, () => leader.resume());
    simulation.queue.schedule(200_000, stall);
  };
  stall();
  cluster.run(4000);
}

test('a starved leader still replaces a node whose process has ended', () => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'] });
  stutter(cluster);
  cluster.process(cluster.nodeOf('a')).kill();
  expect(cluster.untilFailover('a')).toBeLessThan(4000);
});

test('a starved leader hands over, so that a node that hangs is replaced', () => {
  const cluster = new ScriptedCluster();
  const { leader } = cluster;
  stutter(cluster);
  expect(cluster.leader).toBe(leader);
  cluster.process(cluster.nodeOf('a')).pause();
  expect(cluster.untilFailover('a')).toBeLessThan(15_000);
  expect(cluster.leader).not.toBe(leader);
});
