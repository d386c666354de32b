/** However a subscription changes, it does so before or after a script or transaction. */
import assert from 'node:assert/strict';
import { describe, expect, test, vi } from 'vitest';
import {
  evalOf,
  FIRST,
  spin,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const PUBLISH = "redis.call('PUBLISH', 'news', 'hello')";
const MANY = Array.from({ length: 70_000 }, (_, at) => `${at}`);
/** More than a request may hold until its end. */
const FLOOD = "for _ = 1, 17 do redis.call('PUBLISH', 'void', ARGV[1]) end";
const MEGABYTE = 'x'.repeat(2 ** 20);
const SUBSCRIBE = ['SUBSCRIBE', 'news'];

/** The last request is sent during the script, and the others before it. */
const CHANGES: Record<string, Request[]> = {
  SUBSCRIBE: [SUBSCRIBE],
  UNSUBSCRIBE: [SUBSCRIBE, ['UNSUBSCRIBE']],
  RESET: [SUBSCRIBE, ['RESET']],
  'a long SUBSCRIBE': [[...SUBSCRIBE, ...MANY]],
  'a long UNSUBSCRIBE': [SUBSCRIBE, ['UNSUBSCRIBE', 'news', ...MANY]],
  'SUBSCRIBE in MULTI': [['MULTI'], SUBSCRIBE, ['EXEC']],
  'UNSUBSCRIBE in MULTI': [['HELLO', '3'], SUBSCRIBE, ['MULTI'], ['UNSUBSCRIBE'], ['EXEC']],
};

function withSibling() {
  const world = new World();
  const { cluster } = world;
  assert(cluster.call('namespace.create', { tenant: 'slow', name: 'second' })?.ok);
  cluster.run(300);
  const sibling = () => {
    const client = cluster.connect(world.primary);
    world.ask(client, ['AUTH', 'slow/second', 'any']);
    return client;
  };
  return { world, cluster, sibling };
}

describe.each(Object.entries(CHANGES))('%s in another namespace', (way, requests) => {
  test.each([
    ['10 ms before the first message', spin(10), '', 0],
    ['30 ms before the first message', spin(30), '', 0],
    ['40 ms before the first message', spin(40), '', 0],
    ['between two messages', '', '', 50],
    ['after messages were sent early', '', FLOOD, 300],
  ])('%s', (_when, start, middle, afterMs) => {
    const { world, cluster, sibling } = withSibling();
    const subscriber = sibling();
    if (requests.length > 1) world.ask(subscriber, ...requests.slice(0, -1));
    const script = `${start} local first = ${PUBLISH} ${middle} ${spin(400)} return {first, ${PUBLISH}}`;
    const runner = world.begin([[...evalOf(script), MEGABYTE]]);
    cluster.run(afterMs);
    subscriber.send(...requests.slice(-1));
    expect(runner.replies).toEqual([]);
    world.untilEnd();
    const heard = subscriber.replies.filter((reply) => reply === 'message,news,hello').length;
    expect(runner.replies.splice(0)).toEqual([`${heard / 2},${heard / 2}`]);
    const count = world.ask(runner, ['PUBSUB', 'NUMSUB', 'news']);
    expect(count).toBe(/UNSUBSCRIBE|RESET/.test(way) ? 'news,0' : 'news,1');
  });
});

test.each(['a long SUBSCRIBE', 'SUBSCRIBE in MULTI'])('overlapping scripts starve no %s', (way) => {
  const { world, cluster, sibling } = withSibling();
  const [subscribers, requests] = [Array.from({ length: 10 }, sibling), CHANGES[way]];
  for (const [at, client] of [world.connect('slow'), sibling()].entries())
    client.send(...Array(30).fill(evalOf(`${spin(20)} ${PUBLISH} ${spin(300 - 70 * at)}`)));
  for (const subscriber of subscribers) subscriber.send(...requests);
  const isConfirmed = (reply: string): boolean => reply.startsWith('subscribe,news');
  const ms = cluster.until(() => subscribers.every(({ replies }) => replies.some(isConfirmed)));
  expect(ms).toBeLessThan(2500);
});

test.each([
  ['alone', [['PUBLISH', 'news', 'other']]],
  ['in MULTI', [['MULTI'], ['PUBLISH', 'news', 'other'], ['EXEC']]],
])('a PUBLISH %s follows all messages of a script that has sent some early', (_, requests) => {
  const { world, cluster, sibling } = withSibling();
  const [subscriber, publisher] = [sibling(), sibling()];
  world.ask(subscriber, SUBSCRIBE);
  if (requests.length > 1) world.ask(publisher, ...requests.slice(0, -1));
  world.begin([[...evalOf(`${PUBLISH} ${FLOOD} ${spin(400)} ${PUBLISH}`), MEGABYTE]]);
  cluster.until(() => subscriber.replies.length > 0);
  publisher.send(...requests.slice(-1));
  world.untilEnd();
  expect(subscriber.replies.map((it) => it.split(',')[2])).toEqual(['hello', 'hello', 'other']);
});

test.each(['SUBSCRIBE', 'UNSUBSCRIBE'])(
  'a transaction sends its messages in slices before %s',
  (name) => {
    const world = new World(undefined, 100);
    const [subscriber, client] = [world.connect('slow'), world.connect('slow')];
    world.ask(subscriber, SUBSCRIBE);
    const session = [...world.node().sessions.values()].find((it) => it.subscriptions);
    assert(session);
    const push = session.push.bind(session);
    const bySlice = new Map<number, number>();
    vi.spyOn(session, 'push').mockImplementation((write) => {
      const { checkedAtUs, sliceUs } = world.node().atomic.budget;
      bySlice.set(checkedAtUs - sliceUs, (bySlice.get(checkedAtUs - sliceUs) ?? 0) + 1);
      push(write);
    });
    const script = evalOf(`for _ = 1, 500 do ${PUBLISH} end`);
    world.ask(client, ['MULTI'], script, [name, 'news'], ['SET', FIRST, '1'], ['EXEC']);
    world.untilEnd();
    expect(subscriber.replies).toHaveLength(500);
    expect(client.replies).toEqual([]);
    expect(Math.max(...bySlice.values())).toBeLessThan(100);
  },
);
