import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { network } from '../../base/runtime/node/network.ts';
import { connect } from 'node:net';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { parseAddress } from '../../model/index.ts';
import type { Listener } from '../../base/runtime/index.ts';
import { roleFiles } from './machine-files.ts';

test('a machine with a host name accepts IPv4 and IPv6 connections', async () => {
  const machine = { host: 'cache1.example', proxy: 'p1' };
  const token = { current: 'token' };
  const tokens = { admin: token, peer: token, join: token, metrics: token };
  const files = roleFiles(machine, 'proxy', { machines: [machine], isNew: true, tokens });
  const config = parse(files.get('proxy.yaml') ?? '') as Record<string, string>;
  const host = parseAddress(config['tls-listen'])?.host ?? 'invalid';
  const listener = await new Promise<Listener>((onListening, onError) => {
    network.listen(
      { host, port: 0 },
      { onListening, onError, onConnection: (one) => one.destroy() },
    );
  });
  const loopbacks = Object.values(networkInterfaces())
    .flat()
    .filter((one) => one?.internal === true);
  expect(loopbacks).not.toHaveLength(0);
  for (const loopback of loopbacks) {
    const socket = connect(listener.address.port, loopback?.address ?? '');
    await once(socket, 'connect');
    socket.on('error', () => {}).destroy();
  }
  await new Promise<void>((resolve) => listener.close(resolve));
});
