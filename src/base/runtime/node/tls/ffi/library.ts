/**
 * The C functions of libc, libuv and OpenSSL that this stack calls. All are in the Node.js binary or
 * its libraries. Importing this file throws if one is missing.
 *
 * Addresses are declared as `u64`, since `node:ffi` checks each `pointer` for several other types.
 */
import { bindDirect, native, signature as call } from '../../native-calls.ts';

export const { ffi, lib } = native();

// The results of `read` and `write` are `ssize_t`, and far below 2^31.
export const read = bindDirect('read', 'i32', 'i32', 'u64', 'u64');
export const write = bindDirect('write', 'i32', 'i32', 'u64', 'u64');
export const epollWait = bindDirect('epoll_wait', 'i32', 'i32', 'u64', 'i32', 'i32');
export const bioPending = bindDirect('BIO_ctrl_pending', 'i32', 'u64');
export const bioRead = bindDirect('BIO_read', 'i32', 'u64', 'u64', 'i32');
export const bioWrite = bindDirect('BIO_write', 'i32', 'u64', 'u64', 'i32');
export const sslRead = bindDirect('SSL_read', 'i32', 'u64', 'u64', 'i32');
export const sslWrite = bindDirect('SSL_write', 'i32', 'u64', 'u64', 'i32');

export const c = lib.getFunctions({
  __errno_location: call('u64'),
  calloc: call('u64', 'u64', 'u64'),
  shutdown: call('i32', 'i32', 'i32'),
  epoll_create1: call('i32', 'i32'),
  epoll_ctl: call('i32', 'i32', 'i32', 'i32', 'u64'),

  uv_handle_size: call('u64', 'i32'),
  uv_poll_init: call('i32', 'u64', 'u64', 'i32'),
  uv_poll_start: call('i32', 'u64', 'i32', 'u64'),
  uv_ref: call('void', 'u64'),
  uv_unref: call('void', 'u64'),

  BIO_ctrl: call('i64', 'u64', 'i32', 'i64', 'u64'),
  BIO_free: call('i32', 'u64'),
  BIO_new: call('u64', 'u64'),
  BIO_puts: call('i32', 'u64', 'string'),
  BIO_s_mem: call('u64'),
  BIO_up_ref: call('i32', 'u64'),
  ERR_clear_error: call('void'),
  ERR_peek_error: call('u64'),
  ERR_reason_error_string: call('u64', 'u64'),
  EVP_PKEY_free: call('void', 'u64'),
  OPENSSL_sk_num: call('i32', 'u64'),
  OPENSSL_sk_value: call('u64', 'u64', 'i32'),
  PEM_read_bio_PrivateKey: call('u64', 'u64', 'u64', 'u64', 'u64'),
  PEM_read_bio_X509_AUX: call('u64', 'u64', 'u64', 'u64', 'u64'),
  PEM_read_bio_X509_CRL: call('u64', 'u64', 'u64', 'u64', 'u64'),
  SSL_CTX_add_client_CA: call('i32', 'u64', 'u64'),
  SSL_CTX_ctrl: call('i64', 'u64', 'i32', 'i64', 'pointer'),
  SSL_CTX_free: call('void', 'u64'),
  SSL_CTX_get_cert_store: call('u64', 'u64'),
  SSL_CTX_new: call('u64', 'u64'),
  SSL_CTX_set_cipher_list: call('i32', 'u64', 'string'),
  SSL_CTX_set_ciphersuites: call('i32', 'u64', 'string'),
  SSL_CTX_set_options: call('u64', 'u64', 'u64'),
  SSL_CTX_set_session_id_context: call('i32', 'u64', 'string', 'u32'),
  SSL_CTX_use_PrivateKey: call('i32', 'u64', 'u64'),
  SSL_CTX_use_certificate: call('i32', 'u64', 'u64'),
  SSL_ctrl: call('i64', 'u64', 'i32', 'i64', 'string'),
  SSL_do_handshake: call('i32', 'u64'),
  SSL_free: call('void', 'u64'),
  SSL_get0_peer_certificate: call('u64', 'u64'),
  SSL_get_error: call('i32', 'u64', 'i32'),
  SSL_get_peer_cert_chain: call('u64', 'u64'),
  SSL_get_verify_result: call('i64', 'u64'),
  SSL_new: call('u64', 'u64'),
  SSL_set_accept_state: call('void', 'u64'),
  SSL_set_alpn_protos: call('i32', 'u64', 'pointer', 'u32'),
  SSL_set_bio: call('void', 'u64', 'u64', 'u64'),
  SSL_set_connect_state: call('void', 'u64'),
  SSL_set_verify: call('void', 'u64', 'i32', 'u64'),
  SSL_shutdown: call('i32', 'u64'),
  SSL_want: call('i32', 'u64'),
  TLS_method: call('u64'),
  X509_CRL_free: call('void', 'u64'),
  X509_STORE_add_cert: call('i32', 'u64', 'u64'),
  X509_STORE_add_crl: call('i32', 'u64', 'u64'),
  X509_STORE_set_flags: call('i32', 'u64', 'u64'),
  X509_free: call('void', 'u64'),
  X509_verify_cert_error_string: call('u64', 'i64'),
  i2d_X509: call('i32', 'u64', 'pointer'),
});

export const NULL = 0n;

const errno = new Int32Array(ffi.toArrayBuffer(c.__errno_location(), 4, false));

/** Read it right after a call has failed. */
export const lastErrno = (): number => errno[0];

/** Takes OpenSSL's errors, which `node:crypto` would otherwise report as its own. */
export function takeSslError(): NodeJS.ErrnoException {
  const text = c.ERR_reason_error_string(c.ERR_peek_error());
  const reason = ffi.toString(text) ?? 'unknown error';
  c.ERR_clear_error();
  const code = `ERR_SSL_${reason.toUpperCase().replaceAll(' ', '_')}`;
  return Object.assign(new Error(reason), { code });
}

/** Memory that is never freed or moved. */
export function allocate(length: number): { at: bigint; buffer: ArrayBuffer } {
  const at = c.calloc(1n, BigInt(length));
  if (at === NULL) throw new RangeError(`cannot allocate ${length} bytes`);
  return { at, buffer: ffi.toArrayBuffer(at, length, false) };
}
