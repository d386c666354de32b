/** The part of `status` that comes from the data path. */
import { few, STALE_AFTER_MS } from '../../model/index.ts';
import { brokenLinks, refusals, unwritableShards } from '../fleet/index.ts';
import {
  linkProblems,
  quotaWarnings,
  refusalProblems,
  unwritableProblems,
} from './data-path-problems.ts';
import type { Reading } from './handlers.ts';
import { lostProxyProblems } from './lost-proxies.ts';
import type { ServingProblem } from './serving.ts';
import type { ClusterStatus } from './views.ts';

type Cuts = NonNullable<ClusterStatus['cuts']>;

interface DataPathStatus {
  readonly fields: Pick<ClusterStatus, 'links' | 'cuts' | 'refusals' | 'unwritable'>;
  readonly problems: readonly ServingProblem[];
  readonly warnings: readonly string[];
}

export function dataPathStatus(context: Reading): DataPathStatus {
  const { fleet, host } = context;
  const links = brokenLinks(fleet);
  const refused = refusals(fleet);
  const unwritable = Array.from(unwritableShards(fleet), ([tenant, shards]) => ({
    tenant,
    shards,
  }));
  const cuts = unusedCuts({ fleet }, links);
  const rateLimited = fleet.leaseholders.flatMap(
    ({ record }) => host.accountOf(record.id)?.refusals?.tenants.map(({ tenant }) => tenant) ?? [],
  );
  // Without replicas the cause is the configuration, which `ackProblem` reports.
  const hasReplicas = (fleet.state.settings?.replicas ?? 0) > 0;
  return {
    fields: { links, cuts, refusals: refused, unwritable },
    problems: [
      ...linkProblems(links),
      ...(hasReplicas ? unwritableProblems(unwritable) : []),
      ...refusalProblems(refused),
      ...lostProxyProblems(context),
    ],
    warnings: [...cutWarnings(cuts), ...quotaWarnings(refused, rateLimited)],
  };
}

/** Broken links that no shard uses. A node that no other node reaches is reported separately. */
function unusedCuts(
  { fleet }: Pick<Reading, 'fleet'>,
  links: NonNullable<ClusterStatus['links']>,
): Cuts {
  const { unreached } = fleet;
  const used = new Set(
    links.filter(({ kind }) => kind === 'replication').map(({ from, to }) => `${from} ${to}`),
  );
  return fleet.leaseholders
    .flatMap(({ record, heartbeat }) =>
      (heartbeat?.unreached ?? [])
        .filter((to) => !unreached.has(to) && fleet.cutMs(record.id, to) > STALE_AFTER_MS)
        .map((to) => ({ from: record.name, to: fleet.nameOf(to) })),
    )
    .filter(({ from, to }) => !used.has(`${from} ${to}`));
}

function cutWarnings(cuts: Cuts): string[] {
  if (cuts.length === 0) return [];
  const named = few(cuts.map(({ from, to }) => `${from} cannot reach ${to}`));
  return [`${named}. No replica depends on that now, but one may after a failover`];
}
