/**
 * A directory with a CA and the certificates that it has issued: `ca.crt` and `ca.key`, and a
 * `.crt` and a `.key` for each name. Each file is replaced atomically, the key first; a process
 * that finds a mismatched pair waits for the certificate.
 */
import { randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CachectlError } from '../../model/errors.ts';
import { parseAddress } from '../../model/quantities.ts';
import {
  blocksOf,
  certificatesOf,
  commonNameOf,
  hostsOf,
  isIssuedBy,
  isMember,
  keyOf,
  MEMBER_NAME,
  nameOf,
  servesTls,
} from '../../base/runtime/node/tls/certificate-files.ts';
import {
  makeCa,
  makeCertificate,
  makeRevocations,
  type Pair,
} from '../../base/runtime/node/tls/certificate-maker.ts';
import { badValue } from '../input/kinds.ts';

const AUTHORITY = 'ca';
/** The names that local clients use. */
const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];
const HOST = /^(?:\*\.)?[a-z0-9_](?:[a-z0-9_.-]{0,251}[a-z0-9])?$|^[0-9a-f:.]+$/i;

export interface CertificateOrder {
  readonly directory: string;
  readonly name: string;
  /** Host names and IP addresses, as the user typed them. */
  readonly hosts: readonly string[];
  readonly days: number;
  /** Whether it is for a client instead of a cluster member. */
  readonly isOfClient: boolean;
  /** Default: `name`. */
  readonly commonName?: string | undefined;
}

export interface WrittenFile {
  readonly path: string;
  readonly meaning: string;
}

/** @throws {CachectlError} if the certificate exists, or the CA's key is missing */
export async function createCertificate(order: CertificateOrder): Promise<WrittenFile[]> {
  const { directory, name, isOfClient, days, commonName = name } = order;
  const hosts = order.hosts.map(checkedHost);
  if (isOfClient) refuseMemberName(hosts);
  const path = join(directory, `${name}.crt`);
  if (name === AUTHORITY) throw badValue('--name', name, "a name other than the CA's");
  if (existsSync(path)) {
    const hint = `To renew it: cachectl cert renew --dir ${directory} --name ${name}. To create another, pass --name.`;
    throw new CachectlError('ERR_CACHECTL_EXISTS', `${path} already exists`, { hint });
  }
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const written: WrittenFile[] = [];
  if (!existsSync(join(directory, `${AUTHORITY}.crt`))) {
    // X.509 finds an issuer and its revocation list by name, so no two CAs may share one.
    const ca = await makeCa(`cachectl CA ${randomBytes(4).toString('hex')}`);
    written.push(
      ...writePair(directory, AUTHORITY, ca, {
        certificate: 'CA certificate: for all processes and clients',
        key: 'CA private key: store it elsewhere',
      }),
    );
  }
  const all = isOfClient ? hosts : [...new Set([...hosts, ...LOCAL_HOSTS, MEMBER_NAME])];
  const wanted = { name: commonName, hosts: all, days, isClientOnly: isOfClient };
  const made = await makeCertificate(caIn(directory), wanted);
  const whose = isOfClient ? 'the client' : 'all cluster members';
  return [
    ...written,
    ...writePair(directory, name, made, {
      certificate: `certificate for ${whose}`,
      key: `private key: only for ${whose}`,
    }),
  ];
}

/**
 * Replaces a certificate and its key.
 *
 * @param order its `hosts` replace the current names; if empty, those are kept
 */
