import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { Credentials } from './credentials.ts';
import { secureClientRuntime } from './secure-client.ts';
import { testFiles } from './test-support.ts';

const hasOpenSsl = spawnSync('openssl', ['version']).status === 0;

async function listen(options: Credentials['options']) {
  const server = createServer({ ...options, requestCert: true, rejectUnauthorized: false }).unref();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const accepted = new Promise<TLSSocket>((resolve) => {
    server.once('secureConnection', (socket) => resolve(socket.on('error', () => {})));
  });
  return { port: (server.address() as AddressInfo).port, accepted };
}

test.runIf(hasOpenSsl).each([
  ['leaf', true],
  ['sibling', false],
])('with only an intermediate CA, its %s is trusted: %s', async (name, isTrusted) => {
  const { directory: cwd } = await testFiles();
  const issue = (subject: string, issuer?: string) => {
    const line = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${subject} -keyout ${subject}.key -out ${subject}.crt`;
    const usage = ['leaf', 'sibling'].includes(subject) ? ' -addext basicConstraints=CA:FALSE' : '';
    const signer = issuer === undefined ? '' : ` -CA ${issuer}.crt -CAkey ${issuer}.key`;
    expect(spawnSync('openssl', (line + usage + signer).split(' '), { cwd }).status).toBe(0);
    return { cert: join(cwd, `${subject}.crt`), key: join(cwd, `${subject}.key`) };
  };
  const root = issue('root').cert;
  const ca = issue('intermediate', 'root').cert;
  const own = new Credentials({ ...issue('leaf', 'intermediate'), ca });
  const other = name === 'leaf' ? own : new Credentials({ ...issue(name, 'root'), ca: root });
  const { port, accepted } = await listen(own.options);
  const options = { secureContext: other.context, servername: 'leaf', rejectUnauthorized: false };
  const client = connect({ host: '127.0.0.1', port, ...options });
  await once(client, 'secureConnect');
  expect([client.authorized, (await accepted).authorized]).toEqual([true, isTrusted]);
  client.destroy();
});

test.each([
  ['localhost', 'localhost'],
  ['127.0.0.1', false],
])('a client of %s sends the server name %s', async (host, servername) => {
  const files = await testFiles();
  const { port, accepted } = await listen(new Credentials(files).options);
  const { network } = secureClientRuntime({ ca: readFileSync(files.ca) });
  network.connect({ host, port }, { onConnect: () => {}, onError: () => {} });
  const socket = await accepted;
  expect(socket.servername).toBe(servername);
  socket.end();
});
