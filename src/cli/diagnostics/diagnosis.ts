/**
 * The checks of `doctor`, each computed from the facts gathered about a cluster.
 *
 * A failure is something that users notice, or would at the next fault. A warning is something that
 * leads to one, or a check that could not be made: missing data never gives `ok`.
 */
import { CachectlError } from '../../model/errors.ts';
import { FIRST_FEATURE_VERSION, hasFeature } from '../../model/features.ts';
import { few, plural } from '../../model/few.ts';
import { isLoopback } from '../../model/loopback.ts';
import type {
  ClusterStatus,
  EventView,
  NodeView,
  Plan,
  ShardView,
  TenantLoadView,
  TenantView,
} from '../../meta/admin/index.ts';
import { certificateProblems } from '../../meta/admin/certificates.ts';
import {
  linkProblems,
  refusalProblems,
  unwritableProblems,
} from '../../meta/admin/data-path-problems.ts';
import { ackProblem, servingProblems, type ServingProblem } from '../../meta/admin/serving.ts';
import { refusalOf } from '../../meta/admin/format.ts';
import { lagOf, roughSize, roughTime } from '../admin/admin-views.ts';
import { crossSlotAdvice } from './cross-slot-advice.ts';
import type { Probe } from './node-probe.ts';
import { describeVersions, type VersionsFound } from '../admin/versions.ts';
import { describeRefusals } from '../tenants/quota-refusals.ts';

export interface Check {
  readonly check: string;
  readonly result: 'ok' | 'warning' | 'failure';
  readonly finding: string;
  /** Null if no action is needed. */
  readonly remedy: string | null;
}

export interface Facts {
  readonly nowMs: number;
  readonly status: ClusterStatus;
  readonly shards: readonly ShardView[];
  /** The desired number of replicas per shard. */
  readonly replicas: number;
  readonly plan: Plan;
  readonly tenants: readonly TenantView[];
  /** Undefined if the meta peers are too old to report it. */
  readonly usage: readonly TenantLoadView[] | undefined;
  readonly versions: VersionsFound;
  readonly stoppedProxies: readonly string[];
  /** The recent events of scripts and transactions that were stopped after a write, newest first. */
  readonly interruptions: ReadonlyArray<Pick<EventView, 'subject' | 'words'>>;
  /** For each node that is up, by name: its probe, or why that failed. */
  readonly probes: ReadonlyMap<string, Probe | Error>;
}

/** In log entries. A healthy peer lags by only a few. */
const BEHIND_MAX = 1000;
/** Every metadata change waits for a log sync, including a failover. */
const SYNC_WARNING_MS = 100;
const SYNC_FAILURE_MS = 1000;
const LAG_WARNING_MS = 1000;
const LAG_FAILURE_MS = 10_000;
/** Keys expire by the wall clock of the node that serves them. */
const CLOCK_WARNING_MS = 500;
const CLOCK_FAILURE_MS = 10_000;
const QUOTA_WARNING = 0.9;

export function diagnose(facts: Facts): Check[] {
  return [
    peers(facts),
    disk(facts),
    nodes(facts),
    proxies(facts),
    network(facts),
    requests(facts),
    copies(facts),
    lag(facts),
    balance(facts),
    quotas(facts),
    crossSlots(facts),
    versions(facts),
    clocks(facts),
    access(facts),
    ...certificates(facts),
    ...scripts(facts),
  ];
}

const ok = (check: string, finding: string): Check => ({
  check,
  result: 'ok',
  finding,
  remedy: null,
});
const warning = (check: string, finding: string, remedy: string): Check => ({
  check,
  result: 'warning',
  finding,
  remedy,
});
const failure = (check: string, finding: string, remedy: string): Check => ({
  check,
  result: 'failure',
  finding,
  remedy,
});

const OLDER_PEERS = 'unknown: the meta peers are older than this CLI';
const UPGRADE_THEM = 'Upgrade them: see docs/upgrades.md.';
const NO_NODE_UP = 'no node is up';
const unknown = (check: string, reason: string): Check =>
  warning(check, `unknown: ${reason}`, 'Fix the failed checks, then run doctor again.');

const upNodes = ({ nodes: all }: ClusterStatus): NodeView[] => all.filter(({ isAlive }) => isAlive);

/** The members that are up, but have not sent this leader a heartbeat yet. */
function unreported({ nodes: all, proxies: fronts = [] }: ClusterStatus): string | undefined {
  const silent = [...all, ...fronts].filter((one) => one.isAlive && one.heardAgoMs === null);
  if (silent.length === 0) return undefined;
  return `no report yet from ${few(silent.map(({ name }) => name))}`;
}

