/** `cachectl`, the package's main entry: the client on the real network and clock. */
import './node-version.ts';
import type { ClientRuntime } from '../base/runtime/index.ts';
import { clientRuntime, simulatedRuntime } from '../base/runtime/node/client.ts';
import { CacheClient } from './client.ts';
import { readTls, type CacheOptions } from './options.ts';

export * from './index.ts';

/**
 * Connects to a cluster or a standalone node.
 *
 *     await using cache = await connect({ seeds: ['127.0.0.1:7400'] });
 *     await cache.set('greeting', 'hello', { ttl: '10m' });
 *
 * @throws {CachectlError} `ERR_CACHECTL_CONNECT`, `ERR_CACHECTL_TIMEOUT` or `ERR_CACHECTL_AUTH` if
 * no seed is usable within the connect timeout; `ERR_CACHECTL_VALUE` for an invalid option.
 */
export async function connect(options: CacheOptions): Promise<CacheClient> {
  return CacheClient.connect(await runtimeFor(options), options, true);
}

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` */
async function runtimeFor(options: CacheOptions): Promise<ClientRuntime> {
  const tls = readTls(options);
  const simulated = simulatedRuntime();
  if (simulated !== undefined) return simulated;
  if (tls === undefined) return clientRuntime;
  const { serverName, ca, cert, key } = tls;
  const { secureClientRuntime } = await import('../base/runtime/node/tls/secure-client.ts');
  return secureClientRuntime({
    ...(ca === undefined ? {} : { ca: Buffer.from(ca) }),
    ...(cert === undefined ? {} : { cert: Buffer.from(cert) }),
    ...(key === undefined ? {} : { key: Buffer.from(key) }),
    ...(serverName === undefined ? {} : { servername: serverName }),
  });
}
