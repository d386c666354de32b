/** All machines of a group get other addresses: their disks are whole, and so is the group. */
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

test('a group goes on where all of its peers have other addresses', () => {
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
  // Then they are known to whoever is started, whatever it is told.
  write(world, 8);
  const [first] = world.processes;
  first.kill();
  world.peers.delete(first.name);
  world.run(3000);
  first.start();
  world.until('it is back', () => world.leader.peers().every(({ isReachable }) => isReachable));
  expect(read(world)).toBe('8');
});

test('one that is elsewhere is found by what it says, and the others need no word of it', () => {
  const world = new MetaWorld();
  const { leader } = world;
  const process = world.processes.find(({ name }) => name !== leader.name);
  if (process === undefined) throw new Error('nobody follows');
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

test('a place where another disk answers is nobody’s, whatever --peers says', () => {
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
