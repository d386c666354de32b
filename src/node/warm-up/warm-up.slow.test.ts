import { expect, test } from 'vitest';
import type { Simulation } from '../../sim/index.ts';
import { CacheNode } from '../node.ts';
import { WarmUp, type MakeNode } from './warm-up.ts';
import { SimWorld } from '../../../test/harness/simulated/world.ts';

const makeNode: MakeNode = (...given) => new CacheNode(...given);

/** A process that runs only the warm-up. */
function warmingUp(): { simulation: Simulation; warmUp: WarmUp; isOver: () => boolean } {
  const world = new SimWorld();
  let isOver = false;
  // The process's own network must not be used.
  const network = { listen: () => expect.unreachable(), connect: () => expect.unreachable() };
  const warmUp = world.spawn(
    'node',
    (runtime) => new WarmUp({ ...runtime, network }, makeNode, () => (isOver = true)),
  );
  world.run(1);
  return { simulation: world.simulation, warmUp, isOver: () => isOver };
}

test('shards switch over six times under load, and no activity remains afterwards', () => {
  const { simulation, warmUp, isOver } = warmingUp();
  simulation.queue.runUntil(5_000_000);
  expect(warmUp.rounds).toBe(6);
  expect(isOver()).toBe(true);
  // The stopped nodes leave no recurring timers.
  simulation.queue.runUntil(20_000_000);
  const { steps } = simulation;
  simulation.queue.runUntil(60_000_000);
  expect(simulation.steps).toBe(steps);
});

test('the warm-up can be stopped at any point', () => {
  for (const atMs of [0, 15, 40, 150, 300, 500, 700]) {
    const { simulation, warmUp, isOver } = warmingUp();
    simulation.queue.runUntil(1000 + atMs * 1000);
    warmUp.stop();
    warmUp.stop();
    simulation.queue.runUntil(10_000_000);
    expect(isOver()).toBe(true);
  }
});
