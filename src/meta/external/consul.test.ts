import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { clientRuntime } from '../../base/runtime/node/client.ts';
import { ConsulStore } from './consul.ts';

/** A member that gives one response to every request. */
async function member(status: number, body: string) {
  const server = createServer((_request, response) => response.writeHead(status).end(body));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

test('a write that one member rate-limits goes to the next', async () => {
  const committed = JSON.stringify({ Results: [{ KV: { ModifyIndex: 7 } }] });
  const members = [await member(429, 'rate limit exceeded'), await member(200, committed)];
  const store = new ConsulStore(clientRuntime, { members, prefix: 'test' });
  onTestFinished(() => store.close());
  const outcome = await new Promise((resolve) => {
    const write = { key: 'a', bytes: Buffer.of(0), expected: 'any', demands: [] } as const;
    store.write(write, (error, result) => resolve(error ?? result));
  });
  expect(outcome).toEqual({ kind: 'written', version: '7' });
});
