/** Tracking of requests with very many keys, clients or prefixes. */
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const HELLO = ['HELLO', '3'];
const ON = ['CLIENT', 'TRACKING', 'ON'];
const keysOf = (length: number): string[] => Array.from({ length }, (_, at) => `{t}${at}`);
const broadcast = (prefixes: readonly string[]): string[] => [
  ...ON,
  'BCAST',
  ...prefixes.flatMap((prefix) => ['PREFIX', prefix]),
];

test('the keys of a long read are recorded in steps, and are all kept', () => {
  const world = new NodeWorld({ tickUs: 300 });
  const { tracking, suspensions } = world.cacheNode;
  const keys = keysOf(12_000);
  const client = world.connect('node', HELLO, ON);
  world.run(50);
  client.replies.length = 0;
  client.send(['EXISTS', ...keys], ['EXISTS', 'next']);
  const counts = new Set<number>();
  for (let ms = 0; ms < 300; ms++) {
    world.run(1);
    if (suspensions.isUsed) counts.add(tracking.keys);
  }
  expect(counts.size).toBeGreaterThan(2);
  expect(tracking.keys).toBe(keys.length + 1);
  world.send(['SET', keys[11_999], '1'], ['SET', 'next', '1']);
  world.run(50);
  expect(client.replies).toEqual(['0', '0', `invalidate,${keys[11_999]}`, 'invalidate,next']);
});

test.each([3000, 9000])('a write of %i keys is broadcast in steps, each key once', (count) => {
  const world = new NodeWorld({ tickUs: 300 });
  const prefixes = Array.from({ length: 30 }, (_, at) => (at < 20 ? '' : `{t}${at - 20}`));
  const clients = prefixes.map((prefix) => world.connect('node', HELLO, broadcast([prefix])));
  world.run(500);
  for (const client of clients) client.replies.length = 0;
  const { tracking } = world.cacheNode;
  const deliver = tracking.deliver.bind(tracking);
  const times = new Set<number>();
  vi.spyOn(tracking, 'deliver').mockImplementation((...args) => {
    if (world.cacheNode.atomic.isPublishing) times.add(world.cacheNode.atomic.budget.checkedAtUs);
    deliver(...args);
  });
  const keys = keysOf(count);
  world.request('MSET', ...keys.flatMap((key) => [key, '1']));
  world.run(1000);
  expect(times.size).toBeGreaterThan(10);
  for (const [at, { replies }] of clients.entries()) {
    const got = replies.flatMap((reply) => reply.split(',').slice(1));
    const wanted = keys.filter((key) => key.startsWith(prefixes[at]));
    expect(got.toSorted().join()).toBe(wanted.toSorted().join());
  }
});

test('the first prefix that overlaps another is refused', () => {
  const client = new NodeWorld().connect('node', HELLO);
  client.take();
  const prefix = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), minLength: 1, maxLength: 3 });
  const overlaps = (one: string, other: string): boolean =>
    one.startsWith(other) || other.startsWith(one);
  fc.assert(
    fc.property(prefix, fc.array(prefix, { minLength: 1, maxLength: 5 }), (known, given) => {
      const first = given.find((it, at) =>
        [known, ...given.slice(at + 1)].some((other) => overlaps(it, other)),
      );
      client.ask(['CLIENT', 'TRACKING', 'OFF'], broadcast([known]));
      expect(client.ask(broadcast(given))).toContain(first ? `Prefix '${first}' ` : '+OK');
    }),
  );
});
