/** Limits on the buffers of connections that several clients or tenants share. */
import { expect, test } from 'vitest';
import { CLOSED } from '../../../../../test/harness/simulated/client.ts';
import { FIRST, SECOND, World } from '../../../../../test/harness/simulated/suspended-work.ts';

test("a tenant that fills the connection to a slow node drops no other's message", () => {
  const world = new World();
  const { cluster, primary } = world;
  const slow = cluster.nodeOf(FIRST, 'replica');
  const [flooder, publisher] = [world.connect('slow'), world.connect('other')];
  const subscriber = world.connect('other', slow);
  world.ask(subscriber, ['SUBSCRIBE', 'news']);
  const heal = cluster.cutOff(primary, [slow]);
  world.ask(flooder, ...Array.from({ length: 50_010 }, () => ['PUBLISH', 'flood', '']));
  world.ask(publisher, ['PUBLISH', 'news', 'text']);
  const lost = [1, 2].map((tenant) => world.node().cluster?.publications.lostOf(tenant));
  expect(lost[0]).toBeGreaterThanOrEqual(10);
  expect(lost[1]).toBe(0);
  heal();
  cluster.until(() => subscriber.replies.length > 0);
  expect(subscriber.replies).toEqual(['message,news,text']);
});

test("above max-input, a node closes a proxy's shared connection like a client's", () => {
  const world = new World((options) => ({
    ...options,
    settings: { ...options.settings, inputBytesMax: 1024 ** 2 },
  }));
  const { cluster } = world;
  const [first, writer, reader] = [0, 1, 2].map(() => world.connect('slow', 'x1'));
  world.ask(reader, ['SET', SECOND, 'old']);
  const heal = cluster.cutOff('x1', [world.primary]);
  first.send(['SET', FIRST, 'x'.repeat(2_000_000)]);
  cluster.run(100);
  writer.send(['SET', SECOND, 'new']);
  reader.send(['GET', SECOND]);
  cluster.run(20);
  heal();
  cluster.until(() => [first, writer, reader].every(({ replies }) => replies.length > 0));
  expect(first.replies).toEqual([expect.stringContaining('max-input')]);
  expect([writer.replies, reader.replies]).toEqual([[CLOSED], ['old']]);
});
