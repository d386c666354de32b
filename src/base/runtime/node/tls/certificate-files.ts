/**
 * Reads certificate and key files and checks them against each other. Errors name the file and the
 * cause; OpenSSL's name neither, and it accepts an empty file as a certificate.
 *
 * Certificates may be in any order, with a byte order mark, in UTF-16 or in DER.
 */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';

/** The DNS name that marks a cluster member. The CA must not issue it to anything else. */
export const MEMBER_NAME = 'node.cachectl.internal';

/** File paths. */
export interface CertificateFiles {
  /** The certificate and any intermediates. */
  readonly cert: string;
  readonly key: string;
  /** The trusted CAs. */
  readonly ca?: string | undefined;
  /** Certificate revocation lists. */
  readonly crl?: string | undefined;
  /** No member connects to this server, so `ca` is only for clients, and need not have issued `cert`. */
  readonly isStandalone?: boolean;
}

/** The files' contents, in the form that OpenSSL accepts. */
export interface Certificates {
  /** This process's certificate first, then its issuers in order. */
  readonly chain: readonly X509Certificate[];
  readonly key: string;
  readonly authorities: readonly X509Certificate[];
  /** One list in each string: Node.js 24 ignores any further ones. */
  readonly crl: string[] | undefined;
}

/** A problem with a certificate file, with a hint for the operator. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[\s\S]*?-----END \1-----/g;
const DER_SEQUENCE = 0x30;
const SERVER_USE = '1.3.6.1.5.5.7.3.1';
const MAKE =
  'Create valid files with `cachectl cert create`, or inspect these with `cachectl cert show`.';

interface Block {
  readonly label: string;
  readonly text: string;
}

/** @throws {CertificateError} if the file is unreadable, or neither PEM nor a DER certificate */
export function blocksOf(path: string): readonly Block[] {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new CertificateError(`${path} cannot be read: ${reason}`, MAKE);
  }
  if (bytes.length === 0) throw new CertificateError(`${path} is empty`, MAKE);
  if (bytes[0] === DER_SEQUENCE) return [blockOfDer(path, bytes)];
  const text = textOf(bytes);
  const blocks = [...text.matchAll(BLOCK)].map(([all, label = '']) => ({ label, text: all }));
  if (blocks.length > 0) return blocks;
  const isCut = text.includes('-----BEGIN');
  const message = isCut
    ? `${path} is truncated within a certificate or key`
    : `${path} has no certificate and no key: it has no line with -----BEGIN`;
  throw new CertificateError(message, MAKE);
}

function textOf(bytes: Buffer): string {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return bytes.toString('utf16le');
  if (bytes[0] === 0xfe && bytes[1] === 0xff) {
    return Buffer.from(bytes.subarray(0, bytes.length & ~1))
      .swap16()
      .toString('utf16le');
  }
  return bytes.toString('utf8');
}

function blockOfDer(path: string, bytes: Buffer): Block {
  try {
    return { label: 'CERTIFICATE', text: new X509Certificate(bytes).toString() };
  } catch {
    const hint = `Convert it to PEM: openssl pkcs12 -in ${path} -nodes -out new.pem`;
    throw new CertificateError(`${path} is binary, not a PEM certificate`, hint);
  }
}

/** @throws {CertificateError} if the file has none */
export function certificatesOf(path: string): readonly X509Certificate[] {
  const blocks = blocksOf(path);
  const found = blocks.filter(({ label }) => label.endsWith('CERTIFICATE'));
  if (found.length === 0) {
    const labels = [...new Set(blocks.map(({ label }) => label.toLowerCase()))].join(', ');
    throw new CertificateError(`${path} has no certificate, but: ${labels}`, MAKE);
  }
  return found.map(({ text }, index) => {
    try {
      return new X509Certificate(text);
    } catch {
      const which = found.length === 1 ? 'the certificate' : `certificate ${index + 1}`;
      throw new CertificateError(`${path}: ${which} is damaged`, MAKE);
    }
  });
}

/** @throws {CertificateError} */
export function keyOf(path: string): KeyObject {
  const blocks = blocksOf(path);
  const block = blocks.find(({ label }) => label.endsWith('PRIVATE KEY'));
  if (block === undefined) {
    throw new CertificateError(
      `${path} has no private key, but: ${blocks[0]?.label.toLowerCase()}`,
      MAKE,
    );
  }
  const isLocked = block.label.startsWith('ENCRYPTED') || block.text.includes('ENCRYPTED');
  if (isLocked) {
    const hint = `Remove the password, and keep the new file private: openssl pkey -in ${path} -out new.key`;
    throw new CertificateError(`the key in ${path} has a password`, hint);
  }
  try {
    return createPrivateKey(block.text);
  } catch {
    throw new CertificateError(`the key in ${path} is damaged`, MAKE);
  }
}

/**
 * Reads a server's or a client's certificate chain and its key.
 *
 * @throws {CertificateError} if they do not match, or are not valid at this time
 */
export function readIdentity(files: CertificateFiles, nowMs: number) {
  const key = keyOf(files.key);
  const chain = chainOf(certificatesOf(files.cert), key, files);
  for (const certificate of chain) checkDates(certificate, files.cert, nowMs);
  return { chain, key: key.export({ type: 'pkcs8', format: 'pem' }) };
}

