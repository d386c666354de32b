/** The reports for cluster records, one for each kind of record. */
import type {
  ConfigChange,
  ConfigView,
  EventView,
  MoveView,
  NamespaceView,
  NodeView,
  Plan,
  ReceiptView,
  RolloutView,
  ShardView,
  TenantView,
} from '../../meta/admin/index.ts';
import { formatAddress, formatDuration, formatSize } from '../../model/quantities.ts';
import {
  copyState,
  moveSourceOf,
  lagOf,
  roughSize,
  roughTime,
  stateOf,
} from '../../meta/admin/format.ts';
import type { Report } from '../output/output.ts';
import { wholeName } from '../processes/whole-name.ts';
import type { VersionedPeer } from './versions.ts';

export { copyState, lagOf, roughSize, roughTime, stateOf };

const right = 'right' as const;

export const when = (atMs: number) => new Date(atMs).toISOString().replace('T', ' ').slice(0, 19);
const limit = (bytes: number | undefined) => (bytes === undefined ? undefined : formatSize(bytes));

const time = (ms: number | undefined) => (ms === undefined ? undefined : formatDuration(ms));

/** The limits that few tenants have. Without `--output wide`, those that are set are shown. */
const RARE_LIMITS: Readonly<Record<string, (tenant: TenantView) => string | number | undefined>> = {
  connections: ({ maxConnections }) => maxConnections,
  bandwidth: ({ maxBandwidthBytes }) => limit(maxBandwidthBytes),
  cpu: ({ maxCpu }) => maxCpu,
  'script timeout': ({ scriptTimeoutMs }) => time(scriptTimeoutMs),
  'hard timeout': ({ scriptHardTimeoutMs }) => time(scriptHardTimeoutMs),
};

export function tenantReport(tenants: readonly TenantView[]): Report {
  const rare = Object.entries(RARE_LIMITS);
  return {
    kind: 'TenantList',
    data: tenants,
    view: {
      columns: [
        { title: 'name' },
        { title: 'policy' },
        { title: 'memory', align: right },
        { title: 'qps', align: right },
        { title: 'replicas', align: right },
        { title: 'ack' },
        { title: 'secret' },
        ...rare.map(([title, of]) => ({
          title,
          align: right,
          wide: tenants.every((tenant) => of(tenant) === undefined),
        })),
        { title: 'created', wide: true },
        { title: 'revision', align: right, wide: true },
      ],
      rows: tenants.map((tenant) => [
        tenant.name,
        tenant.policy,
        limit(tenant.maxMemoryBytes),
        tenant.maxQps,
        tenant.replicas,
        tenant.ack,
        tenant.hasSecret ? 'yes' : 'no',
        ...rare.map(([, of]) => of(tenant)),
        when(tenant.createdAtMs),
        tenant.revision,
      ]),
    },
    names: tenants.map(({ name }) => name),
  };
}

export function namespaceReport(namespaces: readonly NamespaceView[]): Report {
  return {
    kind: 'NamespaceList',
    data: namespaces,
    view: {
      columns: [
        { title: 'tenant' },
        { title: 'name' },
        { title: 'memory', align: right },
        { title: 'keys in' },
        { title: 'created', wide: true },
        { title: 'revision', align: right, wide: true },
      ],
      rows: namespaces.map(({ tenant, name, maxMemoryBytes, slot, createdAtMs, revision }) => [
        ...[tenant, name, limit(maxMemoryBytes)],
        slot === undefined ? 'all shards' : 'one shard',
        ...[when(createdAtMs), revision],
      ]),
    },
    names: namespaces.map(({ tenant, name }) => `${tenant}/${name}`),
  };
}

