/** While shards change hands, a memory quota neither lapses nor costs its tenant keys that fit it. */
import { expect, test } from 'vitest';
import { sampled } from '../../../../../test/harness/effort.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { createTenants, DEFAULT_ACCOUNT } from '../tenants.ts';

const MIB = 1024 * 1024;
const QUOTA_BYTES = 12 * MIB;
const VALUE = 'x'.repeat(16_000);
const STEP_MS = 50;

/** `shop` has a quota. `idle` has none, and fills most of the remaining memory. */
class World extends ScriptedCluster {
  peakBytes = 0;
  #keysAStep = 0;
  #due = 0;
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

  /** @param keysAStep may be a fraction */
  write(tenant: string, steps: number, keysAStep = this.#keysAStep): void {
    for (let step = 0; step < steps; step++, this.run(STEP_MS)) {
      // A failover ends a connection.
      const client = this.connect('x1', ['AUTH', tenant, 'any']);
      for (this.#due += keysAStep; this.#written < this.#due; this.#written++)
        client.send(['SET', `${this.#written}`, VALUE]);
      this.peakBytes = Math.max(this.peakBytes, this.bytes('shop'));
    }
  }

  /** Writes during the change, and for six seconds after it. */
  writeDuring(change: string, keysAStep: number): void {
    const primaries = () => this.leadingPeer.state.map.shards.map(({ primary }) => primary);
    const before = primaries();
    this.peakBytes = 0;
    this.#keysAStep = keysAStep;
    CHANGES[change](this);
    this.write('shop', 120);
    expect(primaries()).not.toEqual(before);
  }

  bytes(tenant: string): number {
    return this.#statesOf(tenant).reduce((sum, it) => sum + it.account.ownBytes, 0);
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
      world.write('shop', 4);
    }
  },
  'a switchover each second'(world) {
    for (let shard = 0; shard < 7; shard++, world.write('shop', 19))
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

test.each(sampled(CASES, 5))(
  'with %i shards, a full tenant keeps to its quota in %s',
  (shards, change) => {
    const world = new World(shards);
    world.write('shop', 160, 8);
    const idleBytes = world.bytes('idle');
    expect(idleBytes).toBeGreaterThan(7.5 * MIB);
    world.writeDuring(change, 10);
    // More than it could have evicted before the change, so it has gone on writing.
    expect(world.evicted('shop')).toBeGreaterThan(1000);
    expect(world.peakBytes / QUOTA_BYTES).toBeGreaterThan(0.95);
    expect(world.peakBytes / QUOTA_BYTES).toBeLessThan(PEAKS[change] ?? 1.1);
    // Two nodes have no room for two copies of both tenants.
    if (change !== 'a drain') expect(world.bytes('idle')).toBe(idleBytes);
  },
);

test.each(sampled(CASES, 5))(
  'with %i shards, a nearly full one loses no key in %s',
  (shards, change) => {
    const world = new World(shards);
    world.write('shop', 86, 8);
    world.run(2000);
    world.writeDuring(change, 1 / 4);
    expect(world.peakBytes / QUOTA_BYTES).toBeGreaterThan(0.9);
    expect(world.evicted('shop')).toBe(0);
  },
);

test("a node that hands over a shard keeps a nearly full tenant's room", () => {
  const world = new World(6);
  world.write('shop', 90, 8);
  world.run(2000);
  const giver = world.nodes.get(world.nodeOf('key'))?.cluster?.tenants.named('shop')?.account;
  const roomOf = (): number => (giver?.bytesMax ?? 0) - (giver?.ownBytes ?? 0);
  const [bytesBefore = 0, roomBefore] = [giver?.ownBytes, roomOf()];
  expect(roomBefore).toBeGreaterThan(VALUE.length);
  world.atLeader((it) =>
    it.call('shard.failover', { shard: world.shardOf('key').id }, 5000, () => {}),
  );
  world.until(() => (giver?.ownBytes ?? 0) < bytesBefore);
  world.run(100);
  expect(roomOf()).toBe(roomBefore);
});
