/**
 * Which proxy a Sentinel client of the port for data is given as its primary. Pure.
 *
 * The choice depends only on the client's IP address and on the usable proxies. So all proxies give
 * a client the same answer, clients spread over the proxies, and the loss of one moves only its own
 * clients (rendezvous hashing).
 */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import { formatAddress, isLoopback } from '../model/index.ts';
import type { Address, Connection } from '../base/runtime/index.ts';

const addressSchema = z.object({ host: z.string(), port: z.int() });
const portsSchema = z.object({ plain: addressSchema.optional(), tls: addressSchema.optional() });

/** What a proxy says about itself to the others. */
export const proxyReportSchema = z.object({
  id: z.string(),
  /** Its announced host. */
  host: z.string(),
  /** Its ports for clients. */
  plain: addressSchema.optional(),
  tls: addressSchema.optional(),
  /** The initial namespace of its clients. Proxies that differ in it serve different keys. */
  entry: z.string(),
  /** False while it starts or stops. */
  isOpen: z.boolean(),
  unservedShards: z.int(),
  /** Absent from earlier releases, like the following. The IP addresses of its machine. */
  addresses: z.array(z.string()).optional(),
  startedAtMs: z.number().optional(),
  sentinel: portsSchema.optional(),
  reader: portsSchema.optional(),
});

export type ProxyReport = z.infer<typeof proxyReportSchema>;

export interface SentinelClient {
  readonly host: string;
  readonly isSecure: boolean;
}

/** A socket that listens on `::` shows IPv4 addresses with a prefix. */
export function withoutMapping({ host, port }: Address): Address {
  return { host: host.replace(/^::ffff:(?=\d+\.)/i, ''), port };
}

export function clientOf({ remote, secured }: Connection): SentinelClient {
  return { host: withoutMapping(remote).host, isSecure: secured !== undefined };
}

/** A proxy as one client can reach it. */
export interface Offer extends Address {
  readonly id: string;
  /** `host:port` */
  readonly name: string;
  /** Whether it runs on the client's machine. */
  readonly isLocal: boolean;
}

/**
 * The proxies that the client can reach, each address once.
 *
 * @param ownHost the announced host of the proxy that the client has asked
 * @param purpose default: their ports for data
 */
export function offersFor(
  client: SentinelClient,
  ownHost: string,
  proxies: readonly ProxyReport[],
  purpose?: 'sentinel' | 'reader',
): Offer[] {
  const isClientHere = isLoopback(client.host);
  const offers = new Map<string, Offer>();
  for (const proxy of proxies) {
    const { id, host, addresses = [] } = proxy;
    const { plain, tls } = (purpose === undefined ? proxy : proxy[purpose]) ?? {};
    const address = client.isSecure ? tls : plain;
    // A proxy that announces a loopback address, and yet has answered, is on this machine.
    const isLocal = isClientHere
      ? host === ownHost || isLoopback(host)
      : [host, ...addresses].includes(client.host);
    if (address === undefined || (isLoopback(address.host) && !(isClientHere && isLocal))) continue;
    const name = formatAddress(address);
    if (!offers.has(name)) offers.set(name, { ...address, id, name, isLocal });
  }
  return [...offers.values()];
}

/** A proxy on the client's own machine is preferred. */
export function choose(client: SentinelClient, offers: readonly Offer[]): Offer | undefined {
  const local = offers.filter(({ isLocal }) => isLocal);
  let best: { readonly offer: Offer; readonly rank: string } | undefined;
  for (const offer of local.length > 0 ? local : offers) {
    const rank = createHash('sha1').update(`${client.host} ${offer.name}`).digest('hex');
    if (best === undefined || rank > best.rank) best = { offer, rank };
  }
  return best?.offer;
}
