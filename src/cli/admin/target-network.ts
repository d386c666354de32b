/** The network over which a command reaches the meta peers. */
import type { Network } from '../../base/runtime/index.ts';
import { network } from '../../base/runtime/node/network.ts';

/** @param tlsCa the cluster's CA file; undefined: no TLS */
export async function networkTo(tlsCa: string | undefined): Promise<Network> {
  if (tlsCa === undefined) return network;
  // Imported on demand, because it is slow to load.
  const { callerNetwork } = await import('../tls/running-tls.ts');
  return callerNetwork({ ca: tlsCa });
}
