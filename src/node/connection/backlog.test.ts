/** Keys of requests deferred to a later turn are prefetched into memory that is then reused. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const KEYS = 30_000;
const CLIENTS = 3;
/** A turn ends after about 25 commands. */
const TICK_US = 200;

const keyOf = (number: number): string => `key:${String(number).padStart(5, '0')}`;
const valueOf = (number: number): string => `${number}`.padEnd(80, '.');

test('clients with a backlog read the values of their own keys', () => {
  const world = new NodeWorld({ tickUs: TICK_US });
  world.request('CONFIG', 'SET', 'latency-monitor-threshold', '1000');
  world.run(50);
  const { engine, defaultDomain, turn } = world.cacheNode;
  for (let number = 0; number < KEYS; number++) {
    const [key, value] = [keyOf(number), valueOf(number)].map((text) => Buffer.from(text));
    engine.set(defaultDomain, key, 0, key.length, value, 0, value.length, 0);
  }
  expect(engine.isLarge).toBe(true);
  const clients = Array.from({ length: CLIENTS }, () => world.connect('node'));
  world.run(50);
  const piece = fc.record({
    client: fc.nat(CLIENTS - 1),
    first: fc.nat(KEYS - 400),
    count: fc.integer({ min: 1, max: 400 }),
    pauseMs: fc.nat(20),
  });
  let wasPressed = false;
  fc.assert(
    fc.property(fc.array(piece, { minLength: 4 }), (pieces) => {
      const expected = clients.map(() => '');
      for (const { client, first, count, pauseMs } of pieces) {
        const numbers = Array.from({ length: count }, (_, at) => first + at);
        expected[client] += numbers.map((number) => `$80\r\n${valueOf(number)}\r\n`).join('');
        clients[client].send(...numbers.map((number) => ['GET', keyOf(number)]));
        world.run(pauseMs);
        wasPressed ||= turn.isOverloaded;
      }
      world.run(4000);
      expect(clients.map((client) => client.take(0))).toEqual(expected);
    }),
    { numRuns: 30 * EFFORT },
  );
  expect(wasPressed).toBe(true);
});
