/** Several reads in one turn, as a transport that decrypts delivers them. */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CLOSED } from '../../../test/harness/simulated/client.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import type { Session } from './session.ts';

function connect(world: NodeWorld) {
  const client = world.connect('node');
  world.run(5);
  return { client, session: [...world.cacheNode.sessions.values()].at(-1) ?? assert.fail() };
}

/** Puts the input in the session's space, if it offers one. Returns whether it did. */
function deliver(session: Session, text: string): boolean {
  const input = Buffer.from(text);
  const space = session.inputSpace();
  if (space === undefined) session.onData(input, 0, input.length);
  else {
    assert.ok(space.start + input.length <= space.end && space.end <= space.bytes.length);
    space.bytes.set(input, space.start);
    session.onData(space.bytes, space.start, space.start + input.length);
  }
  return space !== undefined;
}

const CLIENTS = 12;
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const read = fc.record({
  from: fc.nat(CLIENTS - 1),
  length: fc.constantFrom(1, 255, 4000, 4200, 16_400, 20_000),
  heldBack: fc.nat(20),
  blocks: fc.nat(9).map((number) => number === 0),
});

test('each client gets the replies to its own input, wherever that was put', () => {
  const world = new NodeWorld();
  const clients = Array.from({ length: CLIENTS }, () => connect(world));
  let readsInPlace = 0;
  const turn = fc.array(read, { maxLength: 30, size: 'max' });
  const property = fc.property(turn, (reads) => {
    const unsent = clients.map(() => '');
    const expected = clients.map(() => '');
    world.simulation.step(world.node, 'reads', () => {
      for (const [at, { from, length, heldBack, blocks }] of reads.entries()) {
        const value = bulk(''.padEnd(length, `${from}.${at} `));
        const wait = blocks ? 'BLPOP none 0.001\r\n' : '';
        const text = `${unsent[from]}${wait}*2\r\n${bulk('ECHO')}${value}`;
        expected[from] += `${blocks ? '*-1\r\n' : ''}${value}`;
        unsent[from] = text.slice(text.length - heldBack);
        if (deliver(clients[from].session, text.slice(0, text.length - heldBack))) readsInPlace++;
      }
      for (const [from, text] of unsent.entries()) {
        if (text !== '') deliver(clients[from].session, text);
      }
    });
    world.run(500);
    assert.deepEqual(
      clients.map(({ client }) => client.take(0)),
      expected,
    );
  });
  fc.assert(property, { numRuns: 25 });
  expect(readsInPlace).toBeGreaterThan(0);
});

test('more input after gathered input has caused an exception closes only that connection', () => {
  const world = new NodeWorld();
  const [victim, other] = [connect(world), connect(world)];
  const { table } = world.cacheNode;
  const find = table.find.bind(table);
  table.find = (bytes, start, end) => {
    if (end - start === 'BREAK'.length) throw new RangeError('injected');
    return find(bytes, start, end);
  };
  world.simulation.step(world.node, 'reads', () => {
    deliver(victim.session, 'ECHO private\r\nBREAK\r\nPING\r\n');
    deliver(other.session, 'PING\r\n');
    deliver(victim.session, 'PING\r\n');
  });
  expect([victim.client.take(), other.client.take()]).toEqual([CLOSED, '+PONG\r\n']);
});
