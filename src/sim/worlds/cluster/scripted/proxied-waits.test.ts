/** A request that waits for another namespace holds up no other client of its proxy. */
import { expect, test } from 'vitest';
import {
  besideLargest,
  keysOf,
  LARGE_WRITES,
  MIB,
  update,
  VALUE,
} from '../../../../../test/harness/simulated/locked-memory.ts';
import { FIRST, SECOND } from '../../../../../test/harness/simulated/suspended-work.ts';

/** The others learn their need only when they have locked their own namespace. */
const WAITING = (['MSET', 'MULTI', 'SETRANGE'] as const).map(
  (it) => [it, LARGE_WRITES[it]] as const,
);

test.each(WAITING)('reads pass a large %s that waits for memory @all', (_, requests) => {
  const { world, owner, expectUnharmed } = besideLargest(false);
  const [writer, reader] = [world.connect('other', 'x1'), world.connect('other', 'x1')];
  writer.send(...requests, ['INCR', SECOND]);
  world.cluster.until(() => [...world.node().blocked.of('namespace')].length > 0);
  // The writer's own later request stays behind.
  expect(world.ask(reader, ['EXISTS', SECOND])).toBe('0');
  expect([owner.replies, writer.replies.length < requests.length]).toEqual([[], true]);
  world.cluster.until(() => writer.replies.length > requests.length);
  expect(writer.replies.slice(-2)).toEqual([expect.stringMatching(/^(OK|16000001)/), '1']);
  expectUnharmed();
});

test('small transactions that wait for memory are each executed once, and whole @all', () => {
  const { world, owner, expectUnharmed } = besideLargest(false);
  update(world, 'other', { policy: 'noeviction', maxMemoryBytes: 20 * MIB });
  const [writer, reader] = [world.connect('other', 'x1'), world.connect('other', 'x1')];
  const requests = keysOf(90).flatMap((key) => [
    ['MULTI'],
    ['INCR', FIRST],
    ['SET', key, VALUE],
    ['EXEC'],
  ]);
  writer.send(...requests);
  world.cluster.run(1500);
  expect(Number(world.ask(reader, ['GET', FIRST]))).toBeLessThan(90);
  expect(owner.replies).toEqual([]);
  world.cluster.until(() => writer.replies.length === requests.length);
  expect(world.ask(reader, ['GET', FIRST])).toBe('90');
  expectUnharmed();
});

test('many waiting writes take few connections @all', () => {
  const { world, owner, expectUnharmed } = besideLargest(false);
  const writers = keysOf(9).map(() => world.connect('other', 'x1'));
  for (const writer of writers) writer.send(...LARGE_WRITES.SETRANGE);
  world.cluster.run(2000);
  expect([owner.replies, [...world.node().blocked.of('namespace')].length]).toEqual([[], 5]);
  world.cluster.until(() => writers.every(({ replies }) => replies.length > 0));
  expect(writers.flatMap(({ replies }) => replies)).toEqual(writers.map(() => '16000001'));
  expectUnharmed();
});
