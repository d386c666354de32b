/** What a node reports about a long request, and about the clients that wait for it. */
import { expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  incr,
  spin,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const longScript = (ms: number, last = 'return 1') => evalOf(`${incr(1)} ${spin(ms)} ${last}`);

test('requests behind a lock on one connection are sampled, each from its own arrival', () => {
  const world = new World();
  const client = world.connect('slow');
  world.begin([longScript(3000)]);
  let sent = 0;
  for (; world.node().suspensions.isUsed; sent++) {
    client.send(['GET', FIRST]);
    world.cluster.run(20);
  }
  world.untilEnd();
  const { timings } = world.node().requestTimes.get;
  expect(client.replies).toHaveLength(sent);
  expect(timings.count / sent).toBeCloseTo(1 / 8, 1);
  expect(timings.quantileUs(0.2)).toBeLessThan(1_200_000);
  expect(timings.quantileUs(0.8)).toBeGreaterThan(1_800_000);
});
