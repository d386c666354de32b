/** Node operations: list, show, drain and remove. */
import {
  bootFingerprint,
  few,
  holders,
  METADATA_KEYS,
  nodeRecordSchema,
  replicaSet,
  roleOf,
  shardSchema,
  suggest,
  takesShards,
  type NodeId,
  type NodeRecord,
  type Shard,
  plural,
} from '../../model/index.ts';
import { type Draft, settled, type Stored } from '../change/index.ts';
import { memoryWarnings } from './drain-memory.ts';
import {
  checkRevision,
  conflict,
  notFound,
  type Answer,
  type Reading,
  type ReadHandlers,
  type WriteHandlers,
  type Writing,
} from './handlers.ts';
import { opsOf } from './node-load.ts';
import type { CheckedInput } from './schemas.ts';
import { readMap, readViewInputs, shardView, unreachedBy } from './shard-views.ts';
import { Proofs } from '../controller/failover/index.ts';
import type { NodeAccount } from '../controller/index.ts';
import type { LatencyView, NodeView } from './views.ts';

export const nodeReads = {
  'node.list': (context) => ({ nodes: nodeViews(context), revision: context.revision }),
  'node.show': (context, { node }) => {
    const { draft } = context;
    const found = readNode(draft, node);
    const { id } = found.value;
    const shards = draft.readAll(METADATA_KEYS.shards, shardSchema);
    const own = shards.filter(({ value }) => roleOf(value, id) !== undefined);
    const inputs = readViewInputs(context);
    return {
      node: nodeView(
        context,
        found,
        own.map(({ value }) => value),
      ),
      shards: own.map((shard) => shardView(context, shard, inputs)),
    };
  },
} satisfies Partial<ReadHandlers>;

export const nodeWrites = {
  'node.drain': (context, input) => {
    const answer = setDraining(context, 'node.drain', input, true);
    if (input.isLeaving) noteDeparture(context, input.node);
    return answer;
  },
  'node.undrain': (context, input) => setDraining(context, 'node.undrain', input, false),
  'node.remove': (context, { node, force, ifRevision }) => {
    const { draft, fleet } = context;
    const found = readNode(draft, node);
    const { id, name } = found.value;
    checkRevision(`node '${name}'`, found, ifRevision);
    // Depend on the epoch, which changes if the node is given a shard meanwhile.
    draft.get(METADATA_KEYS.epoch);
    const held = draft
      .readAll(METADATA_KEYS.shards, shardSchema)
      .map(({ value }) => value)
      .filter((shard) => roleOf(shard, id) !== undefined);
    if (held.length > 0 && !force) {
      const message = `node '${name}' still holds ${plural(held.length, 'shard')}`;
      const forced = 'or, if the node is permanently lost, discard them with --force';
      throw conflict(message, `Move them away first: cachectl node drain ${name}; ${forced}.`);
    }
    if (fleet.mayHoldLease(id)) {
      throw conflict(`node '${name}' is running`, 'Stop it first: it would register again.');
    }
    const lost = held.length === 0 ? 0 : giveUp(context, found.value, held);
    draft.delete(METADATA_KEYS.node(id));
    draft.delete(METADATA_KEYS.failback(id));
    forgetDeparture(draft, id);
    const message =
      held.length === 0 ? '' : `${held.length} copies discarded, ${lost} of them the last`;
    context.draft.event({ operation: 'node.remove', subject: `node ${name}`, message });
    return () => ({ name });
  },
} satisfies Partial<WriteHandlers>;

/**
 * Removes a dead node from its shards. Its primary shards are left without a primary, for failover
 * to assign, since only that knows which replica is most up to date.
 *
 * @returns how many of the shards had no other copy
 */
