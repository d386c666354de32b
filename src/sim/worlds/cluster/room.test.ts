/** Replicas, and a node's own records, when memory is full. */
import { describe, expect, test } from 'vitest';
import { asEpoch } from '../../../model/index.ts';
import { CONTROLLER_RULES } from '../../../meta/rules.ts';
import { idOf, ReplicationWorld } from '../../../../test/harness/simulated/replication.ts';

const MIB = 1024 * 1024;
const VALUE = 'x'.repeat(10_000);
const [a, b, c, d] = ['a', 'b', 'c', 'd'].map(idOf);

/** Writes slowly enough for replicas to keep up. */
function fill(world: ReplicationWorld, keys: Iterable<string>, value = VALUE): void {
  for (const key of keys) {
    world.write(key, value, 0);
    world.run(2);
  }
}

/** `a` leads shard 0. Its replica `b` cannot fit it all, as it leads the unreplicated shard 1. */
function worldWithoutRoom(replicas = [b]) {
  const world = new ReplicationWorld(1, {});
  world.restart('noeviction', 4 * MIB);
  world.change(world.map.shards[0], { replicas });
  world.change(world.map.shards[1], { replicas: [] });
  world.change(world.map.shards[2], { replicas: [] });
  world.run(500);
  const [keys, others] = [world.keysOf(0, 300), world.keysOf(1, 200)];
  fill(world, [...others, ...keys]);
  world.run(1000);
  const copy = world.running('b').replication.held(world.map.shards[0].id);
  const held = world.running('a').replication.held(world.map.shards[0].id);
  if (copy === undefined || held === undefined) throw new Error('both hold it');
  expect(copy.isLacking).toBe(true);
  return { world, keys, others, copy, held };
}

describe('a replica that runs out of memory', () => {
  test('stops acknowledging, and gets a full sync once memory is free', () => {
    const { world, others, copy, held } = worldWithoutRoom();
    expect(held.goodReplicas).toBe(0);
    const [sealed] = world.running('b').replication.seal([held.id], held.epoch);
    expect(sealed.epoch).toBe(held.epoch);
    expect(sealed.offset).toBeLessThan(held.backlog.end);
    for (const key of others) world.write(key, '', 0);
    world.run(5000);
    expect(world.difference()).toBeUndefined();
    expect(copy.isLacking).toBe(false);
  });

  test('does not let other replicas resume from its history after it is promoted', () => {
    const { world, keys } = worldWithoutRoom([b, d]);
    const missing = keys.filter((key) => world.read(world.node(b), key) === undefined);
    expect(missing).not.toEqual([]);
    world.running('a').process.kill();
    world.change(world.map.shards[0], { primary: b, replicas: [d] });
    world.run(5000);
    // Deletions of keys that the primary lacks are not replicated.
    fill(world, missing, '');
    const { epoch } = world.map.shards[0];
    world.change(world.map.shards[0], { primary: d, replicas: [b], handedOver: epoch });
    world.run(1000);
    expect(missing.filter((key) => world.read(world.node(d), key) !== undefined)).toEqual([]);
  });

  test('ranks below a complete replica that never heard from the last primary', () => {
    const { world } = worldWithoutRoom([b, d]);
    const { network } = world.simulation;
    const [old, next] = [world.running('a'), world.running('d')];
    network.cut(network.link(old.process, next.process));
    network.cut(network.link(next.process, old.process));
    const { epoch, id } = world.map.shards[0];
    world.change(world.map.shards[0], { primary: d, replicas: [a, b], handedOver: epoch });
    world.run(500);
    next.process.kill();
    const [whole, lacking] = ['a', 'b'].map((name) => {
      const [sealed] = world.running(name).replication.seal([id], asEpoch(99));
      return { ...sealed, lagMs: 0 };
    });
    expect(CONTROLLER_RULES.isBetter(whole, lacking)).toBe(true);
  });

  test('is resynced if evicting keys can free enough memory', () => {
    const world = new ReplicationWorld(1, {});
    const small = world.running('b');
    small.engine.ownShare = 0.5;
    world.change(world.map.shards[0], { replicas: [b] });
    world.change(world.map.shards[1], { replicas: [] });
    world.change(world.map.shards[2], { replicas: [b] });
    world.run(1000);
    const [first, own, second] = [0, 1, 2].map((shard) => world.keysOf(shard, 330));
    fill(
      world,
      first.flatMap((key, index) => [key, second[index]]),
    );
    const isLacking = (): boolean =>
      [0, 2].some((shard) => {
        return small.replication.held(world.map.shards[shard].id)?.isLacking !== false;
      });
    expect(isLacking()).toBe(true);
    // The node's own writes immediately use the memory that the deletions free.
    for (const [index, key] of first.slice(0, 150).entries()) {
      fill(world, [key, second[index]], '');
      fill(world, own.slice(index, index + 4));
    }
    for (let round = 0; round < 100; round++) {
      fill(world, own.slice(round, round + 20));
      world.run(100);
    }
    expect(isLacking()).toBe(false);
  });

  test('is not resynced in a loop for a value that never fits', () => {
    const world = new ReplicationWorld(1, {});
    const small = world.node(b);
    small?.process.kill();
    world.memoryBytes = MIB;
    small?.process.start();
    world.run(1000);
    const [large, ...keys] = world.keysOf(0, 60);
    fill(world, keys, 'x'.repeat(3000));
    world.write(large, 'x'.repeat(1_100_000), 0);
    const held = world.running('b').replication.held(world.map.shards[0].id);
    let copies = 0;
    let wasWhole = true;
    for (let ms = 0; ms < 30_000; ms += 5) {
      world.run(5);
      if (wasWhole && held?.isWhole === false) copies++;
      wasWhole = held?.isWhole === true;
      if (ms % 100 === 0) expect(small?.digests().get(0)?.items).toBeGreaterThan(50);
    }
    expect(copies).toBeGreaterThan(0);
    expect(copies).toBeLessThan(4);
  });
});