/**
 * Reads all files and checks that they match. Otherwise the process would reject every client.
 *
 * @throws {CertificateError}
 */
export function readCertificates(files: CertificateFiles, nowMs: number): Certificates {
  const { chain, key } = readIdentity(files, nowMs);
  const [own] = chain;
  // `openssl req -x509` marks a self-signed certificate as a CA.
  if (own.ca && files.isStandalone !== true) {
    throw new CertificateError(`${files.cert} is a CA certificate, not a server certificate`, MAKE);
  }
  if (!servesTls(own)) {
    throw new CertificateError(
      `the extended key usage of ${files.cert} does not allow server authentication`,
      MAKE,
    );
  }
  const caCertificates = files.ca === undefined ? [] : certificatesOf(files.ca);
  if (files.ca !== undefined && files.isStandalone !== true && !isIssuedBy(chain, caCertificates)) {
    const message = `${files.cert} was issued by '${nameOf(chain.at(-1)?.issuer)}', which is not in ${files.ca}`;
    throw new CertificateError(message, MAKE);
  }
  const crl = files.crl === undefined ? undefined : revocationsOf(files.crl);
  return { chain, key, authorities: caCertificates, crl };
}

/** Whether its extended key usage allows server authentication. Without one, any use is allowed. */
export function servesTls(certificate: X509Certificate): boolean {
  const uses: readonly string[] | undefined = certificate.keyUsage;
  return uses === undefined || uses.includes(SERVER_USE);
}

function revocationsOf(path: string): string[] {
  const lists = blocksOf(path).filter(({ label }) => label === 'X509 CRL');
  if (lists.length > 0) return lists.map(({ text }) => text);
  throw new CertificateError(`${path} is not a certificate revocation list`, MAKE);
}

/** Orders the chain: the key's certificate first, and each certificate before its issuer. */
function chainOf(
  found: readonly X509Certificate[],
  key: KeyObject,
  files: CertificateFiles,
): readonly [X509Certificate, ...X509Certificate[]] {
  const own = found.find((certificate) => certificate.checkPrivateKey(key));
  if (own === undefined) {
    const subject = nameOf(found[0]?.subject);
    const message = `the key in ${files.key} does not match the certificate in ${files.cert} ('${subject}')`;
    throw new CertificateError(message, MAKE);
  }
  const chain: [X509Certificate, ...X509Certificate[]] = [own];
  for (;;) {
    const last: X509Certificate = chain.at(-1) ?? own;
    const issuer = found.find((one) => !chain.includes(one) && last.checkIssued(one));
    if (issuer === undefined) return chain;
    chain.push(issuer);
  }
}

/** Whether any certificate of the chain is one of the CAs, or was issued by one. */
export function isIssuedBy(
  chain: readonly X509Certificate[],
  caCertificates: readonly X509Certificate[],
): boolean {
  return chain.some((certificate) =>
    caCertificates.some(
      (ca) =>
        ca.fingerprint256 === certificate.fingerprint256 ||
        (certificate.checkIssued(ca) && certificate.verify(ca.publicKey)),
    ),
  );
}

function checkDates(certificate: X509Certificate, path: string, nowMs: number): void {
  const message = dateFault(certificate, nowMs);
  if (message === undefined) return;
  const hint = 'Renew it with `cachectl cert renew`, or correct the clock of this machine.';
  throw new CertificateError(`${path}: '${nameOf(certificate.subject)}' ${message}`, hint);
}

/** Names the current time too, since the clock may be wrong. */
export function dateFault(certificate: X509Certificate, nowMs: number): string | undefined {
  const { validFromDate: from, validToDate: to } = certificate;
  const now = shortTime(new Date(nowMs));
  if (nowMs < from.getTime()) {
    return `is not valid before ${shortTime(from)}, and by this machine's clock it is ${now}`;
  }
  return nowMs > to.getTime()
    ? `expired at ${shortTime(to)}, and by this machine's clock it is ${now}`
    : undefined;
}

const shortTime = (date: Date): string => date.toISOString().replace(/:\d\d\.\d+Z$/, 'Z');

/** Joins a multi-line subject, such as `CN=n1` and `O=shop`, into one line. */
export function nameOf(subject: string | undefined): string {
  return (subject ?? '').split('\n').join(', ') || 'no name';
}

/** The names and addresses that a certificate is for. */
export function hostsOf(certificate: X509Certificate): readonly string[] {
  return (certificate.subjectAltName ?? '')
    .split(', ')
    .flatMap((one) => /^(?:DNS|IP Address):(.+)$/.exec(one)?.[1] ?? []);
}

export function isMember(certificate: X509Certificate): boolean {
  return hostsOf(certificate).includes(MEMBER_NAME);
}

/** Undefined if the subject has no common name, or several. */
export function commonNameOf(certificate: X509Certificate): string | undefined {
  // If `toLegacyObject` is the first to load `node:tls`, that module lacks `createSecureContext`.
  process.getBuiltinModule('node:tls');
  const name: unknown = certificate.toLegacyObject().subject?.CN;
  return typeof name === 'string' ? name : undefined;
}
