/** Limits on the buffers of connections that several clients or tenants share. */
import { expect, test } from 'vitest';
import { FIRST, World } from '../../../../../test/harness/simulated/suspended-work.ts';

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
