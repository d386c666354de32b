/** A command yields while it passes elements that it does not return or change. */
import { expect, test, vi } from 'vitest';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';
import { ITEMS_AT_ONCE } from '../../exec/work.ts';

const COUNT = 30_000;
const NAMES = Array.from({ length: COUNT }, (_, at) => `${at}`);

/** The most elements that a cursor reads between two readings of the clock, and the reply. */
function longestWalk(world: NodeWorld, request: string): [number, string] {
  const { engine, runtime } = world.cacheNode;
  const { hash, list, set, sortedSet } = engine.collections;
  let [reads, most] = [0, 0];
  const now = runtime.clock.monotonicUs;
  vi.spyOn(runtime.clock, 'monotonicUs').mockImplementation(() => {
    reads = 0;
    return now();
  });
  for (const cursor of [hash, list, set, sortedSet]) {
    const own = cursor as unknown as { read(at: number): void };
    const read = own.read.bind(own);
    own.read = (at) => {
      most = Math.max(most, ++reads);
      read(at);
    };
  }
  const { replies } = world.mainClient;
  replies.length = 0;
  world.send(request.split(' '));
  world.until(() => replies.length > 0);
  return [most, replies[0]];
}

test.each([
  ['LPOP k 29000', ['RPUSH', 'k', ...NAMES]],
  ['LMPOP 1 k RIGHT COUNT 29000', ['RPUSH', 'k', ...NAMES]],
  ['BLMPOP 0 1 k LEFT COUNT 29000', ['RPUSH', 'k', ...NAMES]],
  ['SPOP k 29000', ['SADD', 'k', ...NAMES]],
  ['ZPOPMAX k 29000', ['ZADD', 'k', ...NAMES.flatMap((name) => ['1', name])]],
])('%s measures its reply in steps', (request, fill) => {
  const world = new NodeWorld({ tickUs: 100 });
  world.send(fill);
  world.run(2000);
  world.cacheNode.settings.outputBytesMax = 1024 ** 2;
  world.cacheNode.settingsChanged();
  const [most, reply] = longestWalk(world, request);
  expect(reply.split(',').length).toBeGreaterThanOrEqual(29_000);
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThan(2 * ITEMS_AT_ONCE);
});

test.each(['HGETALL k', 'HKEYS k', 'HRANDFIELD k', 'HRANDFIELD k 5', 'HRANDFIELD k -2'])(
  '%s skips expired fields in steps',
  (request) => {
    const world = new NodeWorld({ tickUs: 100 });
    world.send(
      ['HSETEX', 'k', 'PX', '3000', 'FIELDS', `${COUNT}`, ...NAMES.flatMap((name) => [name, '1'])],
      ['HKEYS', 'k'],
    );
    world.until(() => world.mainClient.replies.length === 2);
    const last = world.mainClient.replies[1].split(',').at(-1) ?? '';
    world.send(['HPERSIST', 'k', 'FIELDS', '1', last], ['CLIENT', 'PAUSE', '60000', 'WRITE']);
    world.run(5000);
    const [most, reply] = longestWalk(world, request);
    expect(reply).toMatch(new RegExp(`^${last}(,1|,${last})?$`));
    expect(most).toBeGreaterThan(0);
    expect(most).toBeLessThan(ITEMS_AT_ONCE);
  },
);

test('LREM removes its first matches before it has found the last, and sends one event', () => {
  const world = new NodeWorld({ tickUs: 100 });
  world.send(
    ['RPUSH', 'k', ...NAMES.map(() => 'a')],
    ['CONFIG', 'SET', 'notify-keyspace-events', 'KA'],
  );
  world.run(2000);
  const subscriber = world.connect('node', ['SUBSCRIBE', '__keyspace@0__:k']);
  world.run(50);
  const { list } = world.cacheNode.engine.collections;
  const removals = vi.spyOn(Object.getPrototypeOf(list), 'remove');
  expect(longestWalk(world, 'LREM k 0 a')[1]).toBe(`${COUNT}`);
  expect(removals.mock.calls[0][0]).toBeLessThan(ITEMS_AT_ONCE);
  removals.mockRestore();
  world.run(50);
  expect(subscriber.replies.slice(1).map((reply) => reply.split(',')[2])).toEqual(['lrem', 'del']);
});
