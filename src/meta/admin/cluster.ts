/** Cluster-wide reads: status, settings, meta peers and snapshots. */
import {
  certificateDatesOf,
  storedSettingsSchema,
  DEFAULT_TENANT,
  few,
  formatAddress,
  isLoopback,
  isMoveOver,
  isProxy,
  LEASE_TIMES,
  METADATA_KEYS,
  moveSchema,
  rolloutSchema,
  shardSchema,
  tenantSchema,
  plural,
} from '../../model/index.ts';
import { certificateProblems } from './certificates.ts';
import { dataPathStatus } from './data-path.ts';
import { notFound, type Reading, type ReadHandlers } from './handlers.ts';
import { failoverSettingsOf, failoverWaitProblem } from './failover.ts';
import { guardrailWarnings } from './guardrails.ts';
import { throttledOf } from './history.ts';
import { lossWarnings, readLosses } from './losses.ts';
import { clientOpsOf } from './node-load.ts';
import { receiptWarnings } from './receipts.ts';
import { withoutCredentials } from './redaction.ts';
import { nodeViews } from './nodes.ts';
import { readObjectives } from './objectives.ts';
import { isUneven } from './rebalance.ts';
import {
  epochOf,
  isReplicated,
  readViewInputs,
  shardView,
  unreachedBy,
  type ShardViewInputs,
} from './shard-views.ts';
import { ackProblem, servingProblems } from './serving.ts';
import { upgradeWarnings } from './upgrade.ts';
import { refusalOf } from './format.ts';
import type { ClusterStatus, NodeView, PeerView, ShardView } from './views.ts';

export const clusterReads = {
  'cluster.status': (context) => status(context),
  'cluster.settings': ({ draft, revision }) => {
    const settings = draft.read(METADATA_KEYS.settings, storedSettingsSchema);
    if (settings === undefined) {
      throw notFound('cluster yet', 'It is created as soon as the meta peers have a leader.');
    }
    return { settings: settings.value, revision };
  },
  'meta.peers': ({ host }) => ({ peers: [...host.peers()] }),
  'meta.snapshot': ({ draft, host, revision }) => {
    const settings = draft.read(METADATA_KEYS.settings, storedSettingsSchema);
    const entries = host.store
      .view()
      .list('')
      .map((entry) => ({ ...entry, value: withoutCredentials(entry.value) }));
    return { clusterId: settings?.value.id ?? '', revision, entries };
  },
} satisfies Partial<ReadHandlers>;

