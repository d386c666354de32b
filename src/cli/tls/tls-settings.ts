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
};

export type TlsSettingValues = Values<typeof tlsSettings>;

/**
 * Loads a server's certificates; undefined if none are configured.
 *
 * @throws {CachectlError} if files are missing, or do not match
 */
export async function tlsOf(values: TlsSettingValues): Promise<RunningTls | undefined> {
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
  return runTls({ cert, key, ca, crl }, values['tls-mode']);
}
