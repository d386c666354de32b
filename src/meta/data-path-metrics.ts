/** The leader's metrics of the data path: the same facts as in `status`. */
import { sample, type MetricRow, type MetricSample } from '../model/index.ts';
import { brokenLinks, isReporting, refusals, unwritableShards, type Fleet } from './fleet/index.ts';
import type { MetaPeer } from './peer.ts';

type Row = MetricRow<{ readonly peer: MetaPeer }>;

const SERIES_MAX = 1000;

function gauge(
  name: string,
  help: string,
  labels: readonly string[],
  read: (fleet: Fleet) => readonly MetricSample[],
): Row {
  return {
    name: `cachectl_${name}`,
    type: 'gauge',
    help: `${help} Reported by the leader.`,
    labels,
    read: ({ peer }) => (peer.isLeading ? read(peer.fleet).slice(0, SERIES_MAX) : undefined),
  };
}

export const DATA_PATH_METRICS: readonly Row[] = [
  gauge(
    'link_down',
    '1 for each link that a member needs and cannot use.',
    ['kind', 'from', 'to'],
    (fleet) => brokenLinks(fleet).map(({ kind, from, to }) => sample(1, { kind, from, to })),
  ),
  gauge(
    'link_down_tenant',
    '1 for each tenant whose requests fail because of such a link.',
    ['kind', 'from', 'to', 'tenant'],
    (fleet) =>
      brokenLinks(fleet).flatMap(({ kind, from, to, tenants }) =>
        tenants.map((tenant) => sample(1, { kind, from, to, tenant })),
      ),
  ),
  gauge(
    'unwritable_shards',
    "Shards with too few replicas in sync for a tenant's writes.",
    ['tenant'],
    (fleet) =>
      Array.from(unwritableShards(fleet), ([tenant, shards]) => sample(shards, { tenant })),
  ),
  gauge(
    'refusing_requests',
    'Requests in a series of refusals that has lasted for a second and still goes on.',
    ['reason', 'member', 'tenant'],
    (fleet) =>
      refusals(fleet).map(({ reason, member, tenant, count }) =>
        sample(count, { reason, member, tenant: tenant ?? '' }),
      ),
  ),
  gauge(
    'members_unreported',
    'Nodes and proxies that count as up but have sent no heartbeat for two seconds.',
    [],
    (fleet) => [
      sample(fleet.leaseholders.filter(({ record }) => !isReporting(fleet, record.id)).length),
    ],
  ),
];