test('a node that swaps primary and replica roles has memory for its new primary shard', () => {
  const world = new ReplicationWorld(1, {});
  world.restart('noeviction', 4 * MIB);
  world.change(world.map.shards[1], { replicas: [a] });
  for (const name of ['a', 'b']) world.running(name).engine.ownShare = 0.5;
  const keys = [0, 1].map((shard) => world.keysOf(shard, 201));
  for (let at = 0; at < 150; at++) fill(world, [keys[0][at], keys[1][at]]);
  world.run(100);
  for (const [shard, primary, other] of [[0, b, a] as const, [1, a, b] as const]) {
    const { epoch } = world.map.shards[shard];
    const change = { primary, replicas: [other], handedOver: epoch };
    world.change(world.map.shards[shard], change);
  }
  world.run(10_000);
  expect(world.difference()).toBeUndefined();
  const { arena } = world.running('a').engine;
  expect(arena.bytesOfCopies).toBe(arena.bytesLive / 2);
  fill(world, [keys[1][200]]);
  expect(world.read(world.node(a), keys[1][200])).toBe(VALUE);
});

test('no key of a frozen shard is evicted', () => {
  const world = new ReplicationWorld(1, {});
  world.change(world.map.shards[1], { primary: a, replicas: [c] });
  const { engine, replication, process } = world.running('a');
  const held = replication.held(world.map.shards[0].id);
  if (held === undefined) throw new Error('it leads the shard');
  const frozen = world.keysOf(0, 100);
  fill(world, frozen);
  const isThere = (key: string): boolean => world.read(world.node(a), key) !== undefined;
  held.setFrozen(true);
  fill(world, world.keysOf(1, 600));
  expect(frozen.filter((key) => !isThere(key))).toEqual([]);
  world.simulation.step(process, 'thaw', () => replication.thaw(held.id));
  world.run(5000);
  expect(engine.arena.bytesOfCopies).toBe(0);
  fill(world, world.keysOf(1, 900).slice(600));
  expect(frozen.filter((key) => !isThere(key))).not.toEqual([]);
  world.run(1000);
  expect(world.difference()).toBeUndefined();
});
