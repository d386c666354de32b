import { describe, expect, it } from 'vitest';
import {
  METADATA_KEYS,
  nodeIdOfName,
  tenantSettingsSchema,
  type AuditEvent,
  type HeartbeatCall,
  type NodeId,
} from '../../model/index.ts';
import { watchOf, putNode, heartbeatFrom, tenantUsage, TestStore } from '../fleet/test-support.ts';
import { put } from '../store/test-support.ts';
import { LossLoop } from './losses.ts';

const MIB = 1024 * 1024;
const MINUTE_MS = 60_000;

/** A tenant with a 10 MiB quota, and a node that holds some of its data. */
class Scene extends TestStore {
  readonly loop = new LossLoop();
  readonly events: AuditEvent[] = [];
  heldBytes = 5 * MIB;
  nowMs = 1_000_000_000;

  constructor(tenants: readonly string[] = ['shop']) {
    super();
    this.commit([putNode('n1'), putNode('n2')]);
    const settings = tenantSettingsSchema.parse({ maxMemoryBytes: 10 * MIB });
    for (const name of tenants) {
      const tenant = { ...settings, name, number: 1, createdAtMs: 0 };
      this.commit([put(METADATA_KEYS.tenant(name), tenant)]);
    }
  }

  lose(crowdedOut: number, overShare = 0, tenant = 'shop', node = 'n1'): void {
    const losses = [{ tenant, crowdedOut, overShare, messages: 0 }];
    this.loop.take({ id: nodeIdOfName(node), losses });
  }

  pass(minutes: number): void {
    this.nowMs += minutes * MINUTE_MS;
    const { commit } = this.loop.step(
      watchOf(this.state, { heartbeatOf: (id) => this.#heartbeat(id) }).tick(this.nowMs * 1000),
      { nowUs: this.nowMs * 1000, wallMs: this.nowMs },
    );
    if (commit === undefined) return;
    this.commit(commit.transaction().changes);
    this.events.push(...commit.events);
  }

  #heartbeat(id: NodeId): HeartbeatCall {
    const bytes = id === nodeIdOfName('n1') ? this.heldBytes : 0;
    return heartbeatFrom(id, { tenants: [tenantUsage({ bytes })] });
  }
}

describe('unrequested data loss', () => {
  it('is logged at once, then hourly with the running total', () => {
    const scene = new Scene();
    for (let minute = 0; minute < 150; minute++) {
      scene.lose(10);
      scene.pass(1);
    }
    expect(scene.events.map(({ operation, subject }) => `${operation} of ${subject}`)).toEqual(
      Array.from({ length: 3 }, () => 'loss.memory of tenant shop'),
    );
    expect(scene.events[0].words).toContain('10 keys were evicted because n1 ran out of memory');
    expect(scene.events[2].words).toContain('1210 keys');
    const [record] = scene.state.losses.values();
    expect(record.count).toBe(1500);
  });

  it.each<[string, (tick: number) => number]>([
    ['a burst', (tick) => [41, 7000, 300][tick] ?? 0],
    ['a steady rate', () => 100],
    ['a rising rate', (tick) => tick ** 2],
    ['a late burst', (tick) => (tick === 200 ? 1e6 : 3)],
  ])('has a count within a tenth of the total, in few commits: %s', (_, lostAt) => {
    const scene = new Scene();
    const stored = new Set<number>();
    for (let tick = 0, total = 0; tick < 240; tick++) {
      scene.lose(lostAt(tick));
      total += lostAt(tick);
      scene.pass(1 / 12);
      const [{ count } = { count: 0 }] = scene.state.losses.values();
      expect(count).toBeGreaterThanOrEqual(0.9 * total);
      stored.add(count);
    }
    expect(stored.size).toBeLessThan(100);
  });

  it('names the nodes of the whole count', () => {
    const scene = new Scene();
    for (const node of ['n2', 'n1']) {
      scene.lose(10, 0, 'shop', node);
      scene.pass(1);
    }
    expect([...scene.state.losses.values()]).toMatchObject([{ count: 20, nodes: ['n1', 'n2'] }]);
  });

  it('counts as a new loss after a quiet hour, and is forgotten after a day', () => {
    const scene = new Scene();
    scene.lose(10);
    scene.pass(1);
    scene.pass(61);
    scene.lose(7);
    scene.pass(1);
    expect(scene.events).toHaveLength(2);
    expect([...scene.state.losses.values()].map(({ count }) => count)).toEqual([7]);
    scene.pass(24 * 60);
    expect(scene.state.losses.size).toBe(0);
  });

  it('excludes evictions of a tenant that has used up its quota', () => {
    const scene = new Scene();
    scene.heldBytes = 10 * MIB;
    scene.lose(0, 5);
    scene.pass(1);
    expect(scene.events).toEqual([]);
    scene.heldBytes = 5 * MIB;
    scene.lose(0, 5);
    scene.pass(1);
    expect(scene.events.map(({ operation }) => operation)).toEqual(['loss.share']);
  });

  it('produces few events, however many tenants are affected', () => {
    const tenants = Array.from({ length: 300 }, (_, number) => `t${number}`);
    const scene = new Scene(tenants);
    for (const tenant of tenants) scene.lose(1, 0, tenant);
    for (let minute = 0; minute < 5; minute++) scene.pass(1);
    expect(scene.state.losses.size).toBe(300);
    expect(scene.events.length).toBeLessThan(30);
  });
});