/** @param isWhole whether the processes of a multi-process node share one row */
export function nodeReport(nodes: readonly NodeView[], isWhole = false): Report {
  const groups = isWhole ? groupsOf(nodes) : nodes.map((node) => [node] as const);
  return {
    kind: 'NodeList',
    data: nodes,
    view: {
      columns: [
        { title: 'name' },
        { title: 'state' },
        { title: 'address' },
        { title: 'zone' },
        { title: 'primaries', align: right },
        { title: 'replicas', align: right },
        { title: 'memory', align: right },
        { title: 'ops/s', align: right },
        { title: 'last seen', align: right, wide: true },
        { title: 'learners', align: right, wide: true },
        { title: 'weight', align: right, wide: true },
        { title: 'version', wide: true },
        { title: 'id', wide: true },
      ],
      rows: groups.map(nodeCells),
    },
    names: nodes.map(({ name }) => name),
  };
}

type NodeGroup = readonly [NodeView, ...NodeView[]];

/** Groups the processes of each node, in order of first appearance. */
function groupsOf(nodes: readonly NodeView[]): readonly NodeGroup[] {
  const groups = new Map<string, [NodeView, ...NodeView[]]>();
  for (const node of nodes) {
    const key = `${node.machine} ${wholeName(node.name)}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [node]);
    else group.push(node);
  }
  return [...groups.values()];
}

function nodeCells(group: NodeGroup): Array<string | number | undefined> {
  const [first, ...others] = group;
  const sum = (of: (node: NodeView) => number): number =>
    group.reduce((total, node) => total + of(node), 0);
  const states = new Set(group.map(stateOf));
  const up = group.filter((node) => stateOf(node) === 'up').length;
  const heardAgoMs = Math.max(...group.map((node) => node.heardAgoMs ?? -1));
  const memoryBytes = sum((node) => node.memoryBytes);
  const isWhole = others.length > 0;
  return [
    isWhole ? `${wholeName(first.name)} (${group.length} processes)` : first.name,
    states.size === 1 ? stateOf(first) : `${up} of ${group.length} up`,
    formatAddress(first),
    first.zone,
    sum((node) => node.primaries),
    sum((node) => node.replicas),
    memoryBytes === 0
      ? undefined
      : `${roughSize(sum((node) => node.usedBytes))}/${roughSize(memoryBytes)}`,
    sum((node) => node.opsPerSecond),
    heardAgoMs < 0 ? undefined : `${roughTime(heardAgoMs)} ago`,
    sum((node) => node.learners),
    sum((node) => node.weight),
    first.version,
    isWhole ? undefined : first.id,
  ];
}

export function shardReport(shards: readonly ShardView[]): Report {
  return {
    kind: 'ShardList',
    data: shards,
    view: {
      columns: [
        { title: 'shard', align: right },
        { title: 'slots' },
        { title: 'health' },
        { title: 'primary' },
        { title: 'replicas' },
        { title: 'keys', align: right },
        { title: 'bytes', align: right },
        { title: 'ops/s', align: right, wide: true },
        { title: 'learners', wide: true },
        { title: 'epoch', align: right, wide: true },
      ],
      rows: shards.map((shard) => {
        const named = (role: string) =>
          shard.copies
            .filter((copy) => copy.role === role)
            .map(({ name, isAlive }) => (isAlive ? name : `${name} (down)`))
            .join(',');
        return [
          ...[shard.id, `${shard.slotFirst}-${shard.slotLast}`, shard.health],
          ...[named('primary'), named('replica'), shard.items, roughSize(shard.bytes)],
          ...[shard.opsPerSecond, named('learner'), shard.epoch],
        ];
      }),
    },
    names: shards.map(({ id }) => String(id)),
  };
}

export function copiesReport(shard: ShardView, data: unknown): Report {
  return {
    kind: 'Shard',
    data,
    view: {
      columns: [
        { title: 'node' },
        { title: 'role' },
        { title: 'state' },
        { title: 'offset', align: right },
        { title: 'lag', align: right },
        { title: 'behind', align: right },
      ],
      rows: shard.copies.map((copy) => {
        const { name, role, offset, lagBytes } = copy;
        const lagMs = lagOf(copy);
        return [
          ...[name, role, copyState(copy)],
          offset ?? undefined,
          lagMs === undefined ? undefined : roughTime(lagMs),
          lagBytes === null || role === 'primary' ? undefined : roughSize(lagBytes),
        ];
      }),
    },
    names: [String(shard.id)],
  };
}

export function moveReport(moves: readonly MoveView[]): Report {
  return {
    kind: 'MoveList',
    data: moves,
    view: {
      columns: [
        { title: 'move', align: right },
        { title: 'shard', align: right },
        { title: 'reason' },
        { title: 'from' },
        { title: 'to' },
        { title: 'phase' },
        { title: 'copied', align: right },
        { title: 'lag', align: right },
        { title: 'eta', align: right },
        { title: 'throttle', align: right, wide: true },
        { title: 'error', wide: true },
      ],
      rows: moves.map((move) => [
        ...[move.id, move.shard, move.reason, moveSourceOf(move), move.toName ?? undefined],
        move.isPaused ? `${move.phase}, paused` : move.phase,
        move.totalBytes === 0
          ? undefined
          : `${roughSize(move.copiedBytes)}/${roughSize(move.totalBytes)}`,
        move.lagBytes === 0 || move.phase === 'done' ? undefined : roughSize(move.lagBytes),
        move.etaMs === null ? undefined : roughTime(move.etaMs),
        move.throttleBytes === undefined ? undefined : `${roughSize(move.throttleBytes)}/s`,
        move.error,
      ]),
    },
    names: moves.map(({ id }) => String(id)),
  };
}

export function planReport(plan: Plan): Report {
  return {
    kind: 'RebalancePlan',
    data: plan,
    view:
      plan.moves.length === 0
        ? `Already balanced (epoch ${plan.plan}).`
        : {
            columns: [
              { title: 'shard', align: right },
              { title: 'reason' },
              { title: 'from' },
              { title: 'to' },
              { title: 'as' },
              { title: 'bytes', align: right },
              { title: 'pause', align: right },
            ],
            rows: plan.moves.map((move) => [
              ...[move.shard, move.reason, moveSourceOf(move), move.toName ?? undefined],
              move.to === null ? undefined : move.toPrimary ? 'primary' : 'replica',
              roughSize(move.bytes),
              move.expectedPauseMs === 0 ? undefined : roughTime(move.expectedPauseMs),
            ]),
          },
    names: [String(plan.plan)],
  };
}

function writesAtRisk({
  isEmpty,
  writesAtRisk: bound,
  writesEstimated,
}: ReceiptView): string | number {
  if (isEmpty === true) return 'all';
  return bound ?? (writesEstimated === undefined ? 'unknown' : `unknown (~${writesEstimated})`);
}

function timeAtRisk({ isEmpty, msAtRisk }: ReceiptView): string | undefined {
  if (isEmpty === true) return 'all';
  if (msAtRisk === null) return 'unknown';
  return msAtRisk === 0 ? undefined : roughTime(msAtRisk);
}

export function receiptReport(receipts: readonly ReceiptView[]): Report {
  return {
    kind: 'ReceiptList',
    data: receipts,
    view: {
      columns: [
        { title: 'epoch', align: right },
        { title: 'shard', align: right },
        { title: 'kind' },
        { title: 'from' },
        { title: 'to' },
        { title: 'when' },
        { title: 'writes at risk', align: right },
        { title: 'bytes', align: right },
        { title: 'time', align: right },
        { title: 'offset before', align: right, wide: true },
        { title: 'offset after', align: right, wide: true },
      ],
      rows: receipts.map((receipt) => [
        ...[
          receipt.epoch,
          receipt.shard,
          receipt.isUnproven ? 'failover (unproven)' : receipt.kind,
        ],
        ...[receipt.oldPrimaryName ?? undefined, receipt.newPrimaryName ?? undefined],
        ...[when(receipt.atMs), writesAtRisk(receipt)],
        receipt.bytesAtRisk === null || receipt.bytesAtRisk === 0
          ? undefined
          : roughSize(receipt.bytesAtRisk),
        timeAtRisk(receipt),
        ...[receipt.offsetOld, receipt.offsetNew],
      ]),
    },
    names: receipts.map(({ epoch, shard }) => `${epoch}/${shard}`),
  };
}

export function peerReport(peers: readonly VersionedPeer[]): Report {
  return {
    kind: 'MetaPeerList',
    data: peers,
    view: {
      columns: [
        { title: 'name' },
        { title: 'address' },
        { title: 'role' },
        { title: 'voter' },
        { title: 'state' },
        { title: 'behind', align: right },
        { title: 'last seen', align: right },
        { title: 'version' },
      ],
      rows: peers.map((peer) => [
        ...[peer.name, peer.address, peer.role, peer.isVoter ? 'yes' : 'no'],
        ...[peer.isReachable ? 'up' : 'unreachable', peer.behind],
        peer.heardAgoMs === null ? undefined : `${roughTime(peer.heardAgoMs)} ago`,
        peer.version,
      ]),
    },
    names: peers.map(({ name }) => name),
  };
}

export function configReport(configs: readonly ConfigView[], kind = 'ConfigList'): Report {
  return {
    kind,
    data: configs,
    view: {
      columns: [
        { title: 'name' },
        { title: 'version', align: right },
        { title: 'settings' },
        { title: 'author' },
        { title: 'created' },
        { title: 'message' },
        { title: 'revision', align: right, wide: true },
      ],
      rows: configs.map(({ name, version, values, author, createdAtMs, message, revision }) => [
        ...[name, version, formatSettings(values), author, when(createdAtMs), message, revision],
      ]),
    },
    names: configs.map(({ name }) => name),
  };
}

function formatSettings(values: Readonly<Record<string, unknown>>): string {
  return Object.entries(values)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(' ');
}

export function describeChanges(changes: readonly ConfigChange[]): string {
  if (changes.length === 0) return 'No changes.';
  return changes
    .map(({ setting, from, to }) => {
      if (to === null) return `- ${setting}: ${String(from)}`;
      return from === null
        ? `+ ${setting}: ${String(to)}`
        : `~ ${setting}: ${String(from)} → ${String(to)}`;
    })
    .join('\n');
}

export function rolloutReport(rollouts: readonly RolloutView[]): Report {
  return {
    kind: 'RolloutList',
    data: rollouts,
    view: {
      columns: [
        { title: 'document' },
        { title: 'version', align: right },
        { title: 'before', align: right },
        { title: 'phase' },
        { title: 'nodes', align: right },
        { title: 'since' },
        { title: 'gates', wide: true },
        { title: 'bake', align: right, wide: true },
        { title: 'revision', align: right, wide: true },
        { title: 'error' },
      ],
      rows: rollouts.map((rollout) => [
        rollout.isTenant === true ? `tenant ${rollout.document}` : rollout.document,
        ...[rollout.version, rollout.versionBefore],
        rollout.isPaused ? `${rollout.phase}, paused` : rollout.phase,
        rollout.nodes.length,
        ...[when(rollout.waveSinceMs), rollout.gates?.join(',')],
        rollout.bakeMs === undefined ? undefined : formatDuration(rollout.bakeMs),
        ...[rollout.revision, rollout.error],
      ]),
    },
    names: rollouts.map(({ document }) => document),
  };
}

export function eventReport(events: readonly EventView[]): Report {
  return {
    kind: 'EventList',
    data: events,
    view: {
      columns: [
        { title: 'number', align: right, wide: true },
        { title: 'when' },
        { title: 'who' },
        { title: 'operation' },
        { title: 'subject' },
        { title: 'revision', align: right, wide: true },
        { title: 'details' },
      ],
      rows: events.map(({ number, atMs, who, operation, subject, revision, words: message }) => [
        ...[number, when(atMs), who, operation, subject, revision, message],
      ]),
    },
    names: events.map(({ number }) => String(number)),
  };
}
