import { expect, test } from 'vitest';
import type { Simulation } from '../../sim/index.ts';
import { CacheNode } from '../node.ts';
import { WarmUp, type MakeNode } from './warm-up.ts';
import { SimWorld } from '../../../test/harness/simulated/world.ts';

const makeNode: MakeNode = (...given) => new CacheNode(...given);

/** A process that runs only the warm-up. */
function warmingUp(
  isPaused?: () => boolean,
  make = makeNode,
): {
  simulation: Simulation;
  warmUp: WarmUp;
  isOver: () => boolean;
} {
  const world = new SimWorld();
  let isOver = false;
  // The process's own network must not be used.
  const network = { listen: () => expect.unreachable(), connect: () => expect.unreachable() };
  const warmUp = world.spawn(
    'node',
    (runtime) => new WarmUp({ ...runtime, network }, make, () => (isOver = true), isPaused),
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

test.each([
  [3_000_000, 6],
  [Infinity, 0],
])('after a pause until %d µs, it ends with %i moves', (untilUs, rounds) => {
  let isPaused = true;
  const { simulation, warmUp, isOver } = warmingUp(() => isPaused);
  simulation.queue.runUntil(Math.min(untilUs, 20_000_000));
  expect(warmUp.rounds).toBe(0);
  isPaused = false;
  simulation.queue.runUntil(30_000_000);
  expect([warmUp.rounds, isOver()]).toEqual([rounds, true]);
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

test('its scripts are executed, not redirected or refused', () => {
  const nodes: CacheNode[] = [];
  const { simulation } = warmingUp(undefined, (...given) => {
    const node = new CacheNode(...given);
    nodes.push(node);
    return node;
  });
  simulation.queue.runUntil(5_000_000);
  const evals = nodes[0].table.all().find(({ fullName }) => fullName === 'eval');
  expect(evals).toMatchObject({ calls: 4, rejected: 0, failed: 0 });
});
