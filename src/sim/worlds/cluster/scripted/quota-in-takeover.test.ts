/** While shards change hands, a memory quota neither lapses nor costs its tenant keys that fit it. */
import { expect, test } from 'vitest';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { createTenants, DEFAULT_ACCOUNT } from '../tenants.ts';

const MIB = 1024 * 1024;
const QUOTA_BYTES = 12 * MIB;
const VALUE = 'x'.repeat(16_000);
const STEP_MS = 50;

/** `shop` has a quota. `idle` has none, and fills most of the remaining memory. */
class World extends ScriptedCluster {
  peakBytes = 0;
  keysAStep = 0;
  readonly #clients = new Map<string, SimClient>();
  #written = 0;

  constructor(shards: number) {
    super({ shards, memoryBytes: 20 * MIB });
    const accounts = [
      { ...DEFAULT_ACCOUNT, name: 'shop', number: 1, settings: { maxMemoryBytes: QUOTA_BYTES } },
      { ...DEFAULT_ACCOUNT, name: 'idle', number: 2, settings: {} },
    ];
    this.atLeader((peer) => createTenants(peer, accounts));
    this.run(4000);
    this.write('idle', 32, 16);
  }

  write(tenant: string, steps: number, keysAStep: number): void {
    for (let step = 0; step < steps; step++, this.run(STEP_MS)) {
      if (!this.#clients.has(tenant))
        this.#clients.set(tenant, this.connect('x1', ['AUTH', tenant, 'any']));
      const sets = Array.from({ length: keysAStep }, () => ['SET', `${this.#written++}`, VALUE]);
      this.#clients.get(tenant)?.send(...sets);
      const bytes = this.#statesOf('shop').reduce((sum, it) => sum + it.account.ownBytes, 0);
      this.peakBytes = Math.max(this.peakBytes, bytes);
    }
  }

  /** Makes the change, and writes for six seconds. */
  writeDuring(change: string, keysASecond: number): void {
    const primaries = () => this.leadingPeer.state.map.shards.map(({ primary }) => primary);
    const before = primaries();
    this.peakBytes = 0;
    this.keysAStep = Math.floor(keysASecond / 20);
    CHANGES[change](this);
    for (let step = 0; step < 60; step++) {
      // A failover ends its connection.
      this.#clients.clear();
      this.write('shop', 1, Math.ceil(keysASecond / 20));
      this.write('shop', 1, Math.floor(keysASecond / 20));
    }
    expect(primaries()).not.toEqual(before);
  }

  evicted(tenant: string): number {
    return this.#statesOf(tenant).reduce((sum, it) => sum + it.keyCounts().evicted, 0);
  }

  #statesOf(tenant: string) {
    return [...this.nodes]
      .filter(([name]) => this.process(name).status !== 'down')
      .flatMap(([, node]) => node.cluster?.tenants.named(tenant) ?? []);
  }
}

const CHANGES: Record<string, (world: World) => void> = {
  'a switchover': (world) => world.call('shard.failover', { shard: 0 }),
  'a switchover of each shard'(world) {
    for (const { id } of world.leadingPeer.state.map.shards) {
      world.call('shard.failover', { shard: id });
      world.write('shop', 4, world.keysAStep);
    }
  },
  'a switchover each second'(world) {
    for (let shard = 0; shard < 7; shard++, world.write('shop', 19, world.keysAStep))
      world.call('shard.failover', { shard: shard % 3 });
  },
  'a failover': (world) => world.process('n1').kill(),
  'a drain': (world) => world.call('node.drain', { node: 'n1' }),
};
/** The highest usage in quotas, where it is above a tenth more. */
const PEAKS: Partial<Record<string, number>> = {
  // For one division, the leader takes what a failed node held to be free.
  'a failover': 1.25,
  // Each adds some room, which the leader reclaims only once the map stays the same.
  'a switchover each second': 1.2,
  'a switchover of each shard': 1.3,
};
const CASES = [3, 24].flatMap((shards) => Object.keys(CHANGES).map((it) => [shards, it] as const));

test.each(CASES)('with %i shards, a full tenant keeps to its quota in %s', (shards, change) => {
  const world = new World(shards);
  world.write('shop', 160, 8);
  world.writeDuring(change, 200);
  expect(world.peakBytes / QUOTA_BYTES).toBeGreaterThan(0.95);
  expect(world.peakBytes / QUOTA_BYTES).toBeLessThan(PEAKS[change] ?? 1.1);
  // Two nodes have no room for two copies of both tenants.
  if (change !== 'a drain') expect(world.evicted('idle')).toBe(0);
});

test.each(CASES)('with %i shards, a nearly full one loses no key in %s', (shards, change) => {
  const world = new World(shards);
  world.write('shop', 84, 8);
  world.run(2000);
  world.writeDuring(change, 10);
  expect(world.peakBytes / QUOTA_BYTES).toBeGreaterThan(0.9);
  expect(world.evicted('shop')).toBe(0);
});
