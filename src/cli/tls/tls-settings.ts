/** The TLS settings of a server, and their validation. */
import { CachectlError } from '../../model/errors.ts';
import type { RunningTls } from './running-tls.ts';
import { choice, filePath, type Kind } from '../input/kinds.ts';
import { setting, type Values } from '../input/settings.ts';

const tls = <T>(kind: Kind<T>, summary: string) => ({
  ...setting(kind, undefined, summary),
  group: 'TLS',
});

export const tlsSettings = {
  'tls-cert': tls(filePath, 'TLS certificate, including intermediates.'),
  'tls-key': tls(filePath, 'Private key of the certificate.'),
  'tls-ca': tls(filePath, 'Trusted CA certificates.'),
  'tls-crl': tls(filePath, 'Certificate revocation list (CRL).'),
  'tls-mode': {
    ...setting(
      choice(['prefer', 'require'] as const),
      'prefer',
      'Whether cluster members may still connect without TLS. Set it to `require` once all have certificates.',
    ),
    group: 'TLS',
  },
  'tls-stack': {
    ...setting(
      choice(['auto', 'node'] as const),
      'auto',
      'With `auto`, TLS calls OpenSSL through node:ffi where it can, which needs less CPU. With `node`, it always uses node:tls.',
    ),
    group: 'TLS',
  },
};

/** For nodes and proxies. The names and values are those of Redis. */
export const clientCertificateSettings = {
  'tls-auth-clients': {
    ...setting(
      choice(['no', 'optional', 'yes'] as const),
      'optional',
      'Whether TLS clients must present a certificate from --tls-ca. With `optional`, it is verified if they do.',
    ),
    group: 'TLS',
  },
  'tls-auth-clients-user': {
    ...setting(
      choice(['off', 'CN'] as const),
      'off',
      "With `CN`, a client is logged in as the user in its certificate's common name, such as shop:reports.",
    ),
    group: 'TLS',
  },
};

export type TlsSettingValues = Values<typeof tlsSettings>;
type ClientCertificateValues = Values<typeof clientCertificateSettings>;

/** @throws {CachectlError} `ERR_CACHECTL_USAGE` if a setting about client certificates has no effect */
export function checkClientCertificates(
  values: TlsSettingValues & ClientCertificateValues & { readonly 'tls-listen'?: unknown },
): void {
  const { 'tls-auth-clients': required, 'tls-auth-clients-user': user } = values;
  if (required !== 'yes' && user !== 'CN') return;
  const given = user === 'CN' ? '--tls-auth-clients-user CN' : '--tls-auth-clients yes';
  const missing = (['tls-listen', 'tls-ca'] as const).find((name) => values[name] === undefined);
  if (missing !== undefined) {
    throw new CachectlError('ERR_CACHECTL_USAGE', `${given} requires --${missing}`);
  }
  if (required === 'no') {
    const message = `${given} cannot be used with --tls-auth-clients no, which ignores certificates`;
    throw new CachectlError('ERR_CACHECTL_USAGE', message);
  }
}

/**
 * Loads a server's certificates; undefined if none are configured.
 *
 * @throws {CachectlError} if files are missing, or do not match
 */
export async function tlsOf(
  values: TlsSettingValues & ClientCertificateValues,
  isStandalone = false,
): Promise<RunningTls | undefined> {
  const { 'tls-cert': cert, 'tls-key': key, 'tls-ca': ca, 'tls-crl': crl } = values;
  if (cert === undefined || key === undefined) {
    const given = Object.entries({ '--tls-cert': cert, '--tls-key': key, '--tls-ca': ca });
    const [missing, there] = [given.filter(([, file]) => !file), given.filter(([, file]) => file)];
    if (there.length === 0) return undefined;
    const message = `${there[0]?.[0]} requires ${missing[0]?.[0]}`;
    const hint = 'Create a certificate and its key with `cachectl cert create`.';
    throw new CachectlError('ERR_CACHECTL_USAGE', message, { hint });
  }
  const { runTls } = await import('./running-tls.ts');
  return runTls({ cert, key, ca, crl, isStandalone }, values, {
    required: values['tls-auth-clients'] ?? clientCertificateSettings['tls-auth-clients'].default,
    logsIn: values['tls-auth-clients-user'] === 'CN',
  });
}