function status(context: Reading): ClusterStatus {
  const { draft, host, revision } = context;
  const settings = draft.read(METADATA_KEYS.settings, storedSettingsSchema)?.value;
  const inputs = readViewInputs(context);
  const members = nodeViews(context);
  const proxies = members.filter(isProxy);
  const nodes = members.filter((member) => !isProxy(member));
  const peers = [...host.peers()];
  const certificates = certificatesOf(context, members);
  const shards = draft
    .readAll(METADATA_KEYS.shards, shardSchema)
    .map((shard) => shardView(context, shard, inputs));
  const moves = draft
    .readAll(METADATA_KEYS.moves, moveSchema)
    .filter(({ value }) => !isMoveOver(value));
  const rollouts = draft
    .readAll(METADATA_KEYS.rollouts, rolloutSchema)
    .filter(({ value: { phase } }) => phase !== 'done' && phase !== 'rolled-back');
  const alive = members.filter(({ isAlive }) => isAlive);
  const sum = (numberOf: (node: NodeView) => number) =>
    alive.reduce((total, node) => total + numberOf(node), 0);
  const counts = countHealth(shards);
  const unreached = unreachedBy(context);
  const apart = nodes.filter(({ id }) => unreached.has(id));
  const ofGroup = host.problem();
  const leaseMs = settings?.leaseMs ?? LEASE_TIMES.leaseMs;
  const { pending } = context.fleet.state.restore ?? {};
  const restore = pending === undefined ? {} : { restore: { missing: pending.missing } };
  const ofAck = ackProblem(context.fleet.state.tenants.values(), settings?.replicas ?? 0);
  const dataPath = dataPathStatus(context);
  const serving = [
    ...servingProblems({ nodes, proxies, leaseMs, ...restore }),
    ...[failoverWaitProblem(context.fleet) ?? [], ofAck ?? []].flat(),
    ...dataPath.problems,
  ];
  const problems = [
    ...(ofGroup === undefined ? [] : [ofGroup]),
    ...problemsOf(peers, nodes, shards, inputs),
    ...serving.map(({ finding, remedy }) => `${finding}. ${remedy}`),
    ...apart.map(describeUnreached),
  ];
  const isDown = counts.down > 0 || shards.length === 0;
  return {
    clusterId: settings?.id ?? '',
    featureVersion: context.fleet.state.featureVersion,
    leaseMs,
    failover: failoverSettingsOf(settings),
    ...restore,
    health: isDown ? 'down' : problems.length > 0 ? 'degraded' : 'healthy',
    problems,
    warnings: [
      ...lossWarnings(context),
      ...receiptWarnings(context),
      ...guardrailWarnings(context),
      ...dataPath.warnings,
      ...openNodes(context, members),
      ...(moves.length === 0 ? idleNodes(context, nodes, inputs) : []),
      ...burningBudgets(context),
      ...members.flatMap(describeIgnored),
      ...upgradeWarnings(context),
      ...Array.from(
        certificateProblems(certificates ?? [], { peers, nodes, proxies }, context.nowMs),
        ({ finding, remedy }) => `${finding}. ${remedy}`,
      ),
    ],
    ...(certificates === undefined ? {} : { certificates }),
    losses: readLosses(context),
    ...throttledOf(context),
    unreached: apart.map(({ name }) => name),
    ...dataPath.fields,
    epoch: epochOf(draft),
    revision,
    leader: peers.find(({ role }) => role === 'leader')?.name ?? null,
    leaderSyncMs: Math.round(host.raftCounts.recentSyncUs / 1000),
    peers,
    nodes,
    ...(proxies.length === 0 ? {} : { proxies }),
    shards: counts,
    tenants: draft.list(METADATA_KEYS.tenants).length,
    namespaces: draft.list(METADATA_KEYS.namespaces).length,
    moves: {
      active: moves.filter(({ value }) => !value.isPaused).length,
      paused: moves.filter(({ value }) => value.isPaused).length,
    },
    rollouts: rollouts.length,
    memory: {
      usedBytes: sum(({ usedBytes }) => usedBytes),
      capacityBytes: sum(({ memoryBytes }) => memoryBytes),
    },
    opsPerSecond: sum(({ id }) => clientOpsOf(context.fleet.members.get(id)?.heartbeat)),
  };
}

function countHealth(shards: readonly ShardView[]): ClusterStatus['shards'] {
  const counts = { total: shards.length, healthy: 0, degraded: 0, down: 0 };
  for (const { health } of shards) counts[health]++;
  return counts;
}

const GO_BACK = 'see "Downgrade" in docs/upgrades.md';

function* problemsOf(
  peers: readonly PeerView[],
  nodes: readonly NodeView[],
  shards: readonly ShardView[],
  { replicas }: ShardViewInputs,
): Iterable<string> {
  if (nodes.length === 0) yield 'no node has joined yet';
  else if (shards.length === 0) yield 'no shard has been assigned to a node yet';
  const silent = peers.filter(({ isReachable }) => !isReachable).map(({ name }) => name);
  if (silent.length > 0)
    yield `${plural(silent.length, 'meta peer')} cannot be reached: ${few(silent)}`;
  const dead = nodes.filter(({ isAlive }) => !isAlive).map(({ name }) => name);
  if (dead.length > 0) yield `${plural(dead.length, 'node')} down: ${few(dead)}`;
  for (const node of nodes) {
    const message = refusalOf(node);
    if (message !== undefined) yield `${message}. Upgrade it, or revert the change: ${GO_BACK}`;
  }
  const named = (health: ShardView['health']) =>
    shards.filter((shard) => shard.health === health).map(({ id }) => String(id));
  const down = named('down');
  if (down.length > 0) yield `${plural(down.length, 'shard')} unavailable: ${few(down)}`;
  // The others are degraded because their primary is silent, which `servingProblems` reports.
  const degraded = shards
    .filter(({ health, copies }) => health === 'degraded' && !isReplicated(copies, replicas))
    .map(({ id }) => String(id));
  if (degraded.length > 0) {
    yield `${plural(degraded.length, 'shard')} under-replicated: ${few(degraded)}`;
  }
}

