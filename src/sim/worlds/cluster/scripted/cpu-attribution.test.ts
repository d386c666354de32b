/** The CPU time of long work counts against its own tenant. */
import { expect, test } from 'vitest';
import { FIRST, WORK, World } from '../../../../../test/harness/simulated/suspended-work.ts';

const WAYS = [{ ms: 300 }, { ms: 3500 }, { ms: 3500, host: 'x1' }];
const CASES = Object.entries(WORK).flatMap(([kind, workOf]) =>
  WAYS.map(({ ms, host }) => ({ kind, workOf, ms, host })),
);

test.each(CASES)('a $kind of $ms ms through $host', ({ workOf, ms, host }) => {
  const world = new World();
  const [runner, neighbor] = [world.connect('slow', host), world.connect('other')];
  world.cluster.run(2300);
  runner.send(...workOf(ms));
  for (let passedMs = 0; passedMs < ms + 3000; passedMs += 100) {
    neighbor.send(['GET', FIRST]);
    world.cluster.run(100);
  }
  const tenantOf = (name: string) => world.node().cluster?.tenants.named(name);
  expect(tenantOf('slow')?.cpuUs).toBeGreaterThan(ms * 900);
  expect(tenantOf('other')?.cpuUs).toBeLessThan(ms * 50);
  expect(tenantOf('slow')).toMatchObject({ isActive: false, cpuUsPerSecond: 0 });
});
