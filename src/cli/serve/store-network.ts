/** TLS for connections to an external metadata store. */
import { readFileSync } from 'node:fs';
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import type { ClientTls } from '../../base/runtime/node/tls/secure-client.ts';
import type { MetaSettingValues } from './meta-settings.ts';

/**
 * Undefined without TLS.
 *
 * @throws {CachectlError} `ERR_CACHECTL_USAGE` if files are missing or unreadable
 */
export async function storeNetworkOf(
  values: Pick<MetaSettingValues, 'store-ca' | 'store-cert' | 'store-key'>,
): Promise<ClientRuntime['network'] | undefined> {
  const { 'store-ca': ca, 'store-cert': cert, 'store-key': key } = values;
  if (ca === undefined && cert === undefined && key === undefined) return undefined;
  if (ca === undefined || (cert === undefined) !== (key === undefined)) {
    const message = '--store-cert and --store-key must be used together, and require --store-ca';
    throw new CachectlError('ERR_CACHECTL_USAGE', message);
  }
  const files = { ca, ...(cert === undefined || key === undefined ? {} : { cert, key }) };
  const read = (): ClientTls =>
    Object.fromEntries(Object.entries(files).map(([name, file]) => [name, contentOf(file)]));
  let tls = read();
  // Imported on demand, because it is slow to load.
  const { secureClientRuntime } = await import('../../base/runtime/node/tls/secure-client.ts');
  const { createSecureContext } = await import('node:tls');
  return {
    // Connections are long-lived and rare, so each one rereads the files to pick up renewals.
    connect: (address, handler) => {
      try {
        const renewed = read();
        createSecureContext(renewed);
        tls = renewed;
      } catch {
        // The files are being replaced: one is missing, or the key is not yet that of the certificate.
      }
      return secureClientRuntime(tls).network.connect(address, handler);
    },
  };
}

function contentOf(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CachectlError('ERR_CACHECTL_USAGE', `cannot read '${file}': ${reason}`, { cause });
  }
}
