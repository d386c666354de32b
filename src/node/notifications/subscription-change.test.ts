/** Very many subscriptions change in steps, but take effect at one moment. */
import { describe, expect, test, vi } from 'vitest';
import type { SimClient } from '../../../test/harness/simulated/client.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { SimWorld } from '../../../test/harness/simulated/world.ts';
import type { KnownUser } from '../access/index.ts';

const NAMES = Array.from({ length: 5000 }, (_, at) => `{t}${at}`);
const [EARLY, LATE] = [NAMES[0], NAMES[4999]];
const KINDS = [
  ['subscribe', 'unsubscribe', 'publish', 'channel'],
  ['psubscribe', 'punsubscribe', 'publish', 'pattern'],
  ['ssubscribe', 'sunsubscribe', 'spublish', 'shardChannel'],
] as const;

describe.each(KINDS)('%s of very many names @all', (subscribe, unsubscribe, publish, kind) => {
  const begin = () => {
    const world = new NodeWorld();
    const { pubSub, sessions, turn, runtime } = world.cacheNode;
    const schedule = turn.schedule.bind(turn);
    const change = pubSub.change.bind(pubSub);
    const client = world.connect('node');
    const [session] = sessions.values();
    const receivers = (name: string): string => world.mainClient.ask([publish, name, 'm']).trim();
    /** Sends the request, and calls `act` when it has handled `EARLY` but not `LATE`. */
    const during = (request: readonly string[], act: () => void, stepsBefore = 4): void => {
      let [steps, isHeld] = [0, true];
      const isStopped = (): boolean => isHeld && steps === stepsBefore;
      // Virtual time advances only while no slice is due.
      turn.schedule = (tenant, task) => {
        if (isStopped()) runtime.timers.after(1, () => schedule(tenant, task));
        else schedule(tenant, task);
      };
      pubSub.change = (...args) => {
        pubSub.change = change;
        const read = change(...args) ?? expect.unreachable();
        return {
          ...read,
          *write(reply, space) {
            for (const _ of read.write(reply, space)) {
              steps++;
              do yield;
              while (isStopped());
            }
          },
        };
      };
      client.send(request);
      world.run(100);
      expect(steps).toBe(stepsBefore);
      act();
      isHeld = false;
      world.run(100);
    };
    const isEmpty = (): boolean => pubSub.audienceOf(session) === undefined;
    return { world, client, receivers, during, isEmpty, pubSub };
  };
  const messagesIn = ({ replies }: SimClient): number[] =>
    replies.flatMap((reply, at) => (reply.includes('message') ? [at] : []));

  test('is confirmed in order, and is not visible before', () => {
    const { world, client, receivers, during, isEmpty } = begin();
    client.ask([subscribe, '{t}old']);
    client.replies.length = 0;
    during([subscribe, ...NAMES, EARLY], () => {
      expect([EARLY, LATE, '{t}old'].map(receivers)).toEqual([':0', ':0', ':1']);
      expect(world.mainClient.ask(['PUBSUB', 'NUMPAT'])).toBe(`:${kind === 'pattern' ? 1 : 0}\r\n`);
      expect(world.mainClient.ask(['PUBSUB', 'CHANNELS'])).not.toContain(EARLY);
    });
    expect(messagesIn(client)).toEqual([0]);
    expect(client.replies.splice(0).slice(1)).toEqual([
      ...NAMES.map((name, at) => `${subscribe},${name},${at + 2}`),
      `${subscribe},${EARLY},5001`,
    ]);
    // It first copies the present names, in 10 steps.
    const stillBoth = (): void => expect([EARLY, LATE].map(receivers)).toEqual([':1', ':1']);
    during([unsubscribe, ...NAMES, '{t}never'], stillBoth, 14);
    expect([EARLY, LATE, '{t}old'].map(receivers)).toEqual([':0', ':0', ':1']);
    expect(messagesIn(client)).toEqual([0, 1, 5003]);
    expect(client.replies.slice(2, -1)).toEqual([
      ...NAMES.map((name, at) => `${unsubscribe},${name},${5000 - at}`),
      `${unsubscribe},{t}never,1`,
    ]);
    client.ask([unsubscribe]);
    expect(isEmpty()).toBe(true);
  });

  test('keeps names that are subscribed again while they are cleaned up', () => {
    const { world, client, receivers, pubSub } = begin();
    client.send([subscribe, ...NAMES], [unsubscribe], [subscribe, LATE], [subscribe, ...NAMES]);
    client.send(['RESET'], [subscribe, ...NAMES], ['PING']);
    world.run(500);
    expect(client.replies).toHaveLength(4 * NAMES.length + 3);
    expect(client.replies[2 * NAMES.length - 1]).toBe(`${unsubscribe},${LATE},0`);
    expect(client.replies.at(-1)).toBe('pong,');
    expect([EARLY, LATE].map(receivers)).toEqual([':1', ':1']);
    expect(pubSub.count(kind)).toBe(NAMES.length);
  });

  test('checks the permissions again, and leaves nothing behind after a disconnection', () => {
    const { world, client, during, isEmpty } = begin();
    const reviewed = vi.spyOn(world.cacheNode, 'rightsChanged');
    during([subscribe, ...NAMES], () => {});
    expect(reviewed).not.toHaveBeenCalled();
    client.ask(['RESET']);
    world.run(200);
    const session = [...world.cacheNode.sessions.values()].at(-1);
    const record = { tenant: 'default', name: 'app' } as KnownUser['record'];
    during([subscribe, ...NAMES], () => session?.setUser({ record, access: undefined }));
    expect(reviewed).toHaveBeenCalledOnce();
    client.ask(['RESET']);
    world.run(200);
    during([subscribe, ...NAMES], () => client.use((connection) => connection.close()));
    world.run(200);
    expect(isEmpty()).toBe(true);
  });
});

