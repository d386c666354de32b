import { describe, expect, test } from 'vitest';
import { asShardId, SLOT_COUNT } from '../../model/index.ts';
import { Engine } from '../../engine/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import { ShardTasks } from './shard-tasks.ts';
import { SimWorld } from '../../../test/harness/simulated/world.ts';

const FULL = asShardId(0);
const EMPTY = asShardId(1);
const KEYS = 50;

/** One shard with records, and one without. */
class World extends SimWorld {
  tasks: ShardTasks | undefined;
  adopted = 0;
  onAdopt: (() => void) | undefined;

  constructor() {
    super();
    this.add('node', (runtime) => this.#begin(runtime));
    this.run(1);
  }

  #begin(runtime: Runtime): void {
    const engine = new Engine({ memoryBytes: 4 * 1024 ** 2, random: runtime.random });
    const domain = engine.addDomain(0, 'lru');
    for (let number = 0; number < KEYS; number++) {
      const key = Buffer.from(`key:${number}`);
      engine.set(domain, key, 0, key.length, key, 0, key.length, 0);
    }
    const spaces = { engine, all: () => [domain], numbered: () => domain, numberOf: () => 0 };
    this.tasks = new ShardTasks({
      runtime,
      spaces,
      walkBuckets: 1,
      itemsOf: (shard) => (shard === FULL ? KEYS : 0),
      isPrimary: () => {
        this.adopted++;
        this.onAdopt?.();
        return true;
      },
      isMemoryShort: () => false,
      isOverloaded: () => false,
      onPruned: () => {},
    });
    this.tasks.shardBySlot = new Int16Array(SLOT_COUNT);
  }
}

describe('clearing an empty shard', () => {
  test('does not start the scan for a pending background task', () => {
    const world = new World();
    world.tasks?.begin(FULL, { kind: 'assign' });
    world.run(1000);
    let isDone = false;
    world.tasks?.begin(EMPTY, { kind: 'clear', done: () => (isDone = true) });
    world.run(1);
    expect({ isDone, adopted: world.adopted }).toEqual({ isDone: true, adopted: 0 });
    world.run(1000);
    expect(world.adopted).toBe(KEYS);
  });

  test('does not wait for the scan in progress', () => {
    const world = new World();
    let adoptedBefore = 0;
    world.onAdopt = () => {
      if (world.adopted !== 1) return;
      const done = (): unknown => (adoptedBefore = world.adopted);
      world.tasks?.begin(EMPTY, { kind: 'clear', done });
    };
    world.tasks?.begin(FULL, { kind: 'assign' });
    world.run(3000);
    expect(adoptedBefore).toBeGreaterThan(0);
    expect(adoptedBefore).toBeLessThan(KEYS / 2);
    expect(world.adopted).toBe(KEYS);
  });
});
