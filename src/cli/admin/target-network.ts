/** How commands reach a cluster. */
import type { Network } from '../../base/runtime/index.ts';
import { network } from '../../base/runtime/node/network.ts';

/** @param tlsCa the file of its authorities; undefined: it is asked in plain text */
export async function networkTo(tlsCa: string | undefined): Promise<Network> {
  if (tlsCa === undefined) return network;
  // Loaded where it is used: it takes a while.
  const { callerNetwork } = await import('../tls/running-tls.ts');
  return callerNetwork({ ca: tlsCa });
}
