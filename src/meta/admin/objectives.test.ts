import { expect, test } from 'vitest';
import { asRevision } from '../../model/index.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

const AVAILABLE = { kind: 'availability', target: 0.999 } as const;
const FAST = { kind: 'latency', target: 0.99, thresholdMs: 5 } as const;

test('objectives are set as a whole, listed with budgets, and deleted with the tenant', () => {
  const world = new AdminWorld();
  world.call('tenant.create', { name: 'shop' });
  world.call('objective.set', { tenant: 'shop', objectives: [AVAILABLE, FAST] });
  const { revision } = world.call('objective.set', { tenant: 'shop', objectives: [FAST] });
  const { objectives } = world.call('objective.list', {});
  expect(objectives).toMatchObject([
    {
      tenant: 'shop',
      ...FAST,
      periodMs: 30 * 86_400_000,
      budgetLeft: 1,
      isAlerting: false,
      isIdle: true,
      revision,
    },
  ]);
  expect(objectives[0].burnRates.map(({ rate }) => rate)).toEqual([0, 0, 0, 0, 0]);
  world.call('tenant.delete', { name: 'shop' });
  world.call('tenant.create', { name: 'shop' });
  expect(world.call('objective.list', {}).objectives).toEqual([]);
});

test('invalid objectives and stale revisions are rejected', () => {
  const world = new AdminWorld();
  const set = (...objectives: object[]) => {
    const [outcome] = world.callAll([['objective.set', { tenant: 'default', objectives }]]);
    return outcome.ok ? 'ok' : outcome.error.message;
  };
  expect(set()).toContain('objectives');
  expect(set({ kind: 'availability', target: 1 })).toContain('must be between 0.5 and 0.99999');
  expect(set({ ...FAST, thresholdMs: 4 })).toContain('0.1, 0.2, 0.5, 1, 2, 5');
  expect(set({ ...AVAILABLE, thresholdMs: 5 })).toContain('a threshold is required for latency');
  expect(set({ kind: 'latency', target: 0.9 })).toContain('a threshold is required for latency');
  expect(set({ ...AVAILABLE, periodMs: 90 })).toContain('a period must be 1 to 90 days');
  expect(set(AVAILABLE, AVAILABLE)).toContain('one objective of each kind');
  const guarded = { tenant: 'default', objectives: [AVAILABLE], ifRevision: asRevision(0) };
  expect(world.codeOf('objective.set', guarded)).toBe('ok');
  expect(world.codeOf('objective.set', guarded)).toBe('ERR_CACHECTL_CONFLICT');
  expect(world.codeOf('objective.delete', { tenant: 'default' })).toBe('ok');
  expect(world.codeOf('objective.delete', { tenant: 'default' })).toBe('ERR_CACHECTL_NOT_FOUND');
  expect(world.codeOf('objective.set', { ...guarded, tenant: 'nobody' })).toBe(
    'ERR_CACHECTL_NOT_FOUND',
  );
});
