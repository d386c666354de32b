import { expect, test } from 'vitest';
import { PUSHES } from '../../model/index.ts';
import { StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

class World extends AdminWorld {
  readonly nodes = ['a', 'b', 'c', 'd', 'e'].map((name) => new StubNode(this, name));

  constructor() {
    super();
    this.until('all register', () => this.nodes.every((node) => node.registered));
    this.call('tenant.create', { name: 'shop', policy: 'lfu', maxQps: 100 });
    this.run(1000);
  }

  /** How many nodes have received this policy for the tenant. */
  having(policy: string): number {
    return this.nodes.filter((node) => {
      const reported = node.pushes
        .filter(({ topic }) => topic === 'tenants')
        .flatMap(({ body }) => PUSHES.tenants.parse(body).tenants)
        .filter(({ name }) => name === 'shop');
      return reported.at(-1)?.policy === policy;
    }).length;
  }

  get rollout() {
    return this.call('rollout.status', { document: 'shop' }).rollouts[0];
  }
}

test('tenant settings roll out in waves: one node, then a quarter, then all', () => {
  const world = new World();
  world.call('tenant.update', { name: 'shop', policy: 'lru', maxQps: null, inWaves: true });
  const sizes = new Set<number>();
  world.until(
    'it is done',
    () => {
      sizes.add(world.having('lru'));
      return world.rollout.phase === 'done';
    },
    60_000,
  );
  expect([...sizes].filter((size) => size > 0)).toEqual([1, 2, 5]);
  const { tenant } = world.call('tenant.show', { name: 'shop' });
  expect([tenant.policy, tenant.maxQps]).toEqual(['lru', undefined]);
});

test('a tenant rollout can be rolled back, and blocks other updates while it runs', () => {
  const world = new World();
  world.call('tenant.update', { name: 'shop', policy: 'lru', inWaves: true, bakeMs: 600_000 });
  world.until('one node has it', () => world.having('lru') === 1);
  expect(world.codeOf('tenant.update', { name: 'shop', maxQps: 5 })).toBe('ERR_CACHECTL_CONFLICT');
  world.call('rollout.rollback', { document: 'shop', isTenant: true });
  world.until('no node has it', () => world.having('lru') === 0);
  expect(world.rollout).toMatchObject({ phase: 'rolled-back', isTenant: true });
  expect(world.call('tenant.show', { name: 'shop' }).tenant.policy).toBe('lfu');
});

test('a gate on a metric that no node reports is rejected', () => {
  const world = new World();
  const set = { 'max-clients': 100 };
  for (const gate of ['errors', 'p99', 'evictions', 'memory'] as const) {
    const [outcome] = world.callAll([['config.set', { name: 'limits', set, gates: [gate] }]]);
    expect(outcome.ok ? '' : outcome.error.message).toContain(`no node reports ${gate}`);
  }
  expect(world.codeOf('config.set', { name: 'limits', set, gates: ['restarts'] })).toBe('ok');
});
