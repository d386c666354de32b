/** A node with one active tenant keeps its long turns, which cost the least per request. */
import { expect, test } from 'vitest';
import { TenantWorld } from '../../../test/harness/simulated/tenants.ts';

function settled(world: TenantWorld): TenantWorld {
  const client = world.client('shop:app');
  client.ask(['PING']);
  expect(world.cacheNode.turn.isShared).toBe(true);
  for (let turn = 0; turn < 2000 && world.cacheNode.turn.isShared; turn++) client.ask(['PING']);
  expect(world.cacheNode.turn.isShared).toBe(false);
  return world;
}

test("a proxy's health probes do not count as another tenant, but its requests do", () => {
  const world = new TenantWorld();
  const [{ bootId }] = world.leader.nodes();
  const probe = world.connect('node', ['CARRY', bootId, '0', '2', 'PROXY'], ['HEALTH']);
  const { turn } = settled(world).cacheNode;
  probe.ask(['HEALTH']);
  expect(turn.isShared).toBe(false);
  for (const _ of [1, 2]) probe.ask(['PING']);
  expect(turn.isShared).toBe(true);
});

test('suspended work shortens turns only while it lasts', () => {
  const world = settled(new TenantWorld());
  const { turn } = world.cacheNode;
  const seen: boolean[] = [];
  const slice = (): void => {
    if (seen.push(turn.isShared) < 5) turn.schedule({ tenant: world.shop }, slice);
  };
  turn.schedule({ tenant: world.shop }, slice);
  world.run(5);
  expect(seen).toEqual([true, true, true, true, true]);
  expect(turn.isShared).toBe(false);
});