/** One failure for several problems, with the remedy for the first. */
function failureOf(check: string, problems: readonly ServingProblem[]): Check {
  return failure(check, problems.map(({ finding }) => finding).join('; '), problems[0].remedy);
}

const reportsDataPath = ({ featureVersion = FIRST_FEATURE_VERSION }: ClusterStatus): boolean =>
  hasFeature(featureVersion, 'dataPathReports');

/** Why the nodes cannot be compared with each other. A cluster of one node needs no comparison. */
function tooFewUp(status: ClusterStatus): string | undefined {
  const up = upNodes(status);
  if (up.length === 0) return NO_NODE_UP;
  return up.length === 1 && status.nodes.length > 1 ? `only ${up[0].name} is up` : undefined;
}

/** The finding of a check that has seen only the nodes that are up. */
function okWhereUp(check: string, finding: string, status: ClusterStatus): Check {
  const down = status.nodes.filter(({ isAlive }) => !isAlive).map(({ name }) => name);
  return ok(check, down.length === 0 ? finding : `${finding} (not checked: ${few(down)})`);
}

/** Like `okWhereUp`, for a check that depends on heartbeats. */
function okIfReported(check: string, finding: string, status: ClusterStatus): Check {
  const reason = unreported(status);
  return reason === undefined ? okWhereUp(check, finding, status) : unknown(check, reason);
}

function peers({ status }: Facts): Check {
  const check = 'meta peers';
  const silent = status.peers.filter(({ isReachable }) => !isReachable).map(({ name }) => name);
  if (silent.length > 0) {
    const remedy = 'Restart them, or replace them: cachectl meta add, then meta remove.';
    return failure(check, `unreachable: ${few(silent)}`, remedy);
  }
  const slow = status.peers.filter(({ behind }) => behind > BEHIND_MAX).map(({ name }) => name);
  if (slow.length > 0) {
    const remedy = 'Check the disk and the network of their machines.';
    return warning(check, `lagging behind the log: ${few(slow)}`, remedy);
  }
  const { length } = status.peers;
  return ok(check, `${length} of ${length} are up to date`);
}

/** No row for a cluster without TLS. */
function certificates({ status, nowMs }: Facts): Check[] {
  const { certificates: all } = status;
  if (all === undefined) return [];
  const check = 'certificates';
  const problems = [...certificateProblems(all, status, nowMs)];
  if (problems.length === 0) {
    const areKnown = all.every(({ certificateEndsMs }) => certificateEndsMs !== undefined);
    const which = areKnown ? 'all' : 'those of the running members';
    return [ok(check, `${which} are valid for at least 30 days`)];
  }
  const hasExpired = all.some(({ certificateEndsMs = Infinity }) => certificateEndsMs <= nowMs);
  const finding = problems.map((problem) => problem.finding).join('; ');
  return [(hasExpired ? failure : warning)(check, finding, problems[0].remedy)];
}

/** Checks only the leader's disk. A follower's slow disk shows as its lag. */
function disk({ status: { leader, leaderSyncMs } }: Facts): Check {
  const check = 'meta disk';
  const finding = `${leader ?? 'the leader'} syncs its log in ${roughTime(leaderSyncMs)}`;
  if (leaderSyncMs < SYNC_WARNING_MS) return ok(check, finding);
  const remedy = 'Slow syncs delay failovers: give the meta peers a faster or dedicated disk.';
  return (leaderSyncMs < SYNC_FAILURE_MS ? warning : failure)(check, finding, remedy);
}

function nodes({ status }: Facts): Check {
  const check = 'nodes';
  if (status.nodes.length === 0) {
    return failure(
      check,
      'no node has joined yet',
      'Start one: cachectl node start --meta HOST:PORT',
    );
  }
  const [problem] = servingProblems(status);
  if (problem !== undefined) return failure(check, problem.finding, problem.remedy);
  const down = status.nodes.filter(({ isAlive }) => !isAlive).map(({ name }) => name);
  const { length } = status.nodes;
  if (down.length === 0) return ok(check, `${length} of ${length} are up`);
  const remedy = `Reconnect or restart them or, to give up any data that only they have: cachectl node remove ${down[0]} --force`;
  return failure(check, `down: ${few(down)}`, remedy);
}

