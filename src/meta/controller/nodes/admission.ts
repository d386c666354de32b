/**
 * Decides the outcome of a node's registration. Pure.
 *
 * A name identifies a node across restarts, and a boot ID one of its processes. Only one process
 * per node is admitted at a time: a new one is refused while the old one may hold a lease, and
 * while its shards can fail over at once. The new process holds no copies. Its remaining shards
 * wait for copies that may come back, or else restart empty, each with a receipt.
 *
 * A process that was declared dead and returns keeps its data. Its shards start a new epoch,
 * because sealed replicas reject the old one.
 *
 * A new process may offer the shards that the last one saved. Those whose replicas are all down
 * or shutting down continue with that data, in a new epoch and without replicas.
 */
import {
  asEpoch,
  CachectlError,
  ledSince,
  METADATA_KEYS,
  savedEpochOf,
  formatAddress,
  hasFeature,
  plural,
  nodeIdOfName,
  type NodeFacts,
  type NodeId,
  type NodeRecord,
  type SavedShards,
  type Shard,
  type ShardChange,
} from '../../../model/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { ClusterState, Fleet } from '../../fleet/index.ts';
import {
  candidatesFor,
  emptyStart,
  Proofs,
  receiptOf,
  RECEIPTS_PER_COMMIT,
  type ReceiptContext,
} from '../failover/index.ts';
import type { Change } from '../../change/index.ts';

export type AdmissionView = ReceiptContext;

/**
 * @param change receives the writes; stays empty if the node is already registered as it is
 * @returns the reason for a refusal, or undefined if the node is admitted
 */
export function admit(
  view: AdmissionView,
  facts: NodeFacts,
  change: Change,
  saved?: SavedShards,
): CachectlError | undefined {
  const { fleet, rules, wallMs } = view;
  const { state } = fleet;
  const { id, name, bootId } = facts;
  if (id !== nodeIdOfName(name)) {
    const message = `the id ${id} does not belong to a node named '${name}'`;
    return new CachectlError('ERR_CACHECTL_VALUE', message);
  }
  const record = state.nodes.get(id);
  const twin = addressTwin(fleet, facts);
  if (twin !== undefined) return twin;
  if (record === undefined) {
    const joined = { ...facts, state: 'up', isDraining: false, registeredAtMs: wallMs } as const;
    write(change, state, joined, 'node.join', `at ${formatAddress(facts)}`);
    return undefined;
  }
  if (record.bootId === bootId) {
    if (fleet.isDown(id)) resume(change, state, record, facts);
    else if (fleet.isLive(id)) update(change, state, record, facts);
    else return foundDead(name);
    return undefined;
  }
  const isAlive = fleet.mayHoldLease(id);
  if (!rules.mayReplace({ isAlive, isDown: fleet.isDown(id) }))
    return isAlive ? twice(record) : foundDead(name);
  // Without enough witnesses to fence it, the reuse of its name counts as proof that it ended.
  const isFenced = fleet.isStopped(id);
  if (!isFenced && fleet.fences.canBeFenced(record)) return foundDead(name);
  // Replicas may still have the data that the new process lacks.
  const lost = state.map.shards.filter(({ primary }) => primary === id);
  const hasCopy = (shard: Shard, isWith: (node: NodeId) => boolean): boolean =>
    candidatesFor(shard, fleet, rules).some(isWith);
  // A shard in its failover wait does not keep the node out: it goes on waiting without a primary.
  const proofs = new Proofs(fleet, rules);
  const waiting = lost.find((shard) => proofs.canFailOverNow(shard));
  // Until it is replaced, the shards of a node that is not fenced do not fail over.
  if (waiting === undefined || !isFenced) {
    const mayHaveIt = (node: NodeId): boolean => !fleet.isDown(node) || fleet.mayHaveSurvived(node);
    // A save may yet fail to load, so it replaces no copy that will remain.
    const stranded = lost.filter((shard) => !hasCopy(shard, (node) => fleet.remains(node)));
    const resumed = new Set(resumable(state, stranded, saved));
    const awaiting = new Set(lost.filter((it) => !resumed.has(it) && hasCopy(it, mayHaveIt)));
    replace(change, state, record, facts, { awaiting, resumed });
    const emptied = lost.filter((shard) => !resumed.has(shard) && !awaiting.has(shard));
    const epoch = asEpoch(state.map.epoch + 1);
    for (const shard of emptied.slice(0, RECEIPTS_PER_COMMIT)) {
      const receipt = receiptOf(view, emptyStart(shard, id), epoch);
      change.put(METADATA_KEYS.receipt(epoch, shard.id), receipt);
    }
    return undefined;
  }
  const message = `shards of '${name}', such as ${waiting.id}, are failing over to their replicas`;
  return new CachectlError('ERR_CACHECTL_UNHEALTHY', message);
}

/**
 * The shards whose saved epoch is current, so that no other process has been their primary since.
 */
function resumable(
  { settings, featureVersion }: ClusterState,
  shards: readonly Shard[],
  saved: SavedShards | undefined,
): readonly Shard[] {
  if (saved === undefined || saved.clusterId !== settings?.id) return [];
  if (!hasFeature(featureVersion, 'warmRestart')) return [];
  return shards.filter((shard) => {
    const epoch = savedEpochOf(saved, shard);
    return epoch !== undefined && epoch >= ledSince(shard) && epoch <= shard.epoch;
  });
}

