/**
 * Proof of membership for a port that asks for no certificate: the member's certificates, and its
 * signature of the recipient's boot id. A removed machine knows boot ids, but can sign only with a
 * revoked certificate. A proof is of no use at any other process.
 */
import { sign, verify, X509Certificate, type KeyObject } from 'node:crypto';
import { dateFault, isIssuedBy } from './certificate-files.ts';
import type { Credentials } from './credentials.ts';
import { CHAIN_LENGTH_MAX } from './tls-stack.ts';

/** More than a cluster has members. */
const PROOFS_KEPT = 4096;

const signedText = (bootId: string): Buffer => Buffer.from(`cachectl member proof for ${bootId}`);

/** Other keys, such as Ed25519 and RSA-PSS, determine their digest, and can refuse another. */
const digestFor = ({ asymmetricKeyType: type }: KeyObject): string | null =>
  type === 'rsa' || type === 'ec' ? 'sha256' : null;

export class MemberProofs {
  readonly #credentials: Credentials;
  /** By boot id. Signatures vary, and callers compare their greetings. */
  readonly #made = new Map<string, string>();

  constructor(credentials: Credentials) {
    this.#credentials = credentials;
    credentials.onRenewed(() => this.#made.clear());
  }

  /** Undefined if this process has no certificate. */
  make(bootId: string): string | undefined {
    const made = this.#made.get(bootId);
    const identity = made === undefined ? this.#credentials.identity : undefined;
    if (identity === undefined) return made;
    const signature = sign(digestFor(identity.key), signedText(bootId), identity.key);
    const parts = [signature, ...identity.chain.map(({ raw }) => raw)];
    const proof = parts.map((part) => part.toString('base64')).join('.');
    if (this.#made.size >= PROOFS_KEPT) this.#made.clear();
    this.#made.set(bootId, proof);
    return proof;
  }

  /** The trusted certificate that made the proof; undefined if there is none. */
  signerOf(proof: string, bootId: string): X509Certificate | undefined {
    const [signature, ...certificates] = proof
      .split('.', 1 + CHAIN_LENGTH_MAX)
      .map((part) => Buffer.from(part, 'base64'));
    try {
      const chain = certificates.map((raw) => new X509Certificate(raw));
      if (!isChain(chain) || !this.#credentials.accepts(chain)) return undefined;
      const { publicKey } = chain[0];
      const isSigned = verify(digestFor(publicKey), signedText(bootId), publicKey, signature);
      return isSigned ? chain[0] : undefined;
    } catch {
      // It is malformed.
      return undefined;
    }
  }
}

/** Whether each certificate is current, and the next one is a CA that has issued it. */
function isChain(chain: readonly X509Certificate[]): boolean {
  return chain.every(
    (certificate, at) =>
      dateFault(certificate, Date.now()) === undefined &&
      (at === 0 || (certificate.ca && isIssuedBy([chain[at - 1]], [certificate]))),
  );
}