function describeUnreached({ name, host, replicationPort }: NodeView): string {
  const place = formatAddress({ host, port: replicationPort });
  return (
    `other nodes cannot reach ${name} at ${place}, so it gets no new shards. Open that port to the other ` +
    `nodes, or start ${name} with an --announce-host that they can reach`
  );
}

function describeIgnored({ name, version, passedOver: ignored = [] }: NodeView): string[] {
  if (ignored.length === 0) return [];
  return [`${name} ignores what its release ${version} does not support: ${few(ignored)}`];
}

/** Warns if the default tenant has no secret. A node's own CACHECTL_SECRET is not visible here. */
function* openNodes({ draft }: Reading, nodes: readonly NodeView[]): Iterable<string> {
  const tenant = draft.read(METADATA_KEYS.tenant(DEFAULT_TENANT), tenantSchema)?.value;
  const open = nodes.filter(({ host }) => !isLoopback(host)).map(({ name }) => name);
  if (tenant === undefined || tenant.secretHash !== undefined || open.length === 0) return;
  if (draft.get(METADATA_KEYS.guard) !== undefined) {
    yield (
      `the tenant '${DEFAULT_TENANT}' has no secret: unless CACHECTL_SECRET is set on the nodes, ` +
      `${few(open)} accept only local connections to it. ` +
      `Set one with: cachectl tenant rotate-secret ${DEFAULT_TENANT}`
    );
    return;
  }
  yield (
    `the tenant '${DEFAULT_TENANT}' has no secret: unless CACHECTL_SECRET is set on the nodes, ` +
    `anyone who can reach ${few(open)} can read and write all its keys. ` +
    `Set one with: cachectl tenant rotate-secret ${DEFAULT_TENANT}`
  );
}

/** Undefined if no member has one. A member that has not reported is listed without dates. */
function certificatesOf(
  { host }: Reading,
  members: readonly NodeView[],
): ClusterStatus['certificates'] {
  const all = [
    ...Array.from(
      host.peerCertificates(),
      ([name, dates]) => ({ name, role: 'meta', dates }) as const,
    ),
    ...members.map((member) => {
      const role = isProxy(member) ? 'proxy' : 'node';
      return { name: member.name, role, dates: host.accountOf(member.id)?.details } as const;
    }),
  ];
  if (all.every(({ dates }) => dates?.certificateEndsMs === undefined)) return undefined;
  return all
    .filter(({ dates }) => dates === undefined || dates.certificateEndsMs !== undefined)
    .map(({ name, role, dates }) => ({ name, role, ...certificateDatesOf(dates) }));
}

/** Warns of nodes without primary shards, such as those that joined after the placement. */
function* idleNodes(
  context: Reading,
  nodes: readonly NodeView[],
  inputs: ShardViewInputs,
): Iterable<string> {
  const idle = nodes
    .filter(({ isAlive, state, weight, primaries }) => {
      return isAlive && state === 'up' && weight > 0 && primaries === 0;
    })
    .map(({ name }) => name);
  if (idle.length === 0 || !isUneven(context, inputs)) return;
  const [subject, verb] = idle.length === 1 ? ['node', 'is'] : ['nodes', 'are'];
  const { state } = context.fleet;
  const isReturned = ({ id, name }: NodeView): boolean =>
    !idle.includes(name) || state.revisionOf(METADATA_KEYS.failback(id)) > 0;
  const isPending = failoverSettingsOf(state.settings).failback && nodes.every(isReturned);
  const advice = isPending ? 'Wait for the failback, or balance' : 'Balance';
  yield `${subject} ${few(idle)} ${verb} primary of no shard. ${advice} them with: cachectl rebalance`;
}

function* burningBudgets(context: Reading): Generator<string> {
  const burning = readObjectives(context).filter(({ isAlerting }) => isAlerting);
  if (burning.length === 0) return;
  const names = few(burning.map(({ tenant, kind }) => `${kind} of ${tenant}`));
  yield `error budgets are burning too fast: ${names}. See: cachectl slo`;
}
