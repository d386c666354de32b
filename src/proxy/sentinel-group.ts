/**
 * What the Sentinel port tells a client, and the events that lead from one answer to the next. Pure.
 *
 * As with Redis Sentinel, all clients get the same primary: the usable proxy that started first,
 * among those with a Sentinel port. So the proxies agree without a vote, and one that restarts does
 * not take the clients back. The reader ports of these proxies are the replicas.
 */
import { createHash } from 'node:crypto';
import { offersFor, type Offer, type ProxyReport, type SentinelClient } from './sentinel-choice.ts';

export interface Group {
  readonly primary: Offer;
  readonly replicas: readonly Offer[];
  /** Without the one that answers. */
  readonly sentinels: readonly Offer[];
}

export type SentinelEvent = readonly [channel: string, message: string];

/** Undefined if the client can reach no proxy's port for data, not even that of `own`. */
export function groupFor(
  client: SentinelClient,
  own: ProxyReport,
  usable: readonly ProxyReport[],
): Group | undefined {
  const members = usable
    .filter(({ sentinel }) => sentinel?.plain !== undefined || sentinel?.tls !== undefined)
    .toSorted((a, b) => (a.startedAtMs ?? 0) - (b.startedAtMs ?? 0) || (a.id < b.id ? -1 : 1));
  // Sentinels may be plaintext while the data needs TLS, or the reverse.
  const isSecure = client.isSecure ? own.tls !== undefined : own.plain === undefined;
  const forData = { ...client, isSecure };
  const primary = offersFor(forData, own.host, [...members, own]).at(0);
  if (primary === undefined) return undefined;
  const others = members.filter(({ id }) => id !== own.id);
  return {
    primary,
    replicas: offersFor(forData, own.host, members, 'reader').map(withOwnId),
    sentinels: offersFor(client, own.host, others, 'sentinel'),
  };
}

/** Clients tell servers apart by their ids, and the primary's proxy has a replica too. */
function withOwnId(replica: Offer): Offer {
  return { ...replica, id: createHash('sha1').update(`reader of ${replica.id}`).digest('hex') };
}

/**
 * In the order and format of Redis Sentinel, for the primary of this name.
 *
 * @param met the addresses that the client has been told of, by name
 */
export function eventsBetween(
  before: Group,
  after: Group,
  name: string,
  met: ReadonlySet<string>,
): SentinelEvent[] {
  const isSwitch = before.primary.name !== after.primary.name;
  const about = (kind: 'slave' | 'sentinel', { host, port, ...it }: Offer): string =>
    `${kind} ${kind === 'slave' ? it.name : it.id} ${host} ${port} @ ${nameOf(name, after.primary)}`;
  const changes = (kind: 'slave' | 'sentinel', old: readonly Offer[], now: readonly Offer[]) => [
    ...without(old, now).map((it): SentinelEvent => ['+sdown', about(kind, it)]),
    ...without(now, old).map((it): SentinelEvent => [
      met.has(it.name) ? '-sdown' : `+${kind}`,
      about(kind, it),
    ]),
  ];
  const old = `master ${nameOf(name, before.primary)}`;
  const failover: SentinelEvent[] = [
    ['+sdown', old],
    ['+odown', `${old} #quorum 1/1`],
    ['+failover-end', old],
    [
      '+switch-master',
      `${nameOf(name, before.primary)} ${after.primary.host} ${after.primary.port}`,
    ],
    ...after.replicas.map((it): SentinelEvent => ['+slave', about('slave', it)]),
  ];
  return [
    ...(isSwitch ? failover : []),
    ...changes('slave', before.replicas, after.replicas),
    ...changes('sentinel', before.sentinels, after.sentinels),
  ];
}

const nameOf = (name: string, { host, port }: Offer): string => `${name} ${host} ${port}`;

function without(offers: readonly Offer[], others: readonly Offer[]): Offer[] {
  return offers.filter(({ name }) => others.every((other) => other.name !== name));
}
