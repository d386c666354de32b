/** Scripts that follow each other without a gap starve neither Pub/Sub nor expiry. */
import assert from 'node:assert/strict';
import { expect, test, vi } from 'vitest';
import { evalOf, spin, World } from '../../../../../test/harness/simulated/suspended-work.ts';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';

const SCRIPT_MS = 300;
const PUBLISH = "redis.call('PUBLISH', 'news', 'hello')";

/** Keeps the client's namespace locked for about ten seconds. */
function loop(client: SimClient, ms: number, start = ''): void {
  client.send(...Array.from({ length: 10_000 / ms }, () => evalOf(`${start} ${spin(ms)}`)));
}

function besidePublishers(): World {
  const world = new World();
  const { cluster } = world;
  for (const [at, name] of ['second', 'third'].entries()) {
    assert(cluster.call('namespace.create', { tenant: 'slow', name })?.ok);
    cluster.run(300);
    const client = cluster.connect(world.primary);
    world.ask(client, ['AUTH', `slow/${name}`, 'any']);
    loop(client, SCRIPT_MS - 70 * at, PUBLISH);
  }
  cluster.run(500);
  return world;
}

test.each([
  ['PUBLISH other x', 100],
  ['PUBSUB NUMSUB news', 100],
  ['SUBSCRIBE other', 3 * SCRIPT_MS],
])("beside its tenant's publishing scripts, %s waits at most %d ms", (command, msMax) => {
  const world = besidePublishers();
  for (let round = 0; round < 5; round++, world.cluster.run(130)) {
    const client = world.connect('slow');
    client.send(command.split(' '));
    expect(world.cluster.until(() => client.replies.length > 0)).toBeLessThan(msMax);
  }
});

test('a subscription waits for a script that has counted the subscribers', () => {
  const world = new World();
  for (let round = 0; round < 2; round++) {
    const subscriber = world.connect('slow');
    const runner = world.begin([evalOf(`local count = ${PUBLISH} ${spin(500)} return count`)]);
    expect(world.ask(subscriber, ['SUBSCRIBE', 'news'])).toBe('subscribe,news,1');
    world.untilEnd();
    expect([runner.replies, subscriber.replies]).toEqual([[`${round}`], []]);
  }
});

test.each([1, 2])(
  'scripts of %d namespaces see no subscription change, and starve none',
  (spaces) => {
    const world = new World();
    const { cluster } = world;
    assert(cluster.call('namespace.create', { tenant: 'slow', name: 'second' })?.ok);
    cluster.run(300);
    const subscriber = world.connect('slow');
    const count = "redis.call('PUBSUB', 'NUMSUB', 'news')[2]";
    const runners = [0, 1, 2].map((at) => {
      const client = cluster.connect(world.primary);
      world.ask(client, ['AUTH', at < spaces - 1 ? 'slow/second' : 'slow', 'any']);
      return client;
    });
    loop(world.connect('other'), 170);
    for (const [at, client] of runners.entries()) {
      const script = evalOf(
        `local count = ${count} ${spin(100 + 30 * at)} return ${count} - count`,
      );
      client.send(...Array.from({ length: 20 }, () => script));
    }
    for (let round = 0; round < 6; round++, cluster.run(130)) {
      subscriber.send([round % 2 === 0 ? 'SUBSCRIBE' : 'UNSUBSCRIBE', 'news']);
      expect(cluster.until(() => subscriber.replies.length > round)).toBeLessThan(1200);
    }
    cluster.until(() => runners.every(({ replies }) => replies.length === 20));
    expect(new Set(runners.flatMap(({ replies }) => replies))).toEqual(new Set(['0']));
  },
);

test('many waiting subscribers are each woken only a few times', () => {
  const world = new World();
  const subscribers = Array.from({ length: 60 }, () => world.connect('slow'));
  world.begin([evalOf(`${PUBLISH} ${spin(300)}`)]);
  for (const client of subscribers) client.send(['SUBSCRIBE', 'news']);
  using scheduled = vi.spyOn(world.node().turn, 'schedule');
  world.cluster.until(() => subscribers.every(({ replies }) => replies.length === 1));
  expect(scheduled.mock.calls.length).toBeLessThan(5 * subscribers.length);
});

test('a subscriber that leaves while it waits holds back no script', () => {
  const world = besidePublishers();
  const { cluster } = world;
  const [client, operator] = [world.connect('slow'), cluster.connect(world.primary)];
  for (let afterMs = 100; afterMs < 2 * SCRIPT_MS; afterMs += 70) {
    const subscriber = world.connect('slow');
    const id = world.ask(subscriber, ['CLIENT', 'ID']);
    subscriber.send(['SUBSCRIBE', 'other']);
    cluster.run(afterMs);
    expect(world.ask(operator, ['CLIENT', 'KILL', 'ID', id])).toBe('1');
    expect(world.ask(client, evalOf('return 7'))).toBe('7');
  }
});

test("a proxy's first subscriber of keyspace events misses none during a publishing script", () => {
  const world = new World();
  const { cluster } = world;
  assert(cluster.call('namespace.create', { tenant: 'slow', name: 'second' })?.ok);
  cluster.run(300);
  Object.assign(world.node().settings, { keyspaceEvents: 'E$' });
  world.node().settingsChanged();
  const [subscriber, writer] = [world.connect('slow', 'x1'), cluster.connect(world.primary)];
  world.ask(writer, ['AUTH', 'slow/second', 'any']);
  const runner = world.begin([evalOf(`redis.call('SET', KEYS[1], 1) ${PUBLISH} ${spin(4000)}`)]);
  world.ask(subscriber, ['SUBSCRIBE', '__keyevent@0__:set']);
  world.ask(writer, ['SET', '{t}key', '1']);
  cluster.run(100);
  expect([runner.replies, subscriber.replies]).toEqual([[], ['message,__keyevent@0__:set,{t}key']]);
});

test.each([
  ['keys', 'expired', (key: string) => ['SET', key, '1', 'PX', '500']],
  [
    'fields',
    'expiredFields',
    (key: string) => ['HSETEX', key, 'PX', '500', 'FIELDS', '1', 'f', '1'],
  ],
] as const)('%s expire between the scripts of their namespace', (_, counter, write) => {
  const world = new World();
  const client = world.connect('slow');
  world.ask(client, ...Array.from({ length: 2000 }, (_none, at) => write(`{t}${at}`)));
  for (const looper of [client, world.connect('slow')]) loop(looper, SCRIPT_MS);
  world.cluster.run(500 + 3 * SCRIPT_MS);
  expect(world.node().cluster?.tenants.numbered(1)?.[counter]).toBe(2000);
});
