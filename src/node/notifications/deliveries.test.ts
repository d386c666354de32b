/** A message of many bytes in total is sent in steps. */
import { expect, test, vi } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { ORIGINS } from '../access/origin.ts';

const MESSAGE = 'm'.repeat(150_000);
const PATTERNS = Array.from({ length: 40 }, (_, at) => `n[e${at}]ws`);

function begin() {
  const world = new NodeWorld({ tickUs: 300 });
  const clients = PATTERNS.map((pattern) => world.connect('node', ['PSUBSCRIBE', pattern]));
  world.run(500);
  for (const client of clients) client.replies.length = 0;
  const [publisher, ...subscribers] = world.cacheNode.sessions.values();
  return { world, clients, publisher, subscribers };
}

test.each([
  ['a client', ['PUBLISH', 'news']],
  ['another node', ['DELIVER', '0', 'ALL', 'news']],
])('a large message from %s is encoded once, and keeps its order', (_, request) => {
  const { world, clients, publisher, subscribers } = begin();
  if (request[0] === 'DELIVER') vi.spyOn(publisher, 'origin', 'get').mockReturnValue(ORIGINS.node);
  const shared = subscribers.map((session) => vi.spyOn(session, 'pushShared'));
  const blocked = vi.spyOn(publisher, 'block');
  world.send([...request, MESSAGE], [...request, 'next']);
  world.run(1000);
  expect(world.mainClient.replies).toEqual(['40', '40']);
  // Steps would need the namespace lock, or a local message could overtake it.
  expect(blocked.mock.calls).toEqual(request[0] === 'DELIVER' ? [] : [[{ reason: 'steps' }]]);
  expect(new Set(shared.map(({ mock }) => mock.calls[0][0])).size).toBe(1);
  expect(clients.map(({ replies }) => replies.map((it) => it.replace(MESSAGE, 'long')))).toEqual(
    PATTERNS.map((pattern) => [`pmessage,${pattern},news,long`, `pmessage,${pattern},news,next`]),
  );
});

test('a client that leaves its subscriptions midway gets no message afterwards', () => {
  const { world, clients, subscribers } = begin();
  const [first, last] = [subscribers[0], subscribers[39]];
  vi.spyOn(first, 'pushShared').mockImplementation(() => world.cacheNode.pubSub.leave(last));
  world.request('PUBLISH', 'news', MESSAGE);
  world.run(1000);
  expect([clients[38].replies.length, clients[39].replies.length]).toEqual([1, 0]);
});
