/**
 * Whether other machines can reach a node by what it announces: one that names a loopback address to
 * peers elsewhere would be given shards that nobody else finds.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { CachectlError } from '../../model/errors.ts';
import { isLoopback } from '../../model/loopback.ts';
import type { Address } from '../../base/runtime/index.ts';
import { address } from '../input/kinds.ts';

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` where a peer is on another machine, and the host is not */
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

/** None where the name is not known now: it may be later. */
async function addressesOf(host: string): Promise<string[]> {
  if (isIP(host) !== 0) return [host];
  try {
    return (await lookup(host, { all: true })).map((found) => found.address);
  } catch {
    return [];
  }
}
