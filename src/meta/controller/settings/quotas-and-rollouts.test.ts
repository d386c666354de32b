import { describe, expect, it } from 'vitest';
import {
  asEpoch,
  asShardId,
  LEASE_TIMES,
  METADATA_KEYS,
  nodeIdOfName,
  SLOT_COUNT,
  tenantSettingsSchema,
  type HeartbeatCall,
  type NodeId,
  type QuotaShare,
  type Rollout,
} from '../../../model/index.ts';
import { configOf, ReportedTenants } from '../../fleet/index.ts';
import {
  watchOf,
  putNode,
  heartbeatFrom,
  shardReport,
  tenantUsage,
  TestStore,
} from '../../fleet/test-support.ts';
import type { ControllerLoop } from '../../change/index.ts';
import { put } from '../../store/test-support.ts';
import { QuotaLoop } from './quotas.ts';
import { RolloutLoop } from './rollouts.ts';
import { putRollout } from './test-support.ts';

const NAMES = ['a', 'b', 'c', 'd'];

/** A store with nodes, and their heartbeats. */
class Scene extends TestStore {
  readonly heartbeats = new Map<NodeId, HeartbeatCall>();
  readonly dead = new Set<NodeId>();
  /** Dead nodes that announced their shutdown. */
  readonly left = new Set<NodeId>();
  readonly silent = new Set<NodeId>();
  /** The leader has been running for a while. */
  nowUs = 1_000_000_000;

  constructor() {
    super();
    for (const name of NAMES) {
      this.commit([putNode(name)]);
      this.heartbeats.set(nodeIdOfName(name), heartbeatFrom(nodeIdOfName(name)));
    }
  }

  get rollout(): Rollout | undefined {
    return this.state.rollouts.get('main');
  }

  put(key: string, record: unknown): void {
    this.commit([put(key, record)]);
  }

  change(name: string, change: Partial<HeartbeatCall>): void {
    const id = nodeIdOfName(name);
    const before = this.heartbeats.get(id);
    if (before !== undefined) this.heartbeats.set(id, { ...before, ...change });
  }

  /** @returns the quota shares pushed to each node */
  step(loop: ControllerLoop): Map<NodeId, readonly QuotaShare[]> {
    const fleet = watchOf(this.state, {
      isAlive: (node) => !this.dead.has(node),
      hasLeft: (node) => this.left.has(node),
      heartbeatOf: (node) => this.heartbeats.get(node),
      heardAgoMs: (node) => (this.silent.has(node) ? 1100 : 0),
    }).tick(this.nowUs);
    const { commit, pushes = [] } = loop.step(fleet, { nowUs: this.nowUs, wallMs: 0 });
    if (commit !== undefined) {
      const { changes, compares } = commit.transaction();
      this.commit(changes, compares);
    }
    return new Map(
      pushes.flatMap(({ node, topic, body }) => (topic === 'quotas' ? [[node, body.shares]] : [])),
    );
  }
}

