/** Scripts that follow each other without a gap starve neither Pub/Sub nor expiry. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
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
