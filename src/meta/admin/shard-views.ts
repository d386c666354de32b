/** Views of shards and moves. */
import {
  holders,
  roleOf,
  storedSettingsSchema,
  EMPTY_SHARD_MAP,
  epochSchema,
  LAG_UNKNOWN_MS,
  METADATA_KEYS,
  nodeRecordSchema,
  shardSchema,
  type Epoch,
  type ShardMap,
  type Move,
  type NodeId,
  type NodeRecord,
  type Shard,
} from '../../model/index.ts';
import type { Draft, Stored } from '../change/index.ts';
import { isReporting, isStale, isUnconfirmed } from '../fleet/index.ts';
import type { Reading } from './handlers.ts';
import type { CopyView, MoveView, ShardView } from './views.ts';

/** Grace period for the other nodes to learn of a new node and connect to it. */
const JOINING_MS = 2000;

export type Nodes = ReadonlyMap<NodeId, NodeRecord>;

/** A node's name, or its ID if it was removed. */
export function nameOf(nodes: Nodes, node: NodeId | null): string | null {
  return node === null ? null : (nodes.get(node)?.name ?? node);
}

/** Shared inputs of shard views, read once for all of them. */
export interface ShardViewInputs {
  readonly nodes: Nodes;
  /** Desired replicas per shard. */
  readonly replicas: number;
}

export function readViewInputs({ draft }: Pick<Reading, 'draft'>): ShardViewInputs {
  const nodes = draft.readAll(METADATA_KEYS.nodes, nodeRecordSchema);
  const settings = draft.read(METADATA_KEYS.settings, storedSettingsSchema);
  return {
    nodes: new Map(nodes.map(({ value }) => [value.id, value])),
    replicas: settings?.value.replicas ?? 0,
  };
}

export function epochOf(draft: Draft): Epoch {
  return draft.read(METADATA_KEYS.epoch, epochSchema)?.value ?? EMPTY_SHARD_MAP.epoch;
}

export function readMap(draft: Draft): ShardMap {
  const shards = draft.readAll(METADATA_KEYS.shards, shardSchema).map(({ value }) => value);
  return { epoch: epochOf(draft), shards };
}

/** Nodes that no other node can reach, except those that have just joined. */
export function unreachedBy({
  fleet,
  nowMs,
}: Pick<Reading, 'fleet' | 'nowMs'>): ReadonlySet<NodeId> {
  const isNew = (node: NodeId): boolean =>
    nowMs - (fleet.members.get(node)?.record.registeredAtMs ?? 0) < JOINING_MS;
  return new Set([...fleet.unreached].filter((node) => !isNew(node)));
}

export function shardView(
  context: Reading,
  { value: shard, revision }: Stored<Shard>,
  { nodes, replicas }: ShardViewInputs,
): ShardView {
  const copies = holders(shard).map((node) => copyView(context, shard, node, nodes));
  const report = shard.primary === null ? undefined : context.fleet.copyOf(shard.primary, shard.id);
  const primary = copies.find(({ role }) => role === 'primary');
  const isWhole = isReplicated(copies, replicas);
  const { hasNoLease, isLoading } =
    (primary && context.fleet.members.get(primary.node)?.heartbeat) ?? {};
  const isServed = primary?.isAlive === true && hasNoLease !== true && isLoading !== true;
  const isKnown = primary !== undefined && isReporting(context.fleet, primary.node);
  return {
    ...shard,
    health: isServed ? (isWhole && isKnown ? 'healthy' : 'degraded') : 'down',
    bytes: report?.bytes ?? 0,
    items: report?.items ?? 0,
    opsPerSecond: report?.opsPerSecond ?? 0,
    copies,
    revision,
  };
}

/** @param wanted desired replicas per shard */
export function isReplicated(copies: readonly CopyView[], wanted: number): boolean {
  const replicas = copies.filter(({ role }) => role === 'replica');
  return replicas.length >= wanted && replicas.every((copy) => copy.isAlive && copy.isCaughtUp);
}

function copyView(context: Reading, shard: Shard, node: NodeId, nodes: Nodes): CopyView {
  const report = context.fleet.copyOf(node, shard.id);
  const role = roleOf(shard, node) ?? 'learner';
  const isAlive = context.fleet.mayHoldLease(node);
  const isBehind =
    role !== 'primary' &&
    isAlive &&
    (isStale(context.fleet, shard, node) || isUnconfirmed(context.fleet, shard, node));
  return {
    node,
    name: nodes.get(node)?.name ?? node,
    role,
    isAlive,
    offset: report?.offset ?? null,
    lagBytes: report?.lagBytes ?? null,
    lagMs: report === undefined || report.lagMs === LAG_UNKNOWN_MS ? null : report.lagMs,
    isCaughtUp: role === 'primary' || (report?.isCaughtUp === true && !isBehind),
    ...(isBehind ? { isStale: true } : {}),
    isLacking: report?.isLacking ?? false,
  };
}

export function moveView(
  context: Reading,
  { value: move, revision }: Stored<Move>,
  nodes: Nodes,
): MoveView {
  const report = move.to === null ? undefined : context.fleet.copyOf(move.to, move.shard);
  const copiedBytes = report?.copiedBytes ?? 0;
  const totalBytes = Math.max(report?.copyTotalBytes ?? expectedBytes(context, move), copiedBytes);
  const elapsedMs = context.nowMs - move.createdAtMs;
  const isCopying = move.phase === 'copying' && copiedBytes > 0 && !move.isPaused;
  const etaMs = isCopying
    ? Math.round((elapsedMs * (totalBytes - copiedBytes)) / copiedBytes)
    : null;
  return {
    ...move,
    fromName: nameOf(nodes, move.from),
    toName: nameOf(nodes, move.to),
    oldPrimaryName: nameOf(nodes, move.oldPrimary ?? null),
    copiedBytes,
    totalBytes,
    lagBytes: report?.lagBytes ?? 0,
    etaMs: etaMs === null ? null : Math.max(0, etaMs),
    revision,
  };
}

/** The bytes that a pending move will copy, estimated from its source. */
function expectedBytes(context: Reading, { phase, from, shard }: Move): number {
  if (phase !== 'pending' || from === null) return 0;
  return context.fleet.copyOf(from, shard)?.bytes ?? 0;
}
