import { readFileSync } from 'node:fs';
import { createServer, get as getPlainly, type IncomingMessage } from 'node:http';
import { get as getSecurely } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { serveHttps } from './secure-http.ts';
import { secureNetwork } from './test-support.ts';

it.each([true, false])('serves HTTPS, and HTTP if allowed: %s', async (allowsPlain) => {
  const { credentials, files } = await secureNetwork();
  const server = createServer((request, response) => response.end(`you asked for ${request.url}`));
  serveHttps(server, credentials, { allowsPlain });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  const { port } = server.address() as AddressInfo;
  const options = {
    host: '127.0.0.1',
    port,
    path: '/metrics',
    agent: false,
    ca: readFileSync(files.ca),
  };
  const ask = async (get: typeof getPlainly): Promise<string> => {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(options, resolve).on('error', reject);
    });
    return `${response.statusCode} ${await text(response)}`;
  };
  expect(await ask(getSecurely)).toBe('200 you asked for /metrics');
  expect(await ask(getPlainly)).toBe(
    allowsPlain ? '200 you asked for /metrics' : '400 This port speaks HTTPS.\n',
  );
});
