/** A replica has all of a transaction's changes or none, at any moment and under any faults. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { slotOfKey } from '../../../model/index.ts';
import {
  idOf,
  NAMES,
  SHARDS,
  ReplicationWorld,
} from '../../../../test/harness/simulated/replication.ts';

const TICK_US = 100;

const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constant('write' as const),
      shard: fc.nat(SHARDS - 1),
      bytes: fc.oneof(fc.nat(30), fc.integer({ min: 1000, max: 15_000 })),
    }),
  },
  { weight: 8, arbitrary: fc.record({ kind: fc.constant('wait' as const), ms: fc.nat(6) }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('learner' as const), shard: fc.nat(SHARDS - 1) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('promote' as const), shard: fc.nat(SHARDS - 1) }),
  },
);

/** The first copy on which keys that were always written together have different values. */
function torn(world: ReplicationWorld, keys: readonly string[][]): string | undefined {
  for (const { id } of world.map.shards) {
    for (const name of NAMES) {
      const node = world.node(idOf(name));
      if (node?.replication?.held(id)?.isWhole !== true) continue;
      const values = new Set(keys[id].map((key) => world.read(node, key)));
      if (values.size > 1) return `shard ${id} at ${name}`;
    }
  }
  return undefined;
}

function property(isTogether: boolean): fc.IProperty<unknown> {
  return fc.property(
    fc.array(step, { minLength: 5, maxLength: 60 }),
    fc.nat(1_000_000),
    fc.constantFrom(4096, 64 * 1024, 1024 * 1024),
    (steps, seed, backlogBytesMax) => {
      const world = new ReplicationWorld(seed, { reset: [1, 400], split: [1, 3] }, backlogBytesMax);
      const keys = world.map.shards.map(({ id }) => world.keysOf(id, 4));
      const { queue } = world.simulation;
      for (const [number, of] of steps.entries()) {
        if (of.kind === 'write') {
          const value = `${number}${'x'.repeat(of.bytes)}`;
          if (isTogether) world.writeTogether(keys[of.shard], value);
          else for (const key of keys[of.shard]) world.write(key, value, 0);
        } else if (of.kind === 'wait') {
          for (let checks = 0; checks < (of.ms * 1000) / TICK_US; checks++) {
            queue.runUntil(queue.nowUs + TICK_US);
            expect(torn(world, keys)).toBeUndefined();
          }
        } else {
          const shard = world.map.shards[of.shard];
          const [to] = shard.replicas;
          if (of.kind === 'learner') {
            const others = NAMES.map(idOf).filter((id) => id !== shard.primary && id !== to);
            world.change(shard, { replicas: [to, others[number % others.length]] });
          } else if (world.node(to)?.replication?.held(shard.id)?.isWhole === true) {
            world.change(shard, { primary: to, replicas: shard.primary ? [shard.primary] : [] });
          }
        }
      }
    },
  );
}

test('no replica ever has part of an atomic write', () => {
  fc.assert(property(true), { numRuns: 25 });
});

test('a replica does have partial writes if the keys are written one by one', () => {
  expect(fc.check(property(false), { numRuns: 300, endOnFailure: true }).failed).toBe(true);
});

test('keys that share a Buffer are replicated, even if it is overwritten before commit', () => {
  const world = new ReplicationWorld(1, {});
  const { engine, domain, replication, process } = world.running('a');
  const bytes = Buffer.from(world.keysOf(0, 4).join(' '));
  world.simulation.step(process, 'write together', () => {
    replication.writer.beginAtomic();
    for (const { 0: key, index: start } of String(bytes).matchAll(/\S+/g)) {
      const end = start + key.length;
      const ref = engine.set(domain, bytes, start, key.length, bytes, start, key.length, 0);
      replication.changed(domain, bytes, start, end, slotOfKey(bytes, start, end), ref);
    }
    bytes.fill(0);
    replication.writer.endAtomic();
  });
  world.run(100);
  expect(world.difference()).toBeUndefined();
});
