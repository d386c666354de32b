/**
 * A meta peer's metrics: its Raft state, and the cluster according to its copy of the metadata.
 * Only the leader knows which nodes are alive.
 */
import {
  formatDuration,
  MOVE_PHASES,
  readMetrics,
  sample,
  type LossRecord,
  type MetricRow,
  type MetricSample,
  type MetricSteps,
  type Objective,
  metricRow,
  tlsMetrics,
} from '../model/index.ts';
import type { PeerStatus } from '../raft/index.ts';
import { DATA_PATH_METRICS } from './data-path-metrics.ts';
import type { ObjectiveStatus } from './objectives/index.ts';
import type { MetaPeer } from './peer.ts';

interface PeerView {
  readonly peer: MetaPeer;
  readonly raft: PeerStatus;
}

type Row = MetricRow<PeerView>;

const counter = metricRow<PeerView>('counter');
const gauge = metricRow<PeerView>('gauge');

const BY_OBJECTIVE = ['tenant', 'objective'];
const BY_LOSS = ['tenant', 'kind'];
const LOSSES_SHOWN = 100;

export const META_METRICS: readonly Row[] = [
  ...tlsMetrics<PeerView>(({ peer }) => peer.runtime.network.tls),
  gauge('raft_term', 'Current Raft term.', ({ raft }) => raft.term),
  gauge('raft_leading', 'Whether the peer is the leader: 1 or 0.', ({ peer }) =>
    Number(peer.isLeading),
  ),
  gauge('raft_leader_known', 'Whether the peer knows a leader: 1 or 0.', ({ peer }) =>
    Number(peer.isLeading || peer.leaderAddress !== undefined),
  ),
  counter(
    'raft_elections_total',
    'Elections that the peer started.',
    ({ peer }) => peer.raftCounts.elections,
  ),
  counter(
    'raft_elections_won_total',
    'Elections that the peer won.',
    ({ peer }) => peer.raftCounts.leaderships,
  ),
  gauge(
    'raft_commit_index',
    'Index of the last committed log entry.',
    ({ raft }) => raft.commitIndex,
  ),
  gauge(
    'raft_commit_lag_entries',
    'Log entries that are not committed yet.',
    ({ raft }) => raft.lastIndex - raft.commitIndex,
  ),
  gauge(
    'raft_apply_lag_entries',
    'Committed entries that are not applied yet.',
    ({ raft }) => raft.commitIndex - raft.appliedIndex,
  ),
  gauge(
    'raft_follower_lag_entries',
    'Log entries by which another peer lags. Reported by the leader.',
    ({ peer }) =>
      peer.isLeading
        ? peer
            .peers()
            .flatMap(({ name, behind }) =>
              name === peer.name ? [] : [sample(behind, { peer: name })],
            )
        : undefined,
    ['peer'],
  ),
  counter('raft_syncs_total', 'Syncs of the log to disk.', ({ peer }) => peer.raftCounts.syncs),
  counter(
    'raft_sync_seconds_total',
    'Time spent syncing the log to disk.',
    ({ peer }) => peer.raftCounts.syncUs / 1e6,
  ),

  gauge('map_epoch', 'Epoch of the shard map.', ({ peer }) => peer.state.map.epoch),
  gauge('tenants', 'Number of tenants.', ({ peer }) => peer.state.tenants.size),
  gauge('nodes', 'Number of nodes, by state.', nodesByState, ['state']),
  gauge('nodes_alive', 'Nodes that hold a lease. Reported by the leader.', ({ peer }) => {
    if (!peer.isLeading) return undefined;
    return peer.fleet.leaseholders.length;
  }),
  gauge(
    'shards_without_primary',
    'Shards whose primary is missing or down.',
    ({ peer: { state } }) =>
      state.map.shards.filter(
        ({ primary }) => primary === null || state.nodes.get(primary)?.state === 'down',
      ).length,
  ),
  ...DATA_PATH_METRICS,
  gauge('moves', 'Shard moves, by phase.', movesByPhase, ['phase']),
  gauge('receipts', 'Failover receipts retained.', ({ peer }) => peer.state.receipts.keys.size),
  counter(
    'writes_at_risk_total',
    'Estimate of the acknowledged writes that failovers have lost.',
    ({ peer }) => peer.state.receipts.totals.writesAtRisk,
  ),
  counter(
    'uncounted_failovers_total',
    'Failovers of a shard that may have lost an unknown number of acknowledged writes.',
    ({ peer }) => peer.state.receipts.totals.uncounted,
  ),
  counter(
    'shards_emptied_total',
    'Shards that restarted empty because no copy was left.',
    ({ peer }) => peer.state.receipts.totals.emptied,
  ),
  gauge(
    'loss_items',
    'Keys or published messages lost unexpectedly in the latest incident.',
    ({ peer }) => ofLosses(peer, ({ count }) => count),
    BY_LOSS,
  ),
  gauge(
    'loss_time_seconds',
    'When that loss was last seen, in Unix seconds.',
    ({ peer }) => ofLosses(peer, ({ lastMs }) => lastMs / 1000),
    BY_LOSS,
  ),

  gauge(
    'objective_target_ratio',
    'Target fraction of good events.',
    ({ peer }) => ofObjectives(peer, ({ target }) => [sample(target)]),
    BY_OBJECTIVE,
  ),
  gauge(
    'objective_budget_left_ratio',
    'Remaining fraction of the error budget; negative if overspent. Reported by the leader.',
    ({ peer }) => ofObjectives(peer, (_, status) => status && [sample(status.budgetLeft)]),
    BY_OBJECTIVE,
  ),
  gauge(
    'objective_burn_rate',
    'Burn rate of the error budget, by window. Reported by the leader.',
    ({ peer }) =>
      ofObjectives(peer, (_, status) =>
        status?.burnRates.map(({ windowMs, rate }) =>
          sample(rate, { window: formatDuration(windowMs) }),
        ),
      ),
    [...BY_OBJECTIVE, 'window'],
  ),
  gauge(
    'objective_alerting',
    'Whether the error budget is burning too fast: 1 or 0. Reported by the leader.',
    ({ peer }) => ofObjectives(peer, (_, status) => status && [sample(Number(status.isAlerting))]),
    BY_OBJECTIVE,
  ),
  counter(
    'alerts_delivered_total',
    'Alerts delivered to the webhook.',
    ({ peer }) => peer.alerts?.delivered,
  ),
  counter(
    'alerts_lost_total',
    'Alerts not delivered after several attempts.',
    ({ peer }) => peer.alerts?.lost,
  ),
];

