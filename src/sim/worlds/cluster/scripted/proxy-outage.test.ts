/** What the clients of a job queue see at a proxy while all nodes are stopped. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';
import { NODES } from '../../../../../test/harness/simulated/cluster.ts';
import { WarmWorld } from '../../../../../test/harness/simulated/warm-restart.ts';

/** One of each way in which a proxy forwards, with the last reply. */
const REQUESTS: ReadonlyArray<readonly [string, string]> = [
  ['INCR a', '1'],
  ['GET kept', 'v'],
  ['MULTI;INCR b;EXEC', '1'],
  ['WATCH c;MULTI;INCR c;EXEC', '1'],
  ['BLPOP jobs 0', 'jobs,one'],
  ['KEYS kept', 'kept'],
  ['SCAN 0 MATCH kept COUNT 100000', '0,kept'],
  ['FLUSHDB', 'OK'],
];

const send = (client: SimClient, text: string): void =>
  client.send(...text.split(';').map((request) => request.split(' ')));

test('every kind of request waits through an outage of 30 s, unless its client leaves @all', () => {
  const world = new WarmWorld();
  const { cluster } = world;
  const tenant = { name: 'app', oneShard: true, policy: 'noeviction' };
  const created = cluster.call('tenant.create', tenant);
  const { secret } = z.object({ secret: z.string() }).parse(created?.ok === true && created.body);
  // A proxy closes nothing as unused in its first minute.
  cluster.run(50_000);
  // Each has a database of its own, so that no other request keeps its connections in use.
  const [observer, gone, ...clients] = [0, 0, ...REQUESTS.map((_, at) => at + 1)].map(
    (database) => {
      const client = cluster.connect('x1');
      send(client, `AUTH app ${secret};SELECT ${database};SET kept v;RPUSH jobs one`);
      return client;
    },
  );
  cluster.run(500);
  assert(cluster.call('cluster.stop', { waitMs: 60_000 })?.ok);
  cluster.until(() => NODES.every((name) => world.isDown(name)));
  cluster.run(500);
  for (const [at, [text]] of REQUESTS.entries()) send(clients[at], text);
  send(gone, 'FLUSHDB');
  cluster.run(5000);
  gone.use((connection) => connection.close());
  cluster.run(25_000);
  for (const name of NODES) world.start(name);
  cluster.run(3000);
  expect(REQUESTS.map(([text], at) => [text, clients[at].replies.at(-1)])).toEqual(REQUESTS);
  observer.ask(['GET', 'kept']);
  expect(observer.replies.at(-1)).toBe('v');
});
