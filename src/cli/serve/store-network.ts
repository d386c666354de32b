/** How a store of others is reached that keeps the metadata. */
import { readFileSync } from 'node:fs';
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import type { ClientTls } from '../../base/runtime/node/tls/secure-client.ts';
import type { MetaSettingValues } from './meta-settings.ts';

/**
 * Undefined: in plain text.
 *
 * @throws {CachectlError} `ERR_CACHECTL_USAGE` where files are missing or cannot be read
 */
export async function storeNetworkOf(
  values: Pick<MetaSettingValues, 'store-ca' | 'store-cert' | 'store-key'>,
): Promise<ClientRuntime['network'] | undefined> {
  const { 'store-ca': ca, 'store-cert': cert, 'store-key': key } = values;
  if (ca === undefined && cert === undefined && key === undefined) return undefined;
  if (ca === undefined || (cert === undefined) !== (key === undefined)) {
    const words = '--store-cert and --store-key must be used together, and require --store-ca';
    throw new CachectlError('ERR_CACHECTL_USAGE', words);
  }
  const files = { ca, ...(cert === undefined || key === undefined ? {} : { cert, key }) };
  const read = (): ClientTls =>
    Object.fromEntries(Object.entries(files).map(([name, file]) => [name, contentOf(file)]));
  let tls = read();
  // Loaded where it is used: it takes a while.
  const { secureClientRuntime } = await import('../../base/runtime/node/tls/secure-client.ts');
  const { createSecureContext } = await import('node:tls');
  return {
    // Connections are kept and new ones are rare, so each of them reads the files again.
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
