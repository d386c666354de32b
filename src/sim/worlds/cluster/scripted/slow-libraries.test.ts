/** Checking a library delays no other tenant, at a node or at a proxy. */
import { expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  spin,
  WAIT_MS_MAX,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import { slotOfText } from '../parts.ts';
import { createTenants } from '../tenants.ts';

const load = (name: string) => [
  'FUNCTION',
  'LOAD',
  `#!lua name=${name}\n${spin(200)} redis.register_function('${name}', function() return 7 end)`,
];

test.each(
  ['a node', 'a proxy'].flatMap((place) => [false, true].map((oneShard) => ({ place, oneShard }))),
)('three clients load slow libraries at $place; one shard: $oneShard', ({ place, oneShard }) => {
  const world = new World(undefined, undefined, oneShard ? { slot: slotOfText(FIRST) } : {});
  const { cluster } = world;
  const host = place === 'a proxy' ? 'x1' : world.primary;
  const other = world.connect('other', host);
  const clients = ['a', 'b', 'c'].map((name) => ({ name, client: world.connect('slow', host) }));
  for (const { name, client } of clients)
    client.send(['INCR', `${FIRST}${name}`], load(name), ['INCR', `${FIRST}${name}`]);
  const waitsMs = Array.from({ length: 60 }, () => {
    cluster.run(10);
    other.send(['INCR', FIRST]);
    const ms = cluster.until(() => other.replies.length > 0);
    other.replies.length = 0;
    return ms;
  });
  expect(Math.max(...waitsMs)).toBeLessThan(2 * WAIT_MS_MAX);
  cluster.until(() => clients.every(({ client }) => client.replies.length === 3));
  for (const { name, client } of clients) {
    expect(client.replies.splice(0)).toEqual(['1', name, '2']);
    expect(world.ask(client, ['FCALL', name, '1', FIRST])).toBe('7');
  }
});

test("sixteen tenants' libraries at a proxy delay no script that it only forwards", () => {
  const world = new World();
  const { cluster } = world;
  const accounts = Array.from(
    { length: 16 },
    (_, at) => ({ name: `t${at}`, number: at + 3, promised: 'default', settings: {} }) as const,
  );
  cluster.atLeader((peer) => createTenants(peer, accounts));
  cluster.run(300);
  const other = world.connect('other', 'x1');
  const clients = accounts.map(({ name }) => {
    const client = cluster.connect('x1');
    world.ask(client, ['AUTH', name, 'any']);
    return client;
  });
  for (const client of clients) client.send(load('a'));
  cluster.run(500);
  expect(world.ask(other, evalOf('return 7'))).toBe('7');
  expect(clients.flatMap(({ replies }) => replies)).toEqual([]);
});