function proxies({ status, stoppedProxies }: Facts): Check {
  const check = 'proxies';
  const up = status.proxies?.filter(({ isAlive }) => isAlive).length ?? 0;
  const [problem] = servingProblems({ ...status, nodes: [], restore: undefined });
  if (problem !== undefined) return failure(check, problem.finding, problem.remedy);
  if (stoppedProxies.length === 0) return ok(check, up === 0 ? 'none registered' : `${up} up`);
  const finding = `${up} up; stopped in the last hour: ${few(stoppedProxies)}`;
  return warning(check, finding, 'Restart them, unless they were replaced or removed on purpose.');
}

function network({ status }: Facts): Check {
  const check = 'network';
  const { unreached, links = [], cuts = [] } = status;
  const problems = linkProblems(links);
  if (unreached.length > 0) {
    problems.unshift({
      finding: `unreachable from other nodes: ${few(unreached)}`,
      remedy:
        'Open their replication ports to the other nodes, or start them with a reachable ' +
        '--announce-host.',
    });
  }
  if (problems.length > 0) return failureOf(check, problems);
  const reason = tooFewUp(status) ?? unreported(status);
  if (reason !== undefined) return unknown(check, reason);
  if (cuts.length > 0) {
    const finding = few(cuts.map(({ from, to }) => `${from} cannot reach ${to}`));
    return warning(check, finding, 'Repair the network: a failover may need these links.');
  }
  if (status.nodes.length === 1 && status.proxies === undefined) {
    return ok(check, 'there is only one node');
  }
  if (status.links === undefined) return warning(check, OLDER_PEERS, UPGRADE_THEM);
  const checked = reportsDataPath(status) ? 'links' : 'replication links';
  return okWhereUp(check, `all ${checked} in use are working`, status);
}

function requests({ status }: Facts): Check {
  const check = 'requests';
  const problems = [...unwritableProblems(status.unwritable), ...refusalProblems(status.refusals)];
  if (problems.length > 0) return failureOf(check, problems);
  if (upNodes(status).length === 0) return unknown(check, NO_NODE_UP);
  if (status.shards.down > 0) return unknown(check, 'not all shards are served');
  if (!reportsDataPath(status)) {
    const remedy = 'Once all processes are upgraded, run: cachectl upgrade finalize';
    return warning(check, 'unknown: refusals are reported from feature version 3', remedy);
  }
  return okIfReported(check, 'no node or proxy keeps refusing requests', status);
}

function copies(facts: Facts): Check {
  const { status, shards, replicas, tenants } = facts;
  const check = 'copies';
  if (shards.length === 0) {
    const remedy = 'Start as many nodes as the cluster was created for.';
    return failure(check, 'no shard has been assigned to a node yet', remedy);
  }
  const named = (health: ShardView['health']) =>
    shards.filter((shard) => shard.health === health).map(({ id }) => String(id));
  const down = named('down');
  if (down.length > 0) {
    const remedy = 'Their primaries do not serve: see the nodes check, and: cachectl shard list';
    return failure(check, `unavailable shards: ${few(down)}`, remedy);
  }
  const ofAck = ackProblem(tenants, replicas);
  if (ofAck !== undefined) return failure(check, ofAck.finding, ofAck.remedy);
  const degraded = named('degraded');
  if (degraded.length === 0) {
    const state = replicas === 0 ? 'served, without replicas' : 'fully replicated';
    return ok(check, `${shards.length} of ${shards.length} shards are ${state}`);
  }
  const unheard = unreported(status);
  if (unheard !== undefined) return unknown(check, unheard);
  const finding = `replicas are missing or out of sync in shards ${few(degraded)}`;
  return failure(check, finding, replicaRemedy(facts));
}

function replicaRemedy({ status, shards, replicas }: Facts): string {
  const fit = status.nodes.filter(({ isAlive, state }) => isAlive && state === 'up').length;
  const all = shards.flatMap((shard) => shard.copies);
  if (fit <= replicas) {
    return `${replicas + 1} nodes are needed, but only ${fit} can take shards: start more.`;
  }
  if (all.some(({ isLacking }) => isLacking)) {
    return 'The nodes do not have enough memory for replicas: add nodes, or increase their --memory.';
  }
  if (status.nodes.some(({ refused = [] }) => refused.length > 0)) {
    return 'A node rejects metadata that it does not support, so it takes no shards: see the versions check.';
  }
  return all.some(({ isStale }) => isStale === true)
    ? 'Replicas do not keep up with their primaries: see the network check.'
    : 'Replicas are being created. See: cachectl move list';
}