test.each(KINDS)('%s takes steps on a standalone node too', (subscribe, unsubscribe, publish) => {
  const world = new SimWorld();
  world.addMember('node', 'standalone');
  world.run(100);
  const { pubSub } = world.cacheNodes.get('node') ?? expect.unreachable();
  const change = vi.spyOn(pubSub, 'change');
  const [client, publisher] = [world.connect('node'), world.connect('node')];
  for (const name of [subscribe, unsubscribe]) {
    client.send([name, ...NAMES]);
    world.run(200);
    expect(client.replies.splice(0)).toHaveLength(NAMES.length);
    expect(change).toHaveLastReturnedWith(expect.objectContaining({ isEffectiveLast: true }));
    expect(publisher.ask([publish, LATE, 'm'])).toBe(name === subscribe ? ':1\r\n' : ':0\r\n');
    client.replies.length = 0;
  }
});

describe.each(KINDS)('%s with muted replies', (subscribe, unsubscribe, publish) => {
  test.each([subscribe, unsubscribe])('%s keeps the earlier pushes of its pipeline', (name) => {
    const client = new NodeWorld().connect('node');
    client.ask(['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON'], ['GET', EARLY], [subscribe, EARLY]);
    client.replies.length = 0;
    client.ask(
      ['CLIENT', 'REPLY', 'OFF'],
      ['SET', EARLY, '1'],
      [publish, EARLY, 'm'],
      [name, LATE],
      [name, LATE],
      ['CLIENT', 'REPLY', 'ON'],
    );
    const kinds = client.replies.map((reply) =>
      reply.split(',')[0].replace(/^.?message/, 'message'),
    );
    expect(kinds).toEqual(['invalidate', 'message', name, name, 'OK']);
  });
});

test.each([['RESET'], ['HELLO', '2']])(
  'a message precedes the reply to a later %s',
  (...request) => {
    const client = new NodeWorld().connect('node');
    client.ask(['HELLO', '3'], ['SUBSCRIBE', EARLY]);
    client.replies.length = 0;
    client.ask(['PUBLISH', EARLY, 'm'], request);
    expect(client.replies).toEqual(['1', `message,${EARLY},m`, expect.anything()]);
  },
);

test('very many patterns are refused before they are compiled if they exceed max-input', () => {
  const world = new NodeWorld();
  const { settings, pubSub } = world.cacheNode;
  Object.assign(settings, { inputBytesMax: 4 * 1024 ** 2 });
  const patterns = NAMES.slice(0, 600).map((name) => name + '[a]'.repeat(300));
  expect(world.mainClient.ask(['PSUBSCRIBE', ...patterns])).toContain('max-input');
  expect(pubSub.count('pattern')).toBe(0);
  expect(world.mainClient.ask(['PSUBSCRIBE', ...patterns.slice(0, 200)])).toContain(':200\r\n');
});
