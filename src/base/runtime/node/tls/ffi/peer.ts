/** What OpenSSL has learned about the peer in a handshake. */
import { X509Certificate } from 'node:crypto';
import { CHAIN_LENGTH_MAX, type Handshake } from '../tls-stack.ts';
import { c, ffi, NULL } from './library.ts';

/** The names of `X509_V_ERR_*`, for the errors that `Credentials.refusalOf` explains. */
const VERIFY_ERRORS: ReadonlyMap<bigint, string> = new Map([
  [3n, 'UNABLE_TO_GET_CRL'],
  [18n, 'DEPTH_ZERO_SELF_SIGNED_CERT'],
  [19n, 'SELF_SIGNED_CERT_IN_CHAIN'],
  [20n, 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
  [21n, 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'],
  [23n, 'CERT_REVOKED'],
  [26n, 'INVALID_PURPOSE'],
]);

/** @throws {Error} if a certificate cannot be converted */
export function peerOf(ssl: bigint): Pick<Handshake, 'chain' | 'verifyError'> {
  const own = c.SSL_get0_peer_certificate(ssl);
  if (own === NULL) return { chain: [], verifyError: 'NO_CERTIFICATE' };
  const stack = c.SSL_get_peer_cert_chain(ssl);
  const length = stack === NULL ? 0 : Math.min(CHAIN_LENGTH_MAX, c.OPENSSL_sk_num(stack));
  const others = Array.from({ length }, (_, index) => c.OPENSSL_sk_value(stack, index));
  // Only a client's stack begins with the peer's own certificate.
  const chain = [...new Set([own, ...others])].map(certificateOf);
  const result = c.SSL_get_verify_result(ssl);
  if (result === 0n) return { chain, verifyError: undefined };
  const text = ffi.toString(c.X509_verify_cert_error_string(result));
  return { chain, verifyError: VERIFY_ERRORS.get(result) ?? text ?? String(result) };
}

function certificateOf(x509: bigint): X509Certificate {
  const der = new Uint8Array(Math.max(0, c.i2d_X509(x509, NULL)));
  if (der.length > 0) c.i2d_X509(x509, BigUint64Array.of(ffi.getRawPointer(der)));
  return new X509Certificate(der);
}
