import { plural } from '../model/few.ts';
import { EXIT } from '../model/errors.ts';
import { FIRST_FEATURE_VERSION } from '../model/features.ts';
import { formatDuration } from '../model/quantities.ts';
import { LEASE_TIMES } from '../model/timing.ts';
import type { ClusterStatus } from '../meta/admin/index.ts';
import { HealthCommand, healthFlags } from '../cli/diagnostics/health-command.ts';
import { nodeReport, roughSize } from '../cli/admin/admin-views.ts';
import { table } from '../cli/output/output.ts';
import { HEALTH_COLOURS, paint } from '../cli/output/paint.ts';
import { type VersionedPeer, describeVersions, versionsOf } from '../cli/admin/versions.ts';
import { failoverText } from '../cli/admin/failover-text.ts';

export default class Status extends HealthCommand {
  static override summary = 'Show the health of the cluster.';
  static override description =
    'Exits with 5 and lists the problems if the cluster is not healthy. If no meta leader answers, ' +
    'it asks the nodes whether they are still serving, and exits with 4.';
  static override examples = [
    '<%= config.bin %> status',
    '<%= config.bin %> status --meta 10.0.0.1:7500,10.0.0.2:7500',
    '<%= config.bin %> status --json',
  ];
  static override flags = { ...healthFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(Status);
    const found = await this.askStatus(flags);
    const status = { ...found, peers: await this.withVersions(flags, found.peers) };
    const members = [...status.nodes, ...(status.proxies ?? [])];
    const running = [...status.peers, ...members.filter(({ isAlive }) => isAlive)];
    const versions = describeVersions(versionsOf(running, this.config.version));
    await this.print({
      kind: 'ClusterStatus',
      data: status,
      view: await describeStatus(status, versions, flags.output === 'wide'),
      names: [status.clusterId],
    });
    if (status.health !== 'healthy') this.exit(EXIT.unhealthy);
  }
}

async function describeStatus(
  status: Omit<ClusterStatus, 'peers'> & { readonly peers: readonly VersionedPeer[] },
  versions: string,
  wide: boolean,
): Promise<string> {
  const { shards, memory, moves, peers, proxies = [] } = status;
  const health = await paint(HEALTH_COLOURS[status.health], status.health);
  const reachable = peers.filter(({ isReachable }) => isReachable).length;
  const alive = status.nodes.filter(({ isAlive }) => isAlive).length;
  const used = `${roughSize(memory.usedBytes)} of ${roughSize(memory.capacityBytes)}`;
  const lines = [
    `cluster ${status.clusterId}: ${health}`,
    ...status.problems.map((problem) => `  ! ${problem}`),
    '',
    `meta     ${reachable} of ${plural(peers.length, 'peer')}, ${status.leader ?? 'no peer'} ` +
      `leads, revision ${status.revision}`,
    `nodes    ${alive} of ${status.nodes.length} up, ${used} in use, ${status.opsPerSecond} ops/s`,
    ...(proxies.length === 0
      ? []
      : [`proxies  ${proxies.filter(({ isAlive }) => isAlive).length} up`]),
    `shards   ${shards.healthy} of ${shards.total} healthy, ${shards.degraded} degraded, ${shards.down} down, epoch ${status.epoch}`,
    `tenants  ${status.tenants}, with ${plural(status.namespaces, 'namespace')}`,
    `moves    ${moves.active} in progress, ${moves.paused} paused; ${plural(status.rollouts, 'rollout')}`,
    `lease    ${formatDuration(status.leaseMs ?? LEASE_TIMES.leaseMs)}`,
    ...(status.failover === undefined ? [] : [`failover ${failoverText(status.failover)}`]),
    `version  ${versions}`,
    `feature  version ${status.featureVersion ?? FIRST_FEATURE_VERSION}`,
  ];
  const members = [...status.nodes, ...proxies];
  if (members.length === 0) return lines.join('\n');
  const { view } = nodeReport(members, !wide);
  const nodes = typeof view === 'string' ? view : table(view.columns, view.rows, wide).trimEnd();
  return `${lines.join('\n')}\n\n${nodes}`;
}
