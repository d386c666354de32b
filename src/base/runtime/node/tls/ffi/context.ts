/** Builds an `SSL_CTX` with the certificates and defaults that `node:tls` would use. */
import { hkdfSync } from 'node:crypto';
import tls, { type SecureContextOptions, type SecureVersion } from 'node:tls';
import { c, NULL, takeSslError } from './library.ts';

/** Commands of `SSL_CTX_ctrl`. */
const CONTROL = {
  addMode: 33,
  sessionCache: 44,
  ticketKeys: 59,
  addToChain: 89,
  versionMin: 123,
  versionMax: 124,
} as const;
const VERSIONS: Readonly<Record<SecureVersion, bigint>> = {
  TLSv1: 0x301n,
  'TLSv1.1': 0x302n,
  'TLSv1.2': 0x303n,
  'TLSv1.3': 0x304n,
};
/** An idle connection holds no record buffers. */
const RELEASE_BUFFERS = 0x10n;
const SERVER_CIPHER_ORDER = 1n << 22n;
const NO_RENEGOTIATION = 1n << 30n;
const CHECK_ALL_REVOCATION_LISTS = 0x4n | 0x8n;
const TICKET_KEY_BYTES = 80;

function check(result: number | bigint): void {
  if (result <= 0) throw takeSslError();
}

const KINDS = {
  certificate: { read: c.PEM_read_bio_X509_AUX, free: c.X509_free },
  key: { read: c.PEM_read_bio_PrivateKey, free: c.EVP_PKEY_free },
  list: { read: c.PEM_read_bio_X509_CRL, free: c.X509_CRL_free },
} as const;

/** Parses each PEM block. `use` must take its own reference. */
function forEachBlock(
  text: unknown,
  { read, free }: (typeof KINDS)[keyof typeof KINDS],
  use: (object: bigint, index: number) => void,
): void {
  const texts = [text].flat().filter((one) => typeof one === 'string');
  const blocks = texts.join('\n').match(/-----BEGIN [^]*?-----END [^-]*-----/g) ?? [];
  for (const [index, block] of blocks.entries()) {
    const bio = c.BIO_new(c.BIO_s_mem());
    check(bio);
    c.BIO_puts(bio, `${block}\n`);
    const object = read(bio, NULL, NULL, NULL);
    c.BIO_free(bio);
    check(object);
    try {
      use(object, index);
    } finally {
      free(object);
    }
  }
}

/**
 * The caller must free the context.
 *
 * @param options of `Credentials`
 * @throws {Error} if OpenSSL rejects them
 */
export function createContext(options: SecureContextOptions): bigint {
  c.ERR_clear_error();
  const context = c.SSL_CTX_new(c.TLS_method());
  check(context);
  try {
    setProtocol(context, options);
    setTrust(context, options);
    forEachBlock(options.cert, KINDS.certificate, (certificate, index) => {
      if (index === 0) check(c.SSL_CTX_use_certificate(context, certificate));
      else check(c.SSL_CTX_ctrl(context, CONTROL.addToChain, 1n, certificate));
    });
    forEachBlock(options.key, KINDS.key, (key) => check(c.SSL_CTX_use_PrivateKey(context, key)));
    return context;
  } catch (error) {
    c.SSL_CTX_free(context);
    throw error;
  }
}

function setProtocol(context: bigint, options: SecureContextOptions): void {
  const { ticketKeys, sessionIdContext = '' } = options;
  const ciphers = Object.groupBy(tls.DEFAULT_CIPHERS.split(':'), (name) =>
    /^!?TLS_/.test(name) ? 'suites' : 'older',
  );
  const { suites = [], older = [] } = ciphers;
  if (suites.length > 0) check(c.SSL_CTX_set_ciphersuites(context, suites.join(':')));
  if (older.length > 0) check(c.SSL_CTX_set_cipher_list(context, older.join(':')));
  const versionMin = VERSIONS[older.length > 0 ? tls.DEFAULT_MIN_VERSION : 'TLSv1.3'];
  check(c.SSL_CTX_ctrl(context, CONTROL.versionMin, versionMin, NULL));
  check(c.SSL_CTX_ctrl(context, CONTROL.versionMax, VERSIONS[tls.DEFAULT_MAX_VERSION], NULL));
  c.SSL_CTX_set_options(context, SERVER_CIPHER_ORDER | NO_RENEGOTIATION);
  c.SSL_CTX_ctrl(context, CONTROL.addMode, RELEASE_BUFFERS, NULL);
  // Sessions are resumed by tickets only, so the server stores nothing.
  c.SSL_CTX_ctrl(context, CONTROL.sessionCache, 0n, NULL);
  check(c.SSL_CTX_set_session_id_context(context, sessionIdContext, sessionIdContext.length));
  if (ticketKeys === undefined) return;
  const keys = hkdfSync('sha256', ticketKeys, '', 'tickets', TICKET_KEY_BYTES);
  check(c.SSL_CTX_ctrl(context, CONTROL.ticketKeys, BigInt(TICKET_KEY_BYTES), keys));
}

function setTrust(context: bigint, { ca, crl }: SecureContextOptions): void {
  const store = c.SSL_CTX_get_cert_store(context);
  forEachBlock(ca, KINDS.certificate, (certificate) => {
    check(c.X509_STORE_add_cert(store, certificate));
    check(c.SSL_CTX_add_client_CA(context, certificate));
  });
  forEachBlock(crl, KINDS.list, (list) => {
    check(c.X509_STORE_add_crl(store, list));
    check(c.X509_STORE_set_flags(store, CHECK_ALL_REVOCATION_LISTS));
  });
}
