import { once } from 'node:events';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { startCacheNode } from '../../test/harness/cache-node.ts';

test('a stopping node finishes a long reply, and executes nothing behind it', async () => {
  const running = await startCacheNode();
  const socket = connect(running.port, '127.0.0.1');
  const [count, element] = [30_000, 'x'.repeat(1000)];
  const fill = `for i = 1, ${count} do redis.call('RPUSH', KEYS[1], ARGV[1]) end`;
  socket.write(`EVAL "${fill}" 1 list ${element}\r\n`);
  await once(socket, 'data');
  socket.pause();
  socket.write('LRANGE list 0 -1\r\nPING\r\n');
  const [session] = running.node.sessions.values();
  await vi.waitUntil(() => session.lastCommand === 'lrange', { timeout: 20_000 });
  const stopped = running[Symbol.asyncDispose]();
  const reply = await buffer(socket);
  await stopped;
  expect(reply.length).toBe(`*${count}\r\n`.length + count * `$1000\r\n${element}\r\n`.length);
});