describe('the quotas of a tenant', () => {
  function scene(): Scene {
    const made = new Scene();
    const settings = tenantSettingsSchema.parse({ maxQps: 1000, maxConnections: 40 });
    made.put(METADATA_KEYS.tenant('shop'), {
      ...settings,
      name: 'shop',
      number: 1,
      createdAtMs: 0,
    });
    return made;
  }

  it('reclaim no memory by a usage that predates the map, and give its node no share', () => {
    const made = new Scene();
    const MIB = 1024 ** 2;
    const settings = tenantSettingsSchema.parse({ maxMemoryBytes: 10 * MIB, maxQps: 1000 });
    made.put(METADATA_KEYS.tenant('shop'), {
      ...settings,
      name: 'shop',
      number: 1,
      createdAtMs: 0,
    });
    const [loop, reported] = [new QuotaLoop(LEASE_TIMES), new ReportedTenants()];
    const report = (name: string, epoch: number, sizes: readonly number[]): void => {
      const tenants = sizes.map((size) => tenantUsage({ bytes: size * MIB, keys: 1 }));
      const heartbeat = heartbeatFrom(nodeIdOfName(name), { mapEpoch: asEpoch(epoch), tenants });
      made.change(name, reported.complete(heartbeat, 1000));
    };
    const sharesOf = (): unknown[] => {
      made.nowUs += 1_000_000;
      const shares = made.step(loop);
      return ['a', 'b'].map((name) =>
        shares.get(nodeIdOfName(name))?.map((one) => one.memoryBytes),
      );
    };
    report('a', 1, [6]);
    report('a', 2, []);
    report('b', 2, [6]);
    expect(sharesOf()).toEqual([[], [6 * MIB]]);
    report('a', 2, [6]);
    expect(sharesOf()).toEqual([[expect.toSatisfy((bytes) => bytes < 6 * MIB)], expect.anything()]);
  });

  it('follow demand within a few seconds, with all kinds in one push', () => {
    const made = scene();
    const loop = new QuotaLoop(LEASE_TIMES);
    made.change('a', { tenants: [tenantUsage({ demandPerSecond: 5000, connections: 3 })] });
    let reported = made.step(loop);
    for (let second = 0; second < 4; second++) {
      made.nowUs += 1_000_000;
      reported = made.step(loop);
    }
    const [share] = reported.get(nodeIdOfName('a')) ?? [];
    expect(share.tenant).toBe('shop');
    expect(share.opsPerSecond).toBeGreaterThanOrEqual(950);
    expect(share.connections).toBeGreaterThanOrEqual(3);
    const together = [...reported.values()].flat();
    expect(
      together.reduce((sum, { opsPerSecond = 0 }) => sum + opsPerSecond, 0),
    ).toBeLessThanOrEqual(1000);
    expect(together.reduce((sum, { connections = 0 }) => sum + connections, 0)).toBeLessThanOrEqual(
      40,
    );
  });

  it('keep their shares under a new leader, based on what the nodes report', () => {
    const made = scene();
    const tenants = [tenantUsage({ demandPerSecond: 5000 })];
    const shareOf = (opsPerSecond: number) => [{ tenant: 'shop', opsPerSecond }];
    made.change('a', { tenants, quotaShares: shareOf(970) });
    for (const name of ['b', 'c', 'd']) made.change(name, { quotaShares: shareOf(10) });
    const reported = made.step(new QuotaLoop(LEASE_TIMES));
    expect(reported.get(nodeIdOfName('a'))?.[0].opsPerSecond).toBeGreaterThanOrEqual(960);
    expect(reported.get(nodeIdOfName('b'))?.[0].opsPerSecond).toBeLessThanOrEqual(10);
  });

  it('are not divided while they are unused', () => {
    expect(scene().step(new QuotaLoop(LEASE_TIMES)).size).toBe(0);
  });

  it('stay unchanged until a new leader has heard from every live node', () => {
    const made = scene();
    made.change('a', { tenants: [tenantUsage({ demandPerSecond: 5000 })] });
    made.heartbeats.delete(nodeIdOfName('b'));
    const loop = new QuotaLoop(LEASE_TIMES);
    expect(made.step(loop).size).toBe(0);
    made.dead.add(nodeIdOfName('b'));
    made.nowUs += 1_000_000;
    expect(made.step(loop).size).toBe(3);
  });
});

