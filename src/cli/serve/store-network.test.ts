import { once } from 'node:events';
import { copyFileSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { testFiles } from '../../base/runtime/node/tls/test-support.ts';
import { storeNetworkOf } from './store-network.ts';

test('a new connection uses renewed files, or the last good ones while they are replaced', async () => {
  const [own, ofStore] = [await testFiles(), await testFiles()];
  const identity = { cert: readFileSync(ofStore.cert), key: readFileSync(ofStore.key) };
  const server = createServer(identity, (socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const bound = server.address();
  const port = typeof bound === 'object' && bound !== null ? bound.port : 0;
  const files = { 'store-ca': own.ca, 'store-cert': own.cert, 'store-key': own.key };
  const network = await storeNetworkOf(files);
  const connects = async (): Promise<boolean> =>
    new Promise((resolve) => {
      network?.connect(
        { host: '127.0.0.1', port },
        {
          onConnect: (connection) => {
            connection.destroy();
            resolve(true);
          },
          onError: () => resolve(false),
        },
      );
    });
  expect(await connects()).toBe(false);
  copyFileSync(ofStore.ca, own.ca);
  expect(await connects()).toBe(true);
  copyFileSync(ofStore.key, own.key);
  expect(await connects()).toBe(true);
  rmSync(own.cert);
  expect(await connects()).toBe(true);
});
