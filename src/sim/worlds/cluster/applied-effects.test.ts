/** Replicated effects that are large, rejected by the replica, or interrupted. */
import { expect, test } from 'vitest';
import { patternBytes, sizeSweep } from '../../../../test/harness/size-sweep.ts';
import { idOf, ReplicationWorld } from '../../../../test/harness/simulated/replication.ts';

test('values of any size reach a replica by the stream and by a full sync', () => {
  const world = new ReplicationWorld(1, {}, 32 * 1024 ** 2);
  world.restart('noeviction', 256 * 1024 ** 2);
  const sizes = sizeSweep(1024, 8 * 1024 ** 2).filter((size) => size < 2 ** 16 || size % 2 === 0);
  const keys = world.keysOf(0, sizes.length);
  const values = sizes.map((size) => patternBytes(size).toString('base64').slice(0, size));
  const differing = (name: string): number[] =>
    sizes.filter((_, at) => world.read(world.node(idOf(name)), keys[at]) !== values[at]);
  for (const [at, text] of keys.entries()) {
    world.write(text, values[at], 0);
    world.run(20);
  }
  world.change(world.map.shards[0], { learners: [idOf('d')] });
  world.run(3000);
  expect([differing('b'), differing('d')]).toEqual([[], []]);
});

test('an exception while a replica applies effects is followed by a full sync', () => {
  const world = new ReplicationWorld(1, {});
  world.write('key:1', 'value', 0);
  world.run(100);
  const { id, replicas } = world.shardOf(Buffer.from('key:1'));
  const replica = world.node(replicas[0]);
  if (replica === undefined) throw new Error('it is there');
  world.onApplied = () => {
    throw new RangeError('injected');
  };
  world.write('key:1', 'other', 0);
  expect(() => world.run(100)).toThrow('injected');
  expect(replica.engine?.isApplying).toBe(false);
  expect(replica.replication?.held(id)?.position.epoch).toBe(0);
  expect(replica.replication?.held(id)?.reached.offset).toBeGreaterThan(0);
});

test('list edits are applied once if a later effect in their frame is initially rejected', () => {
  const world = new ReplicationWorld(1, {});
  const list = world
    .keysOf(0, 29)
    .map((text) => Number(text.slice(4)))
    .find((number) => number % 5 === 2);
  if (list === undefined) throw new Error('shard 0 has the key of a list');
  world.edit(list, 0, 'first');
  world.run(100);
  world.edit(list, 1, 'second');
  // Namespace 1 is not known to the replica yet.
  world.namespace = 1;
  world.write(world.keysOf(0, 30)[29], 'value', 0);
  world.run(200);
  expect(world.difference()).toBeDefined();
  world.namespaceMax = 1;
  world.run(2000);
  expect(world.difference()).toBeUndefined();
});