describe('the memory quota of a tenant', () => {
  const MIB = 1024 * 1024;

  /** A full tenant whose data is all in one shard, with primary `a` and replica `b`. */
  function scene(isEarlierRelease: boolean): Scene {
    const made = new Scene();
    const settings = tenantSettingsSchema.parse({ maxMemoryBytes: 8 * MIB });
    const tenant = { ...settings, name: 'shop', number: 1, createdAtMs: 0 };
    made.put(METADATA_KEYS.tenant('shop'), tenant);
    lead(made, 'a', 1);
    const keys = (count: number) => (isEarlierRelease ? {} : { keys: count });
    const report = shardReport({ bytes: 8 * MIB, items: 8 });
    for (const [name, role, bytes] of [
      ['a', 'primary', 8 * MIB],
      ['b', 'replica', 0],
    ] as const) {
      const tenants = [tenantUsage({ bytes, items: 8, ...keys(bytes / MIB) })];
      made.change(name, { tenants, shards: [{ ...report, role }] });
    }
    for (const name of NAMES) made.change(name, { mapEpoch: asEpoch(1) });
    return made;
  }

  function lead(made: Scene, name: string, epoch: number): void {
    made.put(METADATA_KEYS.shard(asShardId(0)), {
      id: 0,
      slotFirst: 0,
      slotLast: SLOT_COUNT - 1,
      primary: nodeIdOfName(name),
      replicas: [],
      learners: [],
      epoch,
    });
    made.put(METADATA_KEYS.epoch, epoch);
  }

  const shareOf = (reported: ReturnType<Scene['step']>, name: string): number =>
    reported.get(nodeIdOfName(name))?.[0]?.memoryBytes ?? 0;

  it.each([true, false])(
    'moves with a shard, before the new primary has counted its usage',
    (isEarlier) => {
      const made = scene(isEarlier);
      const loop = new QuotaLoop(LEASE_TIMES);
      const before = made.step(loop);
      expect(shareOf(before, 'a')).toBe(8 * MIB);
      expect(shareOf(before, 'b')).toBe(0);
      lead(made, 'b', 2);
      made.nowUs += 100_000;
      expect(shareOf(made.step(loop), 'b')).toBe(8 * MIB);
      // It has the new map, but a node of an earlier release has not scanned its records yet.
      const [copy] = made.heartbeats.get(nodeIdOfName('b'))?.shards ?? [];
      made.change('b', { mapEpoch: asEpoch(2), shards: [{ ...copy, role: 'primary' }] });
      if (!isEarlier)
        made.change('b', { tenants: [tenantUsage({ bytes: 8 * MIB, keys: 8, items: 8 })] });
      made.nowUs += 1_000_000;
      const after = made.step(loop);
      expect(shareOf(after, 'b')).toBe(8 * MIB);
      expect(shareOf(after, 'a')).toBe(8 * MIB);
    },
  );

  it('is divided for each limited namespace according to its usage per node', () => {
    const made = scene(false);
    for (const [name, bound] of [
      ['carts', { maxMemoryBytes: 4 * MIB }],
      ['pages', {}],
    ] as const) {
      const record = { tenant: 'shop', name, number: 2, createdAtMs: 0, ...bound };
      made.put(METADATA_KEYS.namespace('shop', name), record);
    }
    // All keys of `carts` share a hash tag. `c` runs an earlier release.
    for (const [name, bytes] of [
      ['a', 3 * MIB],
      ['b', 0],
    ] as const) {
      const namespaces = [{ name: 'carts', bytes }];
      made.change(name, { tenants: [tenantUsage({ bytes, keys: 3, items: 3, namespaces })] });
    }
    const reported = made.step(new QuotaLoop(LEASE_TIMES));
    const [ofA] = reported.get(nodeIdOfName('a')) ?? [];
    expect(ofA.namespaces).toEqual([{ name: 'carts', bytes: 4 * MIB }]);
    expect(reported.get(nodeIdOfName('b'))?.[0]?.namespaces?.[0]?.bytes).toBeGreaterThan(0.7 * MIB);
    expect(reported.get(nodeIdOfName('c'))?.[0]?.namespaces).toBeUndefined();
  });
});