export async function renewCertificate(
  order: Omit<CertificateOrder, 'isOfClient' | 'commonName'>,
): Promise<WrittenFile[]> {
  const { directory, name, days } = order;
  const path = join(directory, `${name}.crt`);
  if (!existsSync(path)) {
    const hint = `To create it: cachectl cert create --dir ${directory} --name ${name}`;
    throw new CachectlError('ERR_CACHECTL_NOT_FOUND', `${path} does not exist`, { hint });
  }
  const [before] = certificatesOf(path);
  const given = order.hosts.map(checkedHost);
  if (!isMember(before)) refuseMemberName(given);
  const own = isMember(before) ? [...LOCAL_HOSTS, MEMBER_NAME] : [];
  const hosts = given.length === 0 ? hostsOf(before) : [...new Set([...given, ...own])];
  const made = await makeCertificate(caIn(directory), {
    name: commonNameOf(before) ?? name,
    hosts,
    days,
    // Earlier releases made all certificates valid for servers, which need a host name.
    isClientOnly: !servesTls(before) || hosts.length === 0,
  });
  return writePair(directory, name, made, {
    certificate: 'running processes reload it within ten seconds, or immediately on SIGHUP',
    key: 'private key',
  });
}

/** Adds a certificate to the CA's revocation list. */
export async function revokeCertificate(directory: string, file: string): Promise<WrittenFile> {
  const [certificate] = certificatesOf(file);
  const ca = caIn(directory);
  const caFile = join(directory, `${AUTHORITY}.crt`);
  if (!isIssuedBy([certificate], [new X509Certificate(ca.certificate)])) {
    const message = `${file} was not issued by the CA in ${caFile}, whose list cannot revoke it`;
    const hint = `Pass the directory of '${nameOf(certificate.issuer)}' as --dir.`;
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
  }
  const path = join(directory, `${AUTHORITY}.crl`);
  const before = existsSync(path) ? blocksOf(path).map(({ text }) => text) : [];
  const list = await makeRevocations(ca, certificate.serialNumber, before);
  replaceFile(path, list, 0o644);
  return { path, meaning: `revokes '${nameOf(certificate.subject)}': pass it as --tls-crl` };
}

function refuseMemberName(hosts: readonly string[]): void {
  if (!hosts.includes(MEMBER_NAME)) return;
  throw badValue('--host', MEMBER_NAME, 'allowed for a client: it identifies a cluster member');
}

/** The CA that signs. While one is replaced, `ca.crt` has several, and `ca.key` selects it. */
export function caIn(directory: string): Pair {
  const certificate = join(directory, `${AUTHORITY}.crt`);
  const key = join(directory, `${AUTHORITY}.key`);
  if (existsSync(key) && existsSync(certificate)) {
    const privateKey = keyOf(key);
    const own = certificatesOf(certificate).find((one) => one.checkPrivateKey(privateKey));
    if (own !== undefined) return { certificate: String(own), key: readFileSync(key, 'utf8') };
    const message = `${key} is not the key of any CA in ${certificate}`;
    throw new CachectlError('ERR_CACHECTL_VALUE', message, {
      hint: "Append that CA's certificate to the file.",
    });
  }
  const missing = existsSync(certificate) ? key : certificate;
  const hint = 'Copy the CA certificate and its key there temporarily.';
  const message = `${missing} does not exist, and is needed to sign certificates`;
  throw new CachectlError('ERR_CACHECTL_NOT_FOUND', message, { hint });
}

function writePair(
  directory: string,
  name: string,
  { certificate, key }: Pair,
  meanings: { readonly certificate: string; readonly key: string },
): WrittenFile[] {
  const [keyPath, path] = [join(directory, `${name}.key`), join(directory, `${name}.crt`)];
  replaceFile(keyPath, key, 0o600);
  replaceFile(path, certificate, 0o644);
  return [
    { path, meaning: meanings.certificate },
    { path: keyPath, meaning: meanings.key },
  ];
}

/** Writes atomically. */
export function replaceFile(path: string, text: string, mode: number): void {
  const unfinished = `${path}.${process.pid}`;
  writeFileSync(unfinished, text, { mode });
  renameSync(unfinished, path);
}

/** Validates a host, and strips a port, which users often paste with it. */
function checkedHost(text: string): string {
  const trimmed = text.trim();
  const host = parseAddress(trimmed)?.host ?? trimmed.replace(/^\[(.*)\]$/, '$1');
  if (HOST.test(host)) return host.toLowerCase();
  throw badValue('--host', text, 'names or addresses, such as n1.example,10.0.0.4');
}
