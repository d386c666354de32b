/** Describes broken links and refused requests, with their remedies: for `status` and `doctor`. */
import { few, plural } from '../../model/few.ts';
import type { ServingProblem } from './serving.ts';
import type { ClusterStatus } from './views.ts';
import { roughTime } from './format.ts';

type Link = NonNullable<ClusterStatus['links']>[number];
type Refusal = NonNullable<ClusterStatus['refusals']>[number];

const LINKS_NAMED_MAX = 10;
const OWN_QUOTA = 'memory-quota';

const LINK_MESSAGES: Readonly<Record<string, { purpose: string; port: string; effect: string }>> = {
  replication: { purpose: 'replication', port: 'replication', effect: 'writes fail' },
  forwarding: { purpose: 'forwarding', port: 'client', effect: 'requests fail' },
  proxy: { purpose: 'proxy', port: 'client', effect: 'requests fail' },
  pubsub: { purpose: 'Pub/Sub', port: 'client', effect: 'messages are lost' },
};

const REFUSAL_MESSAGES: Readonly<Record<string, { what: string; remedy: string }>> = {
  NOREPLICAS: {
    what: 'writes are refused with NOREPLICAS',
    remedy: "Restore the replicas, or relax the tenant's --ack or --max-unreplicated limits.",
  },
  CLUSTERDOWN: {
    what: 'requests are refused with CLUSTERDOWN',
    remedy: 'Check the primaries: cachectl shard list',
  },
  OOM: {
    what: 'writes are refused with OOM',
    remedy: 'Add nodes, increase their --memory, or delete keys.',
  },
  OVERLOADED: {
    what: 'requests are refused with OVERLOADED',
    remedy: 'Add nodes, or limit the busiest tenant: cachectl top',
  },
  unreachable: {
    what: 'requests fail for lack of a reachable primary',
    remedy: "Check the proxy's connections to the nodes.",
  },
  'max-clients': {
    what: 'connections are refused at max-clients',
    remedy: 'Raise max-clients, or find the client that opens too many connections.',
  },
};

const describeTenants = (names: readonly string[]): string =>
  `${names.length === 1 ? 'tenant' : 'tenants'} ${few(names.toSorted())}`;

export function linkProblems(links: readonly Link[] = []): ServingProblem[] {
  // Links that make requests fail come first.
  const ordered = links.toSorted((one, other) => other.tenants.length - one.tenants.length);
  const problems = ordered.slice(0, LINKS_NAMED_MAX).map(linkProblem);
  const rest = links.length - problems.length;
  if (rest === 0) return problems;
  const finding = `${plural(rest, 'more link is', 'more links are')} down`;
  return [...problems, { finding, remedy: 'List them with: cachectl status --json' }];
}

function linkProblem({ kind, from, to, forMs, tenants }: Link): ServingProblem {
  const { purpose, port, effect } = LINK_MESSAGES[kind] ?? {
    ...LINK_MESSAGES['proxy'],
    purpose: kind,
  };
  const isReplication = kind === 'replication';
  const state = isReplication ? 'is down or stalled' : 'is down';
  const time = forMs === null ? '' : ` (${roughTime(forMs)})`;
  const effects = [
    ...(tenants.length === 0 ? [] : [`${effect} for ${describeTenants(tenants)}`]),
    ...(isReplication ? [`${from} lacks the recent writes of ${to}`] : []),
  ];
  const consequence = effects.length === 0 ? '' : `: ${effects.join(', and ')}`;
  return {
    finding: `the ${purpose} link from ${from} to ${to} ${state}${time}${consequence}`,
    remedy: `Check the network from ${from} to the ${port} port of ${to}, and the load of both.`,
  };
}

export function unwritableProblems(unwritable: ClusterStatus['unwritable'] = []): ServingProblem[] {
  if (unwritable.length === 0) return [];
  const shards = plural(Math.max(...unwritable.map((one) => one.shards)), 'shard');
  const tenants = describeTenants(unwritable.map(({ tenant }) => tenant));
  return [
    {
      finding: `too few replicas are in sync in ${shards}, so writes fail there for ${tenants}`,
      remedy: 'Restore the nodes or links that are down, or add nodes.',
    },
  ];
}

/** One problem per reason. A tenant's own quota is not a cluster fault: see `quotaWarnings`. */
export function refusalProblems(refusals: readonly Refusal[] = []): ServingProblem[] {
  const faults = refusals.filter(({ reason }) => reason !== OWN_QUOTA);
  return Array.from(new Set(faults.map(({ reason }) => reason)), (reason) => {
    const own = faults.filter((refusal) => refusal.reason === reason);
    const { what, remedy } = REFUSAL_MESSAGES[reason] ?? {
      what: `requests are refused (${reason})`,
      remedy: 'Check their logs.',
    };
    const members = few([...new Set(own.map(({ member }) => member))].toSorted());
    const tenants = [...new Set(own.flatMap(({ tenant }) => tenant ?? []))];
    const whose = tenants.length === 0 ? '' : ` for ${describeTenants(tenants)}`;
    const count = own.reduce((sum, refusal) => sum + refusal.count, 0);
    return { finding: `${what} on ${members}${whose} (${count} so far)`, remedy };
  });
}

/** @param rateLimited the tenants that a rate or connection quota has refused in the last minute */
export function quotaWarnings(
  refusals: readonly Refusal[],
  rateLimited: readonly string[],
): string[] {
  const full = refusals.flatMap(({ reason, tenant }) =>
    reason === OWN_QUOTA ? (tenant ?? []) : [],
  );
  const names = [...new Set([...full, ...rateLimited])].toSorted();
  if (names.length === 0) return [];
  const remedy = `See: cachectl tenant show ${names[0]}`;
  return [`quotas have recently refused requests of ${describeTenants(names)}. ${remedy}`];
}