describe('the rollout of a document', () => {
  function scene(): Scene {
    const made = new Scene();
    made.commit(putRollout('max-value'));
    return made;
  }

  /** Each node applies its assigned config. */
  function apply(made: Scene, names: readonly string[] = NAMES): void {
    for (const name of names) {
      const { version } = configOf(made.state, nodeIdOfName(name));
      made.change(name, { configVersion: version });
    }
  }

  /** Each second, these nodes apply their config, and the loop takes a step. */
  function runFor(made: Scene, loop: RolloutLoop, seconds: number, names = NAMES): void {
    for (let second = 0; second < seconds; second++) {
      apply(made, names);
      made.step(loop);
      made.nowUs += 1_000_000;
    }
  }

  it('reaches all nodes in waves, and completes', () => {
    const made = scene();
    const loop = new RolloutLoop();
    const sizes = new Set<number>();
    for (let second = 0; second < 30; second++) {
      made.step(loop);
      apply(made);
      const having = NAMES.filter(
        (name) => configOf(made.state, nodeIdOfName(name)).values['max-value'] === 2,
      );
      sizes.add(having.length);
      made.nowUs += 1_000_000;
    }
    expect([...sizes]).toEqual([1, 4]);
    expect(made.rollout?.phase).toBe('done');
  });

  it('waits for the last node of a wave', () => {
    const made = scene();
    const loop = new RolloutLoop();
    const phase = () => made.rollout?.phase;
    for (let second = 0; phase() !== 'all'; second++) {
      expect(second, `the phase is still ${phase()}`).toBeLessThan(60);
      made.step(loop);
      if (phase() !== 'all') apply(made);
      made.nowUs += 1_000_000;
    }
    runFor(made, loop, 8, NAMES.slice(1));
    expect(phase()).toBe('all');
    runFor(made, loop, 8);
    expect(phase()).toBe('done');
  });

  it('does not wait for nodes outside the wave', () => {
    const made = scene();
    const loop = new RolloutLoop();
    for (let second = 0; second < 8; second++) {
      made.step(loop);
      const wave = made.rollout?.nodes ?? [];
      apply(
        made,
        NAMES.filter((name) => wave.includes(nodeIdOfName(name))),
      );
      made.nowUs += 1_000_000;
    }
    expect(made.rollout?.phase).toBe('quarter');
  });

  it('is rolled back on all nodes if its canary dies', () => {
    const made = scene();
    const loop = new RolloutLoop();
    made.step(loop);
    apply(made);
    made.nowUs += 1_000_000;
    made.step(loop);
    const [canary] = made.rollout?.nodes ?? [];
    made.dead.add(canary);
    made.nowUs += 1_000_000;
    made.step(loop);
    expect(made.rollout).toMatchObject({ phase: 'rolled-back', nodes: [] });
    for (const name of NAMES) {
      expect(configOf(made.state, nodeIdOfName(name)).values['max-value']).toBe(1);
    }
  });

  const IDS = NAMES.map(nodeIdOfName);

  /** A rollout that has reached all nodes, but whose bake time has not elapsed. */
  function inLastWave() {
    const made = scene();
    const loop = new RolloutLoop();
    const phase = () => made.rollout?.phase;
    const run = (seconds: number, names = NAMES): void => runFor(made, loop, seconds, names);
    for (let second = 0; second < 60 && phase() !== 'all'; second++) run(1);
    expect(phase()).toBe('all');
    run(2);
    return { made, phase, run };
  }

  /** Restarts the node's process. */
  function restart(made: Scene, id: NodeId): void {
    const record = made.state.nodes.get(id);
    made.put(METADATA_KEYS.node(id), { ...record, bootId: 'f'.repeat(16) });
    for (const set of [made.dead, made.left, made.silent]) set.delete(id);
  }

  it('waits if all nodes stop, even if they are detected at different times', () => {
    const { made, phase, run } = inLastWave();
    for (const id of IDS) made.silent.add(id);
    for (const id of IDS) {
      made.dead.add(id);
      run(1, []);
    }
    run(60, []);
    expect(phase()).toBe('all');
    for (const id of IDS) restart(made, id);
    run(3);
    expect(phase()).toBe('all');
    run(6);
    expect(phase()).toBe('done');
  });

  it('continues through a graceful rolling restart', () => {
    const { made, phase, run } = inLastWave();
    for (const id of IDS) {
      made.dead.add(id);
      made.left.add(id);
      run(1);
      restart(made, id);
      run(1);
    }
    run(6);
    expect(phase()).toBe('done');
  });

  it('waits for nodes that this leader has never heard from, as after a restore', () => {
    const made = scene();
    const loop = new RolloutLoop();
    made.step(loop);
    const heard = new Map(made.heartbeats);
    made.heartbeats.clear();
    for (const id of IDS) made.dead.add(id);
    const next = new RolloutLoop();
    runFor(made, next, 60, []);
    expect(made.rollout?.phase).toBe('canary');
    for (const [id, heartbeat] of heard) made.heartbeats.set(id, heartbeat);
    made.dead.clear();
    runFor(made, next, 30);
    expect(made.rollout?.phase).toBe('done');
  });
});