function ofLosses(
  { state }: MetaPeer,
  read: (loss: LossRecord) => number,
): readonly MetricSample[] {
  const newest = [...state.losses.values()].toSorted((one, other) => other.lastMs - one.lastMs);
  return newest
    .slice(0, LOSSES_SHOWN)
    .map((loss) => sample(read(loss), { tenant: loss.tenant, kind: loss.kind }));
}

function ofObjectives(
  peer: MetaPeer,
  read: (
    objective: Objective,
    status: ObjectiveStatus | undefined,
  ) => readonly MetricSample[] | undefined,
): MetricSample[] {
  if (!peer.isLeading) return [];
  return [...peer.state.objectives.values()].flatMap(({ tenant, objectives }) => {
    const statuses = peer.objectivesOf(tenant);
    return objectives.flatMap((objective) => {
      const samples = read(objective, statuses?.get(objective.kind)) ?? [];
      const labels = { tenant, objective: objective.kind };
      return samples.map((one) => ({ ...one, labels: { ...labels, ...one.labels } }));
    });
  });
}

export function readMetaMetrics(peer: MetaPeer): MetricSteps {
  return readMetrics(META_METRICS, { peer, raft: peer.raftStatus() });
}

function nodesByState({ peer }: PeerView): MetricSample[] {
  const states = [...peer.state.nodes.values()].map(({ state }) => state);
  return countsOf(states).map(([state, count]) => sample(count, { state }));
}

function movesByPhase({ peer }: PeerView): MetricSample[] {
  const counts = new Map(countsOf([...peer.state.moves.values()].map(({ phase }) => phase)));
  return MOVE_PHASES.map((phase) => sample(counts.get(phase) ?? 0, { phase }));
}

function countsOf<T>(values: readonly T[]): Array<[value: T, count: number]> {
  const counts = new Map<T, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return [...counts];
}
