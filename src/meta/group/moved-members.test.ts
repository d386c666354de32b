/** Peers change address but keep their disks, so the group survives. */
import { expect, test } from 'vitest';
import { put } from '../store/test-support.ts';
import { MetaWorld } from '../../../test/harness/simulated/meta.ts';

const NEW_PORT = 7600;

function stopAll(world: MetaWorld): void {
  for (const process of world.processes) process.kill();
  world.peers.clear();
}

function addressesOf(world: MetaWorld): string[] {
  return world.leader.peers().map(({ address }) => address);
}

function write(world: MetaWorld, value: number): void {
  expect(world.commit({ compares: [], changes: [put('test', value)] }).kind).toBe('committed');
}

function read(world: MetaWorld): string | undefined {
  const { leader } = world;
  return leader.store.view().list('test')[0]?.value;
}

test('a group keeps working after all of its peers change address', () => {
  const world = new MetaWorld();
  write(world, 7);
  stopAll(world);
  world.port = NEW_PORT;
  for (const process of world.processes) process.start();
  expect(read(world)).toBe('7');
  const places = ['m1', 'm2', 'm3'].map((name) => `${name}:${NEW_PORT}`);
  world.until('the addresses are written down', () => {
    return addressesOf(world).every((address) => places.includes(address));
  });
  // From then on, a restarted peer finds them regardless of its configuration.
  write(world, 8);
  const [first] = world.processes;
  first.kill();
  world.peers.delete(first.name);
  world.run(3000);
  first.start();
  world.until('it is back', () => world.leader.peers().every(({ isReachable }) => isReachable));
  expect(read(world)).toBe('8');
});

test('a moved peer announces its address, and the others need no reconfiguration', () => {
  const world = new MetaWorld();
  const { leader } = world;
  const process = world.processes.find(({ name }) => name !== leader.name);
  if (process === undefined) throw new Error('there is no follower');
  process.kill();
  world.peers.delete(process.name);
  world.port = NEW_PORT;
  process.start();
  world.until('its new address is written down', () =>
    addressesOf(world).includes(`${process.name}:${NEW_PORT}`),
  );
  expect(addressesOf(world).filter((address) => address.endsWith(`:${NEW_PORT}`))).toHaveLength(1);
  world.until('it is heard', () => world.leader.peers().every(({ isReachable }) => isReachable));
});

test('a peer with a different disk is not accepted as a member, despite --peers', () => {
  const world = new MetaWorld();
  write(world, 7);
  stopAll(world);
  world.port = NEW_PORT;
  const [first, ...others] = world.processes;
  for (const process of others) process.disk.restart();
  for (const process of world.processes) process.start();
  world.run(10_000);
  expect([...world.peers.values()].some(({ isLeading }) => isLeading)).toBe(false);
  expect(world.peers.get(first.name)?.problem).toMatch(
    /m2, m3 of 3 meta peers .* a different disk/,
  );
});
