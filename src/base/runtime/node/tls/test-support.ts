/** Certificates in a temporary directory, and networks that use them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TlsStackName } from '../../ports.ts';
import { network } from '../network.ts';
import { makeCa, makeCertificate, type Pair, type Wanted } from './certificate-maker.ts';
import { MEMBER_NAME, type CertificateFiles } from './certificate-files.ts';
import { Credentials } from './credentials.ts';
import { loadFfiStack } from './ffi/index.ts';
import { SecureNetwork, type SecureNetworkOptions } from './secure-network.ts';

const HOSTS = ['127.0.0.1', 'localhost', MEMBER_NAME];

/** The TLS stacks that this platform must have. */
export const STACKS: readonly TlsStackName[] =
  process.platform === 'linux' ? ['node', 'ffi'] : ['node'];

/** The files of one certificate, and its CA. */
export interface TestFiles extends CertificateFiles {
  readonly ca: string;
  readonly directory: string;
  readonly authority: Pair;
  /** Replaces the certificate and its key. */
  renew(wanted?: Partial<Wanted>, issuer?: Pair): Promise<void>;
}

export async function testFiles(wanted: Partial<Wanted> = {}): Promise<TestFiles> {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-tls-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const issuer = await makeCa('test');
  const cert = join(directory, 'own.crt');
  const key = join(directory, 'own.key');
  const ca = join(directory, 'ca.crt');
  writeFileSync(ca, issuer.certificate);
  const files = { directory, authority: issuer, cert, key, ca };
  const renew: TestFiles['renew'] = async (next, by = issuer) => {
    const made = await makeCertificate(by, { name: 'n1', hosts: HOSTS, days: 30, ...next });
    writeFileSync(cert, made.certificate);
    writeFileSync(key, made.key);
  };
  await renew(wanted);
  return { ...files, renew };
}

export async function secureNetwork(
  options: Partial<SecureNetworkOptions> = {},
  given?: TestFiles,
  stack: TlsStackName = 'node',
): Promise<{ network: SecureNetwork; credentials: Credentials; files: TestFiles }> {
  const files = given ?? (await testFiles());
  const { cert, key, ca, crl } = files;
  const credentials = new Credentials({ cert, key, ca, crl });
  const loaded = stack === 'node' ? undefined : await loadFfiStack(credentials);
  if (typeof loaded === 'string') throw new Error(`no TLS through node:ffi: ${loaded}`);
  const settings = { allowsPlain: false, onRefused: () => {}, stack: loaded, ...options };
  return { network: new SecureNetwork(network, credentials, settings), credentials, files };
}