function lag({ status, shards, replicas }: Facts): Check {
  const check = 'replication lag';
  let worstMs: number | undefined;
  let where = '';
  const unmeasured = new Set<string>();
  for (const shard of shards) {
    for (const copy of shard.copies) {
      if (copy.role !== 'replica' || !copy.isAlive) continue;
      const lagMs = lagOf(copy);
      if (lagMs === undefined) unmeasured.add(copy.name);
      if (lagMs === undefined || lagMs <= (worstMs ?? -1)) continue;
      worstMs = lagMs;
      where = `${copy.name} in shard ${shard.id}`;
    }
  }
  if (worstMs === undefined) {
    return replicas === 0 ? ok(check, 'no replicas') : unknown(check, 'no replica reports its lag');
  }
  if (worstMs < LAG_WARNING_MS) {
    if (unmeasured.size > 0) return unknown(check, `not measured on ${few([...unmeasured])}`);
    return okWhereUp(check, worstMs === 0 ? 'none' : `${roughTime(worstMs)} at most`, status);
  }
  const remedy =
    'A failover now would lose that much of the recent writes. Check the load of the node, and ' +
    'its network link to the primary.';
  const severity = worstMs < LAG_FAILURE_MS ? warning : failure;
  return severity(check, `${roughTime(worstMs)} on ${where}`, remedy);
}

function balance({ plan, status }: Facts): Check {
  const check = 'balance';
  const { active } = status.moves;
  if (active > 0) return ok(check, `${plural(active, 'move')} in progress`);
  const { total, down } = status.shards;
  if (total === 0 || down > 0) return unknown(check, 'not all shards are served');
  const advice = plan.splits?.at(0);
  if (advice !== undefined) return warning(check, advice.finding, advice.remedy);
  if (plan.moves.length === 0) return okWhereUp(check, 'the shards are balanced', status);
  const finding = `${plural(plan.moves.length, 'move')} would improve the balance`;
  return warning(check, finding, 'Preview them: cachectl rebalance --dry-run');
}

interface Quota {
  readonly tenant: string;
  readonly part: number;
  readonly message: string;
  /** Whether exceeding it refuses requests. A memory quota evicts keys instead. */
  readonly refuses: boolean;
}

function quotas({ status, tenants, usage }: Facts): Check {
  const check = 'quotas';
  if (usage === undefined) return warning(check, OLDER_PEERS, UPGRADE_THEM);
  if (upNodes(status).length === 0) return unknown(check, NO_NODE_UP);
  const byName = new Map(usage.map((one) => [one.tenant, one]));
  const near = tenants
    .flatMap((tenant) => quotasOf(tenant, byName.get(tenant.name)))
    .filter(({ part }) => part >= QUOTA_WARNING)
    .toSorted((one, other) => other.part - one.part);
  const [worst] = near;
  if (worst === undefined) return okIfReported(check, 'no tenant is near a quota', status);
  const finding = few(near.map(({ tenant, message }) => `${tenant} ${message}`));
  const remedy = `Raise the limit: cachectl tenant update ${worst.tenant}`;
  const isOver = near.some(({ refuses, part }) => refuses && part > 1);
  return (isOver ? failure : warning)(check, finding, remedy);
}

function quotasOf(tenant: TenantView, usage: TenantLoadView | undefined): Quota[] {
  if (usage === undefined) return [];
  const { maxMemoryBytes, maxQps, maxConnections, maxBandwidthBytes } = tenant;
  const quota = (
    used: number,
    max: number | undefined,
    what: string,
    format: (value: number) => string = String,
  ): Quota[] => {
    if (max === undefined) return [];
    const message = `uses ${format(used)} of ${format(max)} ${what}`;
    const refuses = what !== 'memory';
    return [{ tenant: tenant.name, part: max === 0 ? 0 : used / max, message, refuses }];
  };
  // A burst at one node is refused although the totals are below the quota.
  const refusals = (usage.refused === undefined ? [] : [usage.refused]).map((refused): Quota => {
    const message = `had requests refused: ${describeRefusals(refused)}`;
    return { tenant: tenant.name, part: QUOTA_WARNING, message, refuses: true };
  });
  return [
    ...refusals,
    ...quota(usage.bytes, maxMemoryBytes, 'memory', roughSize),
    ...quota(usage.demandPerSecond, maxQps, 'operations per second'),
    ...quota(usage.connections, maxConnections, 'connections'),
    ...quota(usage.bandwidthPerSecond, maxBandwidthBytes, 'bandwidth per second', roughSize),
    ...quota(Math.round((usage.processorUsPerSecond ?? 0) / 1000) / 1000, tenant.maxCpu, 'cores'),
  ];
}

function scripts({ interruptions }: Facts): Check[] {
  if (interruptions.length === 0) return [];
  const tenants = few([...new Set(interruptions.map(({ subject }) => subject))]);
  const latest = interruptions[0].words.replace(/\.$/, '');
  const finding = `scripts or transactions of ${tenants} were stopped in the last hour. ${latest}`;
  const remedy = 'Check the keys that they write: cachectl event list --operation transaction';
  return [warning('scripts', finding, remedy)];
}

