/** Certificates from `cachectl cert` and from OpenSSL work on a standalone node as they do on Redis. */
import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { beforeAll, expect, test } from 'vitest';
import { isListed } from '../../../src/base/runtime/node/tls/revocation-lists.ts';
import {
  createCertificate,
  renewCertificate,
  revokeCertificate,
} from '../../../src/cli/tls/certificate-directory.ts';
import { startCachectl } from '../../harness/cachectl.ts';
import { suiteDirectory } from '../../harness/directories.ts';
import { freePort } from '../../harness/redis-server.ts';
import { until } from '../../harness/until.ts';

const root = suiteDirectory();
const at = (file: string): string => join(root, file);
const read = (file: string): string => readFileSync(at(file), 'utf8');
const certificateOf = (name: string) => new X509Certificate(read(`${name}.crt`));

beforeAll(async () => {
  for (const ca of ['old', 'new']) {
    for (const name of ['node', 'app', 'gone']) {
      await createCertificate({
        directory: at(ca),
        name,
        hosts: [],
        days: 1,
        isOfClient: name !== 'node',
      });
    }
    await revokeCertificate(at(ca), at(`${ca}/gone.crt`));
  }
  for (const kind of ['crt', 'crl']) {
    writeFileSync(at(`both.${kind}`), read(`old/ca.${kind}`) + read(`new/ca.${kind}`));
  }
});

/** The clients, of those named, that a node with this certificate and these flags answers. */
async function answered(own: string, flags: readonly string[], clients: readonly string[]) {
  const port = await freePort();
  const files = ['--tls-cert', at(`${own}.crt`), '--tls-key', at(`${own}.key`)];
  await using node = startCachectl([
    'node',
    'start',
    '--memory',
    '32mb',
    '--tls-listen',
    `127.0.0.1:${port}`,
    ...files,
    ...flags,
  ]);
  const accepted: string[] = [];
  for (const name of clients) {
    const identity = { cert: read(`${name}.crt`), key: read(`${name}.key`) };
    const reply = await until(`the node answers: ${node.log}`, async () => {
      const ca = read('both.crt') + read(`${own}.crt`);
      const socket = connect({ host: '127.0.0.1', port, ca, ...identity });
      socket.write('PING\r\n');
      return String(await once(socket, 'data').finally(() => socket.destroy()));
    });
    if (reply === '+PONG\r\n') accepted.push(name);
  }
  return accepted;
}

test('with two CAs, each list revokes only its own certificates', async () => {
  const flags = ['--tls-ca', at('both.crt'), '--tls-crl', at('both.crl')];
  const clients = ['old/app', 'new/app', 'old/gone', 'new/gone'];
  expect(await answered('old/node', flags, clients)).toEqual(['old/app', 'new/app']);
  expect(certificateOf('old/ca').subject).not.toBe(certificateOf('new/ca').subject);
  const lists = [read('old/ca.crl')];
  expect(clients.filter((name) => isListed(certificateOf(name), lists))).toEqual(['old/gone']);
});

test('a CA revokes only its own certificates, and keeps the lists of others in its file', async () => {
  await expect(revokeCertificate(at('old'), at('new/app.crt'))).rejects.toThrow(
    /was not issued by/,
  );
  writeFileSync(at('new/ca.crl'), read('both.crl'));
  await revokeCertificate(at('new'), at('new/node.crt'));
  const lists = read('new/ca.crl').split(/(?=-----BEGIN)/);
  const names = ['old/app', 'old/gone', 'new/app', 'new/gone', 'new/node'];
  expect(names.filter((name) => isListed(certificateOf(name), lists))).toEqual([
    'old/gone',
    'new/gone',
    'new/node',
  ]);
});

test("a client's certificate is for no server, also after a renewal", async () => {
  const usesOf = (name: string) => certificateOf(name).keyUsage.map((id) => id.at(-1));
  expect([usesOf('old/app'), usesOf('old/node')]).toEqual([['2'], ['1', '2']]);
  for (const name of ['app', 'node'])
    await renewCertificate({ directory: at('old'), name, hosts: [], days: 1 });
  expect([usesOf('old/app'), usesOf('old/node')]).toEqual([['2'], ['1', '2']]);
});

test.skipIf(spawnSync('openssl', ['version']).status !== 0)(
  'a self-signed certificate works with a separate CA for clients',
  async () => {
    const request =
      'req -x509 -newkey rsa:2048 -nodes -subj /CN=own -addext subjectAltName=IP:127.0.0.1';
    execFileSync(
      'openssl',
      [...request.split(' '), '-keyout', at('own.key'), '-out', at('own.crt')],
      { stdio: 'ignore' },
    );
    const flags = ['--tls-ca', at('new/ca.crt'), '--tls-auth-clients', 'yes'];
    expect(await answered('own', flags, ['old/app', 'new/app'])).toEqual(['new/app']);
  },
);
