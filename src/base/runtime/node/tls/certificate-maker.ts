/**
 * Creates a CA and issues certificates. Only `cachectl cert` loads this, because its library takes
 * longer to load than a node takes to start.
 *
 * Keys are ECDSA P-256, which every client supports. Certificates are backdated by an hour, to
 * tolerate clock skew.
 */
import 'reflect-metadata';
import type { webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
  X509Crl,
  X509CrlGenerator,
  type Extension,
} from '@peculiar/x509';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const CA_DAYS = 3650;

/** Both in PEM format. */
export interface Pair {
  readonly certificate: string;
  readonly key: string;
}

async function pairOf(certificate: X509Certificate, key: CryptoKey): Promise<Pair> {
  const bytes = await crypto.subtle.exportKey('pkcs8', key);
  return {
    certificate: `${certificate.toString('pem')}\n`,
    key: `${PemConverter.encode(bytes, 'PRIVATE KEY')}\n`,
  };
}

const makeKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);

function readKey(text: string): Promise<CryptoKey> {
  const [bytes] = PemConverter.decode(text);
  return crypto.subtle.importKey('pkcs8', bytes, ALGORITHM, true, ['sign']);
}

/** @param name the CA's common name, such as `shop` */
export async function makeCa(name: string): Promise<Pair> {
  const keys = await makeKeys();
  const nowMs = Date.now();
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: [{ CN: [name] }],
    keys,
    signingAlgorithm: ALGORITHM,
    notBefore: new Date(nowMs - HOUR_MS),
    notAfter: new Date(nowMs + CA_DAYS * DAY_MS),
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return pairOf(certificate, keys.privateKey);
}

export interface Wanted {
  readonly name: string;
  /** Subject alternative names: DNS names and IP addresses. */
  readonly hosts: readonly string[];
  readonly days: number;
  /** Default: it is valid for servers too, since members connect to each other. */
  readonly isClientOnly?: boolean;
}

/** Tells CAs of the same name apart. It must be the identifier in the CA's own certificate. */
async function identifierOf(issuer: X509Certificate): Promise<Extension> {
  const own = issuer.getExtension(SubjectKeyIdentifierExtension);
  return own === null
    ? AuthorityKeyIdentifierExtension.create(issuer.publicKey)
    : new AuthorityKeyIdentifierExtension(own.keyId);
}

export async function makeCertificate(ca: Pair, wanted: Wanted): Promise<Pair> {
  const { name, hosts, days, isClientOnly = false } = wanted;
  const issuer = new X509Certificate(ca.certificate);
  const keys = await makeKeys();
  const nowMs = Date.now();
  const names = hosts.map((host) => ({
    type: isIP(host) === 0 ? ('dns' as const) : ('ip' as const),
    value: isIP(host) === 0 ? domainToASCII(host) : host,
  }));
  const extensions: Extension[] = [
    new BasicConstraintsExtension(false, undefined, true),
    new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
    new ExtendedKeyUsageExtension([
      ...(isClientOnly ? [] : [ExtendedKeyUsage.serverAuth]),
      ExtendedKeyUsage.clientAuth,
    ]),
    await SubjectKeyIdentifierExtension.create(keys.publicKey),
    await identifierOf(issuer),
  ];
  if (names.length > 0) extensions.push(new SubjectAlternativeNameExtension(names));
  const certificate = await X509CertificateGenerator.create({
    // As a plain string, the library would interpret `#`, quotes and backslashes.
    subject: new Name([{ CN: [{ utf8String: name }] }]),
    issuer: issuer.subjectName.toJSON(),
    publicKey: keys.publicKey,
    signingKey: await readKey(ca.key),
    signingAlgorithm: ALGORITHM,
    notBefore: new Date(nowMs - HOUR_MS),
    // A certificate cannot outlive its CA.
    notAfter: new Date(Math.min(nowMs + days * DAY_MS, issuer.notAfter.getTime())),
    extensions,
  });
  return pairOf(certificate, keys.privateKey);
}

/**
 * Revokes one more certificate in the CA's list, and keeps the lists of other CAs.
 *
 * @param serial its serial number, in hexadecimal
 * @param before the previous lists
 */
export async function makeRevocations(
  ca: Pair,
  serial: string,
  before: readonly string[],
): Promise<string> {
  const issuer = new X509Certificate(ca.certificate);
  const now = new Date();
  const lists = before.map((text) => new X509Crl(PemConverter.decode(text)[0]));
  const isOwn = await Promise.all(
    lists.map(async (list) => list.verify({ publicKey: issuer }).catch(() => false)),
  );
  const known = lists.flatMap(({ entries }, index) => (isOwn[index] ? entries : []));
  const others = known.filter((entry) => entry.serialNumber.toLowerCase() !== serial.toLowerCase());
  const list = await X509CrlGenerator.create({
    issuer: issuer.subjectName.toJSON(),
    thisUpdate: new Date(now.getTime() - HOUR_MS),
    nextUpdate: issuer.notAfter,
    entries: [
      ...others.map(({ serialNumber, revocationDate }) => ({ serialNumber, revocationDate })),
      { serialNumber: serial, revocationDate: now },
    ],
    extensions: [await identifierOf(issuer)],
    signingKey: await readKey(ca.key),
    signingAlgorithm: ALGORITHM,
  });
  // The PEM label that OpenSSL expects.
  const own = PemConverter.encode(list.rawData, 'X509 CRL');
  return [own, ...before.filter((_, index) => !isOwn[index]), ''].join('\n');
}