function giveUp(context: Writing, node: NodeRecord, held: readonly Shard[]): number {
  const { draft, fleet, warnings } = context;
  const { id, name } = node;
  const led = held.filter(({ primary }) => primary === id);
  const isFenced = fleet.isStopped(id);
  // The removal is how an operator ends a failover wait.
  const proofs = new Proofs(fleet);
  const waiting = led.filter((shard) => proofs.canFailOverNow(shard)).length;
  const isEarly =
    node.state !== 'down' || (isFenced ? waiting > 0 : fleet.fences.canBeFenced(node));
  // Until a restore is complete, no node is declared dead or fenced.
  if (isEarly && !fleet.state.isRestoring) {
    const message =
      node.state === 'down' && isFenced
        ? `${plural(waiting, 'shard')} of node '${name}' are failing over to their replicas`
        : `node '${name}' is being declared dead`;
    throw conflict(message, 'Try again in a moment.');
  }
  if (!isFenced) {
    warnings.push(
      `too few witnesses are reachable to confirm that '${name}' has stopped: if it is only partitioned, stop it now, or its shards have two primaries`,
    );
  }
  const without = (others: readonly NodeId[]) => others.filter((other) => other !== id);
  draft.shards(
    readMap(draft),
    held.map((shard) => ({
      id: shard.id,
      primary: shard.primary === id ? null : shard.primary,
      replicas: without(shard.replicas),
      learners: without(shard.learners),
    })),
  );
  const isLost = (shard: Shard) => without(replicaSet(shard)).length === 0;
  const lost = held.filter(isLost).map((shard) => shard.id);
  if (lost.length > 0) {
    const which = `${lost.slice(0, 10).join(', ')}${lost.length > 10 ? ', …' : ''}`;
    warnings.push(
      `${plural(lost.length, 'shard')} (${which}) had no other copy: their data is lost, and they restart empty on other nodes`,
    );
  }
  const atRisk = held.filter(
    (shard) => !isLost(shard) && without(replicaSet(shard)).every((other) => !fleet.isLive(other)),
  );
  if (atRisk.length > 0 && !fleet.state.isRestoring) {
    warnings.push(
      `the other copies of ${plural(atRisk.length, 'shard')} are on nodes that are down: unless those return with their data, it is lost`,
    );
  }
  return lost.length;
}

/** @param text a node's name or id */
export function readNode(draft: Draft, text: string): Stored<NodeRecord> {
  const nodes = draft.readAll(METADATA_KEYS.nodes, nodeRecordSchema);
  const isMeant = ({ value }: Stored<NodeRecord>) => value.name === text || value.id === text;
  const found = nodes.find(isMeant);
  if (found === undefined) {
    const near = suggest(
      text,
      nodes.map(({ value }) => value.name),
    );
    const hint = near === undefined ? 'See: cachectl node list' : `Did you mean '${near}'?`;
    throw notFound(`node '${text}'`, hint);
  }
  // Read it by key, so that the commit is conditional on this record.
  return draft.read(METADATA_KEYS.node(found.value.id), nodeRecordSchema) ?? found;
}

export function nodeViews(context: Reading): NodeView[] {
  const { draft } = context;
  const shards = draft.readAll(METADATA_KEYS.shards, shardSchema);
  const held = new Map<NodeId, Shard[]>();
  const hold = (node: NodeId, shard: Shard) => {
    const own = held.get(node);
    if (own === undefined) held.set(node, [shard]);
    else own.push(shard);
  };
  for (const { value: shard } of shards) {
    if (shard.primary !== null) hold(shard.primary, shard);
    for (const node of [...shard.replicas, ...shard.learners]) hold(node, shard);
  }
  return draft
    .readAll(METADATA_KEYS.nodes, nodeRecordSchema)
    .map((node) => nodeView(context, node, held.get(node.value.id) ?? []))
    .toSorted((one, other) => (one.name < other.name ? -1 : 1));
}

function nodeView(
  { fleet, host }: Reading,
  { value, revision }: Stored<NodeRecord>,
  shards: readonly Shard[],
): NodeView {
  const isAlive = fleet.mayHoldLease(value.id);
  const { heartbeat, heardAgoMs } = fleet.members.get(value.id) ?? {};
  const account = host.accountOf(value.id);
  const roles = { primary: 0, replica: 0, learner: 0 };
  for (const shard of shards) {
    const role = roleOf(shard, value.id);
    if (role !== undefined) roles[role]++;
  }
  const { httpPort: replicaPort, ...record } = value;
  const { httpPort, secure, certificateEndsMs, passedOver: ignored = [] } = account?.details ?? {};
  const namespace = account?.details?.namespace;
  const refused = account?.refused ?? [];
  const isUnfenced =
    fleet.isDown(value.id) && !fleet.isStopped(value.id) && !fleet.fences.canBeFenced(value);
  const isStopped = fleet.state.isStopping(value.id);
  const isAwaited = fleet.isDown(value.id) && fleet.state.stops.has(value.id) && roles.primary > 0;
  const work = isAlive ? account?.work : undefined;
  return {
    ...record,
    bootId: bootFingerprint(record.bootId),
    ...(httpPort === undefined ? {} : { httpPort }),
    ...(replicaPort === undefined ? {} : { replicaPort }),
    ...(namespace === undefined ? {} : { namespace }),
    ...(secure?.port === undefined ? {} : { tlsPort: secure.port }),
    ...(certificateEndsMs === undefined ? {} : { certificateEndsMs }),
    ...(refused.length === 0 ? {} : { refused: [...refused] }),
    ...(ignored.length === 0 ? {} : { passedOver: [...ignored] }),
    isAlive,
    ...(isAlive && heartbeat?.hasNoLease === true ? { hasNoLease: true } : {}),
    ...(isAlive && heartbeat?.isLoading === true ? { isLoading: true } : {}),
    ...(isStopped ? { isStopped } : {}),
    ...(isAwaited && !isStopped ? { isAwaited } : {}),
    ...(isUnfenced && !isStopped ? { isUnfenced } : {}),
    heardAgoMs: heardAgoMs ?? null,
    usedBytes: heartbeat?.usedBytes ?? 0,
    opsPerSecond: isAlive ? opsOf(heartbeat) : 0,
    latency: latencyOf(isAlive ? account : undefined),
    ...(work === undefined ? {} : { clients: work.clients, errors: work.errors }),
    ...(work?.crossSlots === undefined ? {} : { crossSlots: work.crossSlots }),
    primaries: roles.primary,
    replicas: roles.replica,
    learners: roles.learner,
    revision,
  };
}

