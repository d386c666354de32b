/** A node with one active tenant keeps its long turns, which cost the least per request. */
import { expect, test } from 'vitest';
import { TenantWorld } from '../../../test/harness/simulated/tenants.ts';

function worldOfShop(): TenantWorld {
  const world = new TenantWorld();
  const client = world.client('shop:app');
  client.ask(['GET', '{a}']);
  expect(world.cacheNode.turn.isShared).toBe(false);
  return world;
}

test('logins and health probes do not count as another tenant', () => {
  const world = worldOfShop();
  const [{ bootId }] = world.leader.nodes();
  const probe = world.connect('node', ['CARRY', bootId, '0', '2', 'PROXY']);
  for (let round = 0; round < 20; round++) {
    probe.ask(['HEALTH']);
    const client = world.client();
    client.ask(['CLIENT', 'SETINFO', 'LIB-NAME', 'library']);
    client.ask(['AUTH', 'shop:app', 'any']);
    client.ask(['GET', '{a}']);
    expect(world.cacheNode.turn.isShared).toBe(false);
  }
});

test('a login with its first requests in the same packet does not count as another tenant', () => {
  const world = worldOfShop();
  world.client().ask(['AUTH', 'shop:app', 'any'], ['SET', '{a}', 'x'.repeat(1000)]);
  expect(world.cacheNode.turn.isShared).toBe(false);
});

test.each([
  ['one keyed request', [['GET', '{a}']]],
  ['many requests without keys', Array.from({ length: 10 }, () => ['PING'])],
  ['a long request', [['ECHO', 'x'.repeat(1000)]]],
])('a new client of another tenant counts with %s', (_, requests) => {
  const world = worldOfShop();
  const client = world.client();
  for (const request of requests) client.ask(request);
  expect(world.cacheNode.turn.isShared).toBe(true);
});

test('suspended work shortens turns only while it lasts', () => {
  const world = worldOfShop();
  const { turn } = world.cacheNode;
  const seen: boolean[] = [];
  const slice = (): void => {
    if (seen.push(turn.isShared) < 5) turn.schedule(world.shop, slice);
  };
  turn.schedule(world.shop, slice);
  world.run(5);
  expect(seen).toEqual([true, true, true, true, true]);
  expect(turn.isShared).toBe(false);
});
