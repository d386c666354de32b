/** Events that differ between Redis 7.0 and 8.8, so that no comparison covers them. */
import { expect, test } from 'vitest';
import { nodeOptions, SimWorld } from '../../../test/harness/simulated/world.ts';

function begin() {
  const world = new SimWorld();
  const { listen } = nodeOptions('node');
  world.spawn('node', (runtime) =>
    world.runNode('node', runtime, { listen, settings: { keyspaceEvents: 'AE' } }),
  );
  world.run(10);
  const subscriber = world.connect('node', ['PSUBSCRIBE', '__keyevent@0__:*']);
  const client = world.connect('node');
  world.run(10);
  return (requests: string) => {
    subscriber.replies.length = 0;
    client.ask(...requests.split(';').map((request) => request.split(' ')));
    const events = subscriber.replies.map((message) => /:(\w+),/.exec(message)?.[1]);
    return { replies: client.replies.splice(0).join(' '), events: events.join(' ') };
  };
}

test.each([
  ['SET k v PXAT 1;DBSIZE', 'OK 0', ''],
  ['SET k v EXAT 1 NX;DBSIZE', 'OK 0', ''],
  ['SET k old;SET k v PXAT 1;DBSIZE', 'OK OK 0', 'set del'],
  ['SET k old;SET k v EXAT 1 GET;DBSIZE', 'OK old 0', 'set del'],
  ['SET k old;SET k v PXAT 1 NX;DBSIZE', 'OK other 1', 'set'],
  ['RPUSH k old;SET k v PXAT 1 XX;DBSIZE', '1 OK 0', 'rpush del'],
  ['SET k old;GETEX k PXAT 1;DBSIZE', 'OK old 0', 'set del'],
  ['WATCH k;SET k v PXAT 1;MULTI;PING;EXEC', 'OK OK OK QUEUED PONG', ''],
  ['MSETEX 2 a 1 b 2 EX 100;MSETEX 1 a 3 KEEPTTL', '1 1', 'expire set expire set set'],
])('%s', (requests, replies, events) => {
  expect(begin()(requests)).toEqual({ replies, events });
});

test('SET with a past expiry time counts as an expiry, and revokes the fill lease', () => {
  const ask = begin();
  const token = ask('LEASE.GET k').replies.split(',')[3];
  expect(ask(`SET k v PXAT 1;LEASE.SET k ${token} stale`).replies).toBe('OK 0');
  expect(ask('INFO stats').replies).toContain('expired_keys:1\r');
});
