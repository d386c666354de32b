/**
 * This process's TLS identity and trusted CAs, loaded from its certificate files at start-up and
 * reloaded periodically. New connections use the new files. Invalid files change nothing.
 */
import { createPrivateKey, randomBytes, type KeyObject, type X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import {
  CertificateError,
  certificatesOf,
  dateFault,
  isIssuedBy,
  MEMBER_NAME,
  nameOf,
  readCertificates,
  type CertificateFiles,
  type Certificates,
} from './certificate-files.ts';
import { isListed } from './revocation-lists.ts';

/** The size of the keys with which OpenSSL encrypts session tickets. */
const TICKET_KEY_BYTES = 48;
/** The session id context, which keeps other programs' sessions apart from ours. */
const SESSIONS_OF = 'cachectl';

/** A client may have only a CA, without a certificate of its own. */
export type CallerFiles = Pick<CertificateFiles, 'ca'> & Partial<CertificateFiles>;

export class Credentials {
  readonly files: CallerFiles;
  #found: Partial<Certificates>;
  #options: SecureContextOptions;
  #context: SecureContext;
  #ticketKeys = randomBytes(TICKET_KEY_BYTES);
  readonly #onRenewed = new Set<(trustsSame: boolean) => void>();

  /** @throws {CertificateError} if the files are invalid */
  constructor(files: CallerFiles) {
    this.files = files;
    this.#found = readFiles(files);
    this.#options = this.#optionsOf(this.#found);
    this.#context = createSecureContext(this.#options);
  }

  /** For outgoing connections. */
  get context(): SecureContext {
    return this.#context;
  }

  /** For servers. */
  get options(): SecureContextOptions {
    return this.#options;
  }

  get hasCa(): boolean {
    return this.files.ca !== undefined;
  }

  /** This process's certificate, if it has one. */
  get own(): X509Certificate | undefined {
    return this.#found.chain?.[0];
  }

  /** Its certificates, its own first, and their key. */
  get identity(): { chain: readonly X509Certificate[]; key: KeyObject } | undefined {
    const { chain, key } = this.#found;
    return chain && key !== undefined ? { chain, key: createPrivateKey(key) } : undefined;
  }

  /** The earliest expiry among its certificates and CAs; undefined if it has none. */
  get expiresAtMs(): number | undefined {
    return firstExpiryMs([...(this.#found.chain ?? []), ...(this.#found.authorities ?? [])]);
  }

  /** The same for CAs and intermediates only. */
  get caExpiresAtMs(): number | undefined {
    const { chain = [], authorities: caCertificates = [] } = this.#found;
    return firstExpiryMs([...chain.slice(1), ...caCertificates]);
  }

  /** @param callback called after each renewal, with whether the CAs and lists are unchanged */
  onRenewed(callback: (trustsSame: boolean) => void): void {
    this.#onRenewed.add(callback);
  }

  /**
   * Rereads the files.
   *
   * @returns whether they changed
   * @throws {CertificateError} if they are invalid; the old credentials stay in use
   */
  poll(): boolean {
    const found = readFiles(this.files);
    if (textOf(found) === textOf(this.#found)) return false;
    // A resumed session skips verification, so invalidate the tickets if the CAs or CRLs change.
    const trustsSame = trustOf(found) === trustOf(this.#found);
    const ticketKeys = trustsSame ? this.#ticketKeys : randomBytes(TICKET_KEY_BYTES);
    const options = { ...this.#optionsOf(found), ticketKeys };
    this.#context = createSecureContext(options);
    this.#options = options;
    this.#found = found;
    this.#ticketKeys = ticketKeys;
    for (const callback of this.#onRenewed) callback(trustsSame);
    return true;
  }

  /**
   * Explains why a peer's certificate was rejected, in a message suitable for both sides.
   *
   * @param reason OpenSSL's error code
   */
  refusalOf(certificate: X509Certificate, reason: string): string {
    const name = `the certificate '${nameOf(certificate.subject)}'`;
    const when = dateFault(certificate, Date.now());
    if (when !== undefined) return `${name} ${when}`;
    const { ca = 'the system CA store', crl } = this.files;
    if (reason === 'CERT_REVOKED') return `${name} has been revoked by ${crl ?? ca}`;
    if (reason === 'UNABLE_TO_GET_CRL') {
      return `${name} cannot be checked: ${crl} needs a list of each CA in its chain`;
    }
    if (/SELF_SIGNED|LOCALLY|VERIFY_LEAF/.test(reason)) {
      return `${name} was issued by '${nameOf(certificate.issuer)}', which is not in ${ca}`;
    }
    if (reason === 'ERR_TLS_CERT_ALTNAME_INVALID') return notOfMember(certificate);
    return `${name} is not accepted: ${reason}`;
  }

  /** Whether a previously accepted chain is still trusted. */
  accepts(chain: readonly X509Certificate[]): boolean {
    const { authorities: caCertificates = [], crl = [] } = this.#found;
    return isIssuedBy(chain, caCertificates) && !chain.some((one) => isListed(one, crl));
  }

  #optionsOf({
    chain,
    key,
    authorities: caCertificates = [],
    crl,
  }: Partial<Certificates>): SecureContextOptions {
    return {
      ...(chain === undefined ? {} : { cert: chain.map(String).join('\n') }),
      ...(key === undefined ? {} : { key }),
      ...(caCertificates.length === 0 ? {} : { ca: trustAnchorsOf(caCertificates) }),
      ...(crl === undefined ? {} : { crl }),
      ticketKeys: this.#ticketKeys,
      sessionIdContext: SESSIONS_OF,
    };
  }
}

function firstExpiryMs(certificates: readonly X509Certificate[]): number | undefined {
  const ends = certificates.map((certificate) => certificate.validToDate.getTime());
  return ends.length === 0 ? undefined : Math.min(...ends);
}

/** OpenSSL trust settings in DER: trusted for server and client authentication. */
const TRUST_FOR_TLS = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

/**
 * OpenSSL ends a chain only at a root, or at a certificate with trust settings. So an intermediate
 * CA whose issuer is not listed gets those. TLS servers do not take `allowPartialTrustChain`.
 */
function trustAnchorsOf(caCertificates: readonly X509Certificate[]): string[] {
  return caCertificates.map((ca) => {
    const isIntermediate = ca.ca && !caCertificates.some((one) => ca.checkIssued(one));
    if (!isIntermediate) return String(ca);
    const lines = Buffer.concat([ca.raw, TRUST_FOR_TLS])
      .toString('base64')
      .match(/.{1,64}/g);
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines?.join('\n')}\n-----END TRUSTED CERTIFICATE-----\n`;
  });
}

function readFiles(files: CallerFiles): Partial<Certificates> {
  const { cert, key } = files;
  if (cert !== undefined && key !== undefined) {
    return readCertificates({ ...files, cert, key }, Date.now());
  }
  if (cert !== undefined || key !== undefined) {
    const [there, missing] = cert === undefined ? ['key', 'certificate'] : ['certificate', 'key'];
    throw new CertificateError(`a ${there} is given without its ${missing}`, 'Provide both files.');
  }
  return files.ca === undefined ? {} : { authorities: certificatesOf(files.ca) };
}

const textOf = (found: Partial<Certificates>): string =>
  [...(found.chain ?? []).map(String), found.key ?? '', trustOf(found)].join('\n');

const trustOf = ({ authorities: caCertificates = [], crl = [] }: Partial<Certificates>): string =>
  [...caCertificates.map(String), ...crl].join('\n');

export function notOfMember(certificate: X509Certificate): string {
  return (
    `the certificate '${nameOf(certificate.subject)}' is not a cluster member certificate: ` +
    `it lacks the name ${MEMBER_NAME}`
  );
}
