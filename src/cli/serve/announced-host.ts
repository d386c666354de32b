/**
 * Checks that other machines can reach a node's announced host. A node that announces a loopback
 * address to remote peers would get shards that no other machine can reach.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { CachectlError } from '../../model/errors.ts';
import { isLoopback } from '../../model/loopback.ts';
import type { Address } from '../../base/runtime/index.ts';
import { address } from '../input/kinds.ts';

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` if the host is loopback and a peer is remote */
export async function refuseStranded(host: string, meta: readonly Address[]): Promise<void> {
  const announced = await addressesOf(host);
  if (announced.length === 0 || !announced.every(isLoopback)) return;
  const own = new Set(
    Object.values(networkInterfaces()).flatMap((all = []) => all.map((one) => one.address)),
  );
  for (const peer of meta) {
    const known = await addressesOf(peer.host);
    if (known.length === 0 || known.some((ip) => isLoopback(ip) || own.has(ip))) continue;
    const message = `the node would be announced as ${host}, which the remote meta peer ${address.format(peer)} cannot reach`;
    const hint = 'Set --listen to a routable address of this machine, or set --announce-host.';
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
  }
}

/** Empty if the name does not resolve now; it may later. */
async function addressesOf(host: string): Promise<string[]> {
  if (isIP(host) !== 0) return [host];
  try {
    return (await lookup(host, { all: true })).map((found) => found.address);
  } catch {
    return [];
  }
}
