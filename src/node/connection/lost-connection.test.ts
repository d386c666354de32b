import { expect, test } from 'vitest';
import { SimWorld } from '../../../test/harness/simulated/world.ts';
import { LostConnection } from './lost-connection.ts';

const ADDRESS = { host: 'client', port: 1 };

test.each([
  ['after 30 s', false, [0, 1]],
  ['only once if it was closed earlier', true, [1, 1]],
])('a lost connection reports its close %s', (_, isClosedEarly, counts) => {
  const world = new SimWorld();
  let closes = 0;
  world.spawn('node', ({ timers }) => {
    const lost = new LostConnection({ local: ADDRESS, remote: ADDRESS }, timers, () => closes++);
    if (isClosedEarly) for (const end of ['close', 'destroy'] as const) lost[end]();
    return lost;
  });
  world.run(29_000);
  const before = closes;
  world.run(2000);
  expect([before, closes]).toEqual(counts);
});