/** Null for a node of an earlier release, which reports no latencies. */
export function latencyOf(account: NodeAccount | undefined): LatencyView {
  const { get = null, set = null } = account?.requestTimes ?? {};
  return { get, set };
}

function noteDeparture({ draft, nowMs }: Writing, node: string): void {
  const key = METADATA_KEYS.departure(readNode(draft, node).value.id);
  if (draft.get(key) === undefined) draft.put(key, { sinceMs: nowMs });
}

function forgetDeparture(draft: Draft, id: NodeId): void {
  const key = METADATA_KEYS.departure(id);
  if (draft.get(key) !== undefined) draft.delete(key);
}

function setDraining(
  context: Writing,
  operation: 'node.drain' | 'node.undrain',
  { node, ifRevision }: CheckedInput<'node.undrain'>,
  isDraining: boolean,
): Answer<'node.drain'> {
  const { draft } = context;
  const found = readNode(draft, node);
  const { value: before } = found;
  checkRevision(`node '${before.name}'`, found, ifRevision);
  const shards = draft
    .readAll(METADATA_KEYS.shards, shardSchema)
    .map(({ value }) => value)
    .filter((shard) => roleOf(shard, before.id) !== undefined);
  if (before.isDraining === isDraining) {
    return (revision) => ({ node: nodeView(context, settled(found, revision), shards) });
  }
  if (!isDraining) forgetDeparture(draft, before.id);
  const state = before.state === 'down' ? 'down' : isDraining ? 'draining' : 'up';
  const record: NodeRecord = { ...before, isDraining, state };
  draft.put(METADATA_KEYS.node(before.id), record);
  const message = isDraining ? `${shards.length} shards to move` : '';
  context.draft.event({ operation, subject: `node ${before.name}`, message });
  if (isDraining) warnOfNowhereToGo(context, before, shards);
  return (revision) => ({ node: nodeView(context, { value: record, revision }, shards) });
}

/** Only warns: the drain is accepted, and proceeds as far as there are targets. */
export function warnOfNowhereToGo(
  { draft, fleet, nowMs, warnings }: Reading & Pick<Writing, 'warnings'>,
  node: NodeRecord,
  shards: readonly Shard[],
): void {
  if (shards.length === 0) return;
  const { nodes } = readViewInputs({ draft });
  const unreached = unreachedBy({ fleet, nowMs });
  const others = [...nodes.values()].filter(
    (other) => other.id !== node.id && takesShards(other) && !unreached.has(other.id),
  );
  const stuck = shards.filter((shard) => others.every(({ id }) => roleOf(shard, id) !== undefined));
  if (stuck.length > 0) {
    const all = stuck.length === shards.length ? 'none' : `${stuck.length} of ${shards.length}`;
    warnings.push(
      all === 'none'
        ? `no other node can take any of its ${plural(shards.length, 'shard')}; they stay until one can`
        : `no other node can take ${all} shards; they stay until one can`,
    );
  }
  const zones = new Set(others.map(({ zone }) => zone));
  const copies = Math.max(...shards.map((shard) => holders(shard).length));
  if (others.length > 0 && !zones.has(node.zone) && zones.size < copies) {
    warnings.push(
      `it is the last node of zone '${node.zone}': ${copies} copies of a shard have ${plural(zones.size, 'zone')} left`,
    );
  }
  const reported = (id: NodeId) => fleet.members.get(id)?.heartbeat?.usedBytes;
  const silent = [node, ...others].filter(({ id }) => reported(id) === undefined);
  if (others.length > 0 && silent.length > 0) {
    warnings.push(
      `there is no report from ${few(silent.map(({ name }) => name))}, so it is unknown whether the other nodes have enough free memory`,
    );
    return;
  }
  const movable = shards.filter((shard) => !stuck.includes(shard));
  warnings.push(...memoryWarnings(fleet, movable, others, reported(node.id) ?? 0));
}
