/** Describes certificate files, and checks each of them alone and against the others. */
import type { KeyObject, X509Certificate } from 'node:crypto';
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  blocksOf,
  CertificateError,
  certificatesOf,
  dateFault,
  hostsOf,
  isIssuedBy,
  isMember,
  keyOf,
  MEMBER_NAME,
  nameOf,
} from '../../base/runtime/node/tls/certificate-files.ts';

export interface DescribedFile {
  readonly file: string;
  readonly what: 'authority' | 'certificate' | 'key' | 'list of withdrawn certificates' | 'unknown';
  readonly name?: string;
  readonly hosts?: readonly string[];
  readonly until?: string;
  /** Absent if the file is valid. */
  readonly problem?: string;
}

type Read =
  | {
      readonly file: string;
      readonly kind: 'certificates';
      readonly all: readonly X509Certificate[];
    }
  | { readonly file: string; readonly kind: 'key'; readonly key: KeyObject }
  | { readonly file: string; readonly kind: 'list' }
  | { readonly file: string; readonly kind: 'problem'; readonly problem: string };

/** @param paths files, or directories of files */
export function describeFiles(paths: readonly string[]): DescribedFile[] {
  const files = paths.flatMap((path) => {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) return [path];
    return globSync('*.{crt,pem,cer,key,crl}', { cwd: path })
      .toSorted()
      .map((name) => join(path, name));
  });
  const all = files.map(readFile);
  return all.map((one) => describe(one, all));
}

function readFile(file: string): Read {
  try {
    const [first] = blocksOf(file);
    if (first?.label === 'X509 CRL') return { file, kind: 'list' };
    if (first?.label.endsWith('PRIVATE KEY')) return { file, kind: 'key', key: keyOf(file) };
    return { file, kind: 'certificates', all: certificatesOf(file) };
  } catch (error) {
    if (!(error instanceof CertificateError)) throw error;
    return { file, kind: 'problem', problem: `${error.message}. ${error.hint}` };
  }
}

function describe(read: Read, others: readonly Read[]): DescribedFile {
  const { file, kind } = read;
  const certificates = others.flatMap((other) => (other.kind === 'certificates' ? other.all : []));
  switch (kind) {
    case 'problem':
      return { file, what: 'unknown', problem: read.problem };
    case 'list':
      return { file, what: 'list of withdrawn certificates' };
    case 'key': {
      const isKnown = certificates.some((certificate) => certificate.checkPrivateKey(read.key));
      const problem = 'the key matches none of these certificates';
      return { file, what: 'key', ...(isKnown || certificates.length === 0 ? {} : { problem }) };
    }
    case 'certificates': {
      const keys = others.flatMap((other) => (other.kind === 'key' ? [other.key] : []));
      const [first] = read.all;
      const own = read.all.find((one) => keys.some((key) => one.checkPrivateKey(key))) ?? first;
      const problem = faultOf(own, { keys, certificates });
      return {
        file,
        what: own.ca ? 'authority' : 'certificate',
        name: nameOf(own.subject),
        ...(own.ca ? {} : { hosts: hostsOf(own).filter((host) => host !== MEMBER_NAME) }),
        until: own.validToDate.toISOString(),
        ...(problem === undefined ? {} : { problem }),
      };
    }
  }
}

function faultOf(
  certificate: X509Certificate,
  {
    keys,
    certificates,
  }: { readonly keys: readonly KeyObject[]; readonly certificates: readonly X509Certificate[] },
): string | undefined {
  const when = dateFault(certificate, Date.now());
  if (when !== undefined) return `it ${when}`;
  if (certificate.ca) return undefined;
  const caCertificates = certificates.filter(({ ca }) => ca);
  if (caCertificates.length > 0 && !isIssuedBy([certificate], caCertificates)) {
    return `it was issued by '${nameOf(certificate.issuer)}', which is not among these CAs`;
  }
  if (keys.length > 0 && !keys.some((key) => certificate.checkPrivateKey(key))) {
    return 'none of these keys matches it';
  }
  const isForServers = hostsOf(certificate).length > 0;
  return isForServers && !isMember(certificate)
    ? `it cannot be used between cluster members: it lacks the name ${MEMBER_NAME}`
    : undefined;
}
