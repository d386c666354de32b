import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { findViolation, TURNS, World, worldOf } from './world.ts';

test('the invariants hold through crashes, partitions and membership changes', () => {
  for (let seed = 1; seed <= 25 * EFFORT; seed++) {
    expect(findViolation(worldOf(seed), TURNS), `seed ${seed}`).toBeUndefined();
  }
}, 60_000);

test('the invariants hold under any mix of faults', () => {
  const troubles = fc.record({
    loss: fc.nat(200),
    repeat: fc.nat(300),
    reorder: fc.nat(500),
    crash: fc.nat(20),
    cut: fc.nat(10),
    change: fc.nat(30),
    transfer: fc.nat(20),
    snapshot: fc.nat(60),
    damage: fc.nat(500),
    pause: fc.nat(20),
    stall: fc.nat(20),
    slow: fc.nat(900),
    burst: fc.nat(40),
  });
  fc.assert(
    fc.property(troubles, fc.nat(), fc.integer({ min: 1, max: 5 }), (rough, seed, voters) => {
      const world = { seed, peers: 5, voters, roughness: rough };
      expect(findViolation(world, 600)).toBeUndefined();
    }),
    { numRuns: 15 * EFFORT },
  );
}, 60_000);

test('a leader with a late tick counts as stalled, even if it took other steps', () => {
  const messages = { loss: 13, repeat: 92, reorder: 126 };
  const peers = { crash: 0, cut: 1, change: 6, transfer: 0, pause: 4, burst: 1 };
  const disks = { snapshot: 1, damage: 0, stall: 1, slow: 0 };
  const roughness = { ...messages, ...peers, ...disks };
  expect(
    findViolation({ seed: 1_319_830_597, peers: 5, voters: 4, roughness }, 600),
  ).toBeUndefined();
});

test('the same seed gives the same run', () => {
  const [first, second] = [1, 2].map(() => {
    const world = new World(worldOf(7));
    world.run(TURNS);
    return { nowUs: world.nowUs, states: world.peers.map(({ machine }) => machine.commands) };
  });
  expect(second).toEqual(first);
});
