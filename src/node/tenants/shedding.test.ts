import { expect, test } from 'vitest';
import type { Priority } from '../../model/index.ts';
import { Shedding } from './shedding.ts';
import { TenantState } from './tenant-state.ts';
import { tenantOf } from '../cluster/test-support.ts';

function stateOf(name: string, priority: Priority): TenantState {
  const state = new TenantState(tenantOf(name, 1));
  state.priority = priority;
  return state;
}

const isRefused = (tenant: TenantState): boolean =>
  tenant.refusal(0)?.startsWith('OVERLOADED') ?? false;

test('lower-priority tenants that are also queued are shed, and readmitted as a probe', () => {
  const [low, normal, high] = (['low', 'normal', 'high'] as const).map((one) => stateOf(one, one));
  const shedding = new Shedding();
  const waiting = (...tenants: TenantState[]) => tenants.map((owner) => ({ owner, sinceUs: 0 }));
  const refused = () => [low, normal, high].filter((tenant) => isRefused(tenant));

  shedding.tick(waiting(low, high), 50_000);
  expect(refused()).toEqual([]);
  shedding.tick(waiting(low, high), 150_000);
  expect(refused()).toEqual([low]);
  expect(low.isLimited).toBe(true);
  shedding.tick([], 1_000_000);
  expect(refused()).toEqual([low]);
  shedding.tick([], 1_200_000);
  expect(refused()).toEqual([]);
  expect(low.isLimited).toBe(false);

  // Overload sheds neither tenants that are not queued nor those of equal priority.
  shedding.tick(waiting(high), 3_000_000);
  shedding.tick(waiting(low, stateOf('other', 'low')), 3_000_000);
  expect(refused()).toEqual([]);
  shedding.tick(waiting(low, normal, high), 3_000_000);
  expect(refused()).toEqual([low, normal]);
});