function crossSlots({ status, nowMs }: Facts): Check {
  const check = 'cross-slot';
  if (upNodes(status).length === 0) return unknown(check, NO_NODE_UP);
  const members = [...status.nodes, ...(status.proxies ?? [])];
  const counts = members.flatMap((member) => member.crossSlots ?? []);
  const advice = crossSlotAdvice(counts, nowMs);
  if (advice !== undefined) return warning(check, advice.finding, advice.remedy);
  const finding = 'no CROSSSLOT errors were reported in the last hour';
  // Error counts come every five seconds, together with those of clients.
  const pending = members.filter(({ isAlive, clients }) => isAlive && clients === undefined);
  const except =
    pending.length === 0 ? '' : ` (no counts yet: ${few(pending.map(({ name }) => name))})`;
  return okIfReported(check, finding + except, status);
}

function versions({ status, versions: found }: Facts): Check {
  const check = 'versions';
  const refusals = status.nodes.flatMap((node) => refusalOf(node) ?? []);
  if (refusals.length > 0) {
    const remedy = 'Upgrade the node, or undo the change: see "Downgrade" in docs/upgrades.md.';
    return failure(check, few(refusals), remedy);
  }
  const finding = describeVersions(found);
  if (found.size > 1) {
    return warning(check, finding, 'Upgrade the remaining processes one at a time.');
  }
  if (found.size === 0) return unknown(check, 'no process reports its version');
  return okWhereUp(check, `all processes run ${finding}`, status);
}

function clocks({ status, probes }: Facts): Check {
  const check = 'clocks';
  const reason = tooFewUp(status);
  if (reason !== undefined) return unknown(check, reason);
  const heard = [...probes].flatMap(([name, probe]) =>
    probe instanceof Error ? [] : [{ name, ...probe }],
  );
  const ordered = heard.toSorted((one, other) => one.aheadMs - other.aheadMs);
  const [first] = ordered;
  const last = ordered.at(-1);
  if (first !== undefined && last !== undefined) {
    const doubtMs = (first.tookMs + last.tookMs) / 2;
    const apartMs = last.aheadMs - first.aheadMs - doubtMs;
    if (apartMs >= CLOCK_WARNING_MS) {
      const finding = `${last.name} is ${roughTime(apartMs)} ahead of ${first.name}`;
      const remedy = 'Key expiry depends on these clocks: synchronize the machines with NTP.';
      return (apartMs < CLOCK_FAILURE_MS ? warning : failure)(check, finding, remedy);
    }
  }
  const finding =
    status.nodes.length === 1 ? 'there is only one node' : 'the node clocks are in sync';
  return unprobed(check, [...probes]) ?? okWhereUp(check, finding, status);
}

/** A warning about the nodes that could not be probed, if any. */
function unprobed(
  check: string,
  probes: ReadonlyArray<readonly [name: string, probe: Probe | Error]>,
): Check | undefined {
  const failed = probes.flatMap(([name, probe]) => (probe instanceof Error ? { name, probe } : []));
  if (failed.length === 0) return undefined;
  const names = few(failed.map(({ name }) => name));
  const why = failed[0].probe.message.replace(/\.$/, '');
  const remedy =
    'Run this from a client machine, with CACHECTL_SECRET or --tls-cert if the nodes require it.';
  return warning(check, `unknown on ${names}: ${why}`, remedy);
}

function access({ status, probes }: Facts): Check {
  const check = 'access';
  if (upNodes(status).length === 0) return unknown(check, NO_NODE_UP);
  const local = new Set(
    status.nodes.filter(({ host }) => isLoopback(host)).map(({ name }) => name),
  );
  const isLocked = (probe: Probe | Error): boolean =>
    probe instanceof CachectlError && probe.code === 'ERR_CACHECTL_AUTH';
  const remote = [...probes].filter(([name, probe]) => !local.has(name) && !isLocked(probe));
  const open = remote.flatMap(([name, probe]) =>
    probe instanceof Error || !probe.isOpen ? [] : name,
  );
  if (open.length === 0) {
    const finding = 'no node allows unauthenticated remote access';
    return unprobed(check, remote) ?? okWhereUp(check, finding, status);
  }
  const remedy = 'Set a secret for the tenant: cachectl tenant rotate-secret default';
  return warning(
    check,
    `anyone who can reach ${few(open)} can read and write without authentication`,
    remedy,
  );
}