/** Refuses a second node at the same address, because the two would be confused. */
function addressTwin(fleet: Fleet, facts: NodeFacts): CachectlError | undefined {
  for (const { record } of fleet.leaseholders) {
    const { id, name, host, port } = record;
    if (id === facts.id || host !== facts.host || port !== facts.port) continue;
    const message = `${formatAddress(facts)} is the address of node '${name}'`;
    return new CachectlError('ERR_CACHECTL_CONFLICT', message);
  }
  return undefined;
}

function twice(node: NodeRecord): CachectlError {
  const message = `a process named '${node.name}' is already in the cluster, at ${formatAddress(node)}`;
  const hint = 'Stop it, or choose another --name. If it has just exited, wait a moment.';
  return new CachectlError('ERR_CACHECTL_CONFLICT', message, { hint });
}

/** The error for a node whose death was detected but is not committed yet. */
function foundDead(name: string): CachectlError {
  const message = `node '${name}' is being declared dead: register again in a moment`;
  return new CachectlError('ERR_CACHECTL_UNHEALTHY', message);
}

function update(change: Change, state: ClusterState, record: NodeRecord, facts: NodeFacts): void {
  const next: NodeRecord = { ...record, ...facts };
  if (JSON.stringify(next) === JSON.stringify(record)) return;
  write(change, state, next, 'node.update', `at ${formatAddress(facts)}`);
}

/** Readmits the same process that was declared dead. */
function resume(change: Change, state: ClusterState, record: NodeRecord, facts: NodeFacts): void {
  const renewed = state.map.shards.filter(({ primary }) => primary === record.id);
  write(change, state, alive(record, facts), 'node.return', 'with its data intact', { renewed });
}

/**
 * Admits a new process, which has none of the copies that the map assigns to its node.
 *
 * @param shards of which it was the primary. `resumed` continue with its saved data. `awaiting`
 * have no primary until a copy returns or the failover restarts them empty
 */
function replace(
  change: Change,
  state: ClusterState,
  record: NodeRecord,
  facts: NodeFacts,
  shards: Readonly<Record<'awaiting' | 'resumed', ReadonlySet<Shard>>>,
): void {
  const { id } = record;
  const { awaiting, resumed } = shards;
  invariant(record.state === 'down', 'a process is replaced before its death is committed');
  const at = asEpoch(state.map.epoch + 1);
  const isOther = (node: NodeId): boolean => node !== id;
  const changes = state.map.shards.flatMap((shard): ShardChange[] => {
    if (awaiting.has(shard)) return [{ id: shard.id, primary: null }];
    if (resumed.has(shard)) {
      // An absent replica may have missed deletions, so all earlier copies are invalidated.
      const alone = { replicas: [], learners: [], emptyAt: at };
      return [{ id: shard.id, ...alone, resumed: { from: ledSince(shard), at } }];
    }
    const replicas = shard.replicas.filter(isOther);
    const learners = shard.learners.filter(isOther);
    const isSame =
      replicas.length === shard.replicas.length && learners.length === shard.learners.length;
    return isSame ? [] : [{ id: shard.id, replicas, learners }];
  });
  const renewed = state.map.shards.filter((shard) => shard.primary === id && !awaiting.has(shard));
  const waiting = awaiting.size === 0 ? '' : `; copies of ${awaiting.size} shards may be recovered`;
  const memory =
    resumed.size === 0 ? 'empty memory' : `the saved data of ${plural(resumed.size, 'shard')}`;
  const emptied = renewed.length - resumed.size;
  const lost = emptied === 0 ? '' : `; all keys of ${plural(emptied, 'shard')} are lost`;
  const message = `restarted with ${memory}${lost}${waiting}`;
  const departure = METADATA_KEYS.departure(id);
  const hasComeBack = state.revisionOf(departure) > 0;
  if (hasComeBack) {
    change.dependsOn(departure);
    change.delete(departure);
  }
  const isDraining = record.isDraining && !hasComeBack;
  const next = alive({ ...record, isDraining }, facts);
  write(change, state, next, 'node.restart', message, { changes, renewed });
}

function alive(record: NodeRecord, facts: NodeFacts): NodeRecord {
  const { downSinceMs: _since, ...rest } = record;
  return { ...rest, ...facts, state: record.isDraining ? 'draining' : 'up' };
}

function write(
  change: Change,
  state: ClusterState,
  record: NodeRecord,
  operation: string,
  message: string,
  map: { readonly changes?: readonly ShardChange[]; readonly renewed?: readonly Shard[] } = {},
): void {
  const { changes = [], renewed = [] } = map;
  const key = METADATA_KEYS.node(record.id);
  const before = state.nodes.get(record.id);
  const isResumed = before?.state === 'down' && before.bootId === record.bootId;
  // Depend on the epoch even if the map is unchanged: no copy may be assigned to the node
  // meanwhile.
  change.dependsOn(key, METADATA_KEYS.epoch);
  // A dead replica that this decision ignored may be returning concurrently.
  change.dependsOn(...renewed.flatMap(({ replicas }) => replicas.map(METADATA_KEYS.node)));
  change.put(key, record);
  if (before?.state === 'down' && hasFeature(state.featureVersion, 'failoverSettings')) {
    change.put(METADATA_KEYS.failback(record.id), {});
  }
  // Witnesses refuse a process that was declared dead until it has a newer map.
  const isFenceLifted = isResumed && state.witnesses.current.version > 0;
  if (changes.length + renewed.length > 0 || isFenceLifted) {
    change.shards(state.map, changes, new Set(renewed.map(({ id }) => id)));
  }
  change.event({ operation, subject: `node ${record.name}`, message });
}
