/** Keys of requests that wait for another turn are looked up ahead, in memory that is then reused. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { encodeRequest } from '../../base/resp/index.ts';
import { OutputBuffer, type Connection } from '../../base/runtime/index.ts';
import { NodeWorld } from '../test-support.ts';

const KEYS = 30_000;
const CLIENTS = 3;
/** A turn ends after about 25 commands. */
const LOOK_US = 200;

const keyOf = (number: number): string => `key:${String(number).padStart(5, '0')}`;
const valueOf = (number: number): string => `${number}`.padEnd(80, '.');

test('clients with a backlog read the values of their own keys', () => {
  const world = new NodeWorld({ lookUs: LOOK_US });
  world.ask('CONFIG', 'SET', 'latency-monitor-threshold', '1000');
  world.run(50);
  const { engine, defaultDomain, turn } = world.cacheNode;
  for (let number = 0; number < KEYS; number++) {
    const [key, value] = [keyOf(number), valueOf(number)].map((text) => Buffer.from(text));
    engine.set(defaultDomain, key, 0, key.length, value, 0, value.length, 0);
  }
  expect(engine.isLarge).toBe(true);
  const clients: Connection[] = [];
  const replies = Array.from({ length: CLIENTS }, (): string[] => []);
  for (const [at, own] of replies.entries()) world.connect(own, (it) => (clients[at] = it));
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
      const expected = replies.map(() => '');
      for (const { client, first, count, pauseMs } of pieces) {
        const output = new OutputBuffer();
        for (let number = first; number < first + count; number++) {
          encodeRequest(output, ['GET', keyOf(number)]);
          expected[client] += `$80\r\n${valueOf(number)}\r\n`;
        }
        clients[client].send(output);
        world.run(pauseMs);
        wasPressed ||= turn.isPressed;
      }
      world.run(4000);
      expect(replies.map((own) => own.splice(0).join(''))).toEqual(expected);
    }),
    { numRuns: 30 * EFFORT },
  );
  expect(wasPressed).toBe(true);
});
