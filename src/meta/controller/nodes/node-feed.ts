/**
 * Tracks the map, tenants and configuration sent to one node, and pushes what it lacks.
 *
 * The first heartbeat of a session reports what the node has. Changes are then pushed at once, and
 * repeated if later heartbeats do not confirm them. Pushes and replies within a session arrive in
 * order, so a node that reads a reply has any map that was pushed before it.
 */
import {
  withCurrentRules,
  asRevision,
  hasFeature,
  holders,
  METADATA_KEYS,
  nodesDigest,
  quorumReplicasOf,
  type Epoch,
  type HeartbeatCall,
  type MapNode,
  type NodeDetailsCall,
  type Namespace,
  type NodeId,
  type NodeRecord,
  type Push,
  type Revision,
  type Shard,
  type ShardMap,
  digestOfFunctionRecords,
  type FunctionsRecord,
  type RecentFunctions,
} from '../../../model/index.ts';
import { encodePush, type RpcSession } from '../../../rpc/index.ts';
import { type ClusterState, configOf } from '../../fleet/index.ts';
import { WholeMaps } from './whole-maps.ts';

/** Time for a node to confirm a push before it is repeated. */
const REPEAT_AFTER_US = 2_000_000;
/** After this many unconfirmed repeats, a topic counts as refused. */
const REPEATS_MIN = 4;
/**
 * Changes to node records alone come in bursts and go to every node, so they are batched for this
 * long, plus `PER_NODE_US` for each node. Shard changes are sent at once.
 */
const NODES_EVERY_US = 250_000;
const PER_NODE_US = 5000;
/**
 * The changes of the map that one turn sends. After a large failover they take 100 KB for each of a
 * thousand nodes, and writing them all would delay Raft's heartbeats until the leader is replaced.
 */
const TURN_BYTES = 4 * 1024 * 1024;

/** A map as it was sent to nodes. Unchanged records keep their object identity. */
interface MapVersion {
  /** Identifies the map and its set of nodes. */
  readonly mark: string;
  readonly map: ShardMap;
  readonly nodes: ReadonlyMap<NodeId, NodeRecord>;
  readonly witnessVersion: number;
}

/** Caches the encoded map and its deltas, shared by all nodes. */
export class EncodedMaps {
  readonly wholeMaps = new WholeMaps();
  #version: MapVersion | undefined;
  #whole: Uint8Array | undefined;
  #nodesDigest: string | undefined;
  readonly #changes = new Map<MapVersion, Uint8Array>();

  static markOf({ map, changes }: ClusterState): string {
    return `${map.epoch}/${changes.map}/${changes.nodes}`;
  }

  versionOf(state: ClusterState): MapVersion {
    const mark = EncodedMaps.markOf(state);
    if (this.#version?.mark !== mark) {
      const { version: witnessVersion } = state.witnesses.current;
      this.#version = { mark, map: state.map, nodes: new Map(state.nodes), witnessVersion };
      this.#whole = undefined;
      this.#nodesDigest = undefined;
      this.#changes.clear();
    }
    return this.#version;
  }

  whole(state: ClusterState): Uint8Array {
    this.versionOf(state);
    return (this.#whole ??= encodePush('map', mapPush(state)));
  }

  nodesDigest(state: ClusterState): string {
    this.versionOf(state);
    return (this.#nodesDigest ??= nodesDigest({
      nodes: Array.from(state.nodes.values(), mapNodeOf),
      ...besideMap(state),
    }));
  }

  changes(state: ClusterState, before: MapVersion): Uint8Array {
    this.versionOf(state);
    let encoded = this.#changes.get(before);
    if (encoded === undefined) {
      encoded = encodePush('map-changes', changesPush(state, before));
      this.#changes.set(before, encoded);
    }
    return encoded;
  }
}

/**
 * Pushes pending updates to all nodes, starting with `first`. If that is too much for one turn, the
 * others get them in a later one, and at the latest before the reply to their next heartbeat.
 */
export function feedAll(
  feeds: ReadonlyMap<NodeId, NodeFeed>,
  first: Iterable<NodeId>,
  state: ClusterState,
  nowUs: number,
): void {
  let bytes = 0;
  for (const nodes of [first, feeds.keys()]) {
    for (const node of nodes) {
      bytes += feeds.get(node)?.feed(state, nowUs) ?? 0;
      if (bytes >= TURN_BYTES) return;
    }
  }
}

/**
 * The nodes that get a new map first, because clients are waiting for them: the primaries of the
 * changed shards, then their other holders. Order matters because each push can cost the leader the
 * CPU for a while.
 */
export function firstToHear({ epoch, shards }: ShardMap): Iterable<NodeId> {
  const changed = shards.filter((shard) => shard.epoch === epoch);
  const primaries = changed.flatMap(({ primary }) => primary ?? []);
  return new Set([...primaries, ...changed.flatMap(holders)]);
}

function mapPush(state: ClusterState): Push<'map'> {
  const nodes = [...state.nodes.values()].map(mapNodeOf);
  const { epoch, shards } = state.map;
  return { map: { epoch, shards: shards.map(notified) }, nodes, ...besideMap(state) };
}

function besideMap(state: ClusterState): Omit<Push<'map'>, 'map' | 'nodes'> {
  const { settings, featureVersion, witnesses } = state;
  return {
    ...(settings === undefined ? {} : { replicas: quorumReplicasOf(settings) }),
    ...(hasFeature(featureVersion, 'witnesses')
      ? { featureVersion, witnesses: witnesses.current }
      : {}),
  };
}

function changesPush(state: ClusterState, before: MapVersion): Push<'map-changes'> {
  const { epoch, shards } = state.map;
  const nodes = [...state.nodes.values()].filter((node) => before.nodes.get(node.id) !== node);
  return {
    since: before.map.epoch,
    epoch,
    shards: shards.filter((shard) => before.map.shards[shard.id] !== shard).map(notified),
    nodes: nodes.map(mapNodeOf),
    removedNodes: [...before.nodes.keys()].filter((id) => !state.nodes.has(id)),
    ...besideMap(state),
  };
}

const notified = (shard: Shard): Push<'map'>['map']['shards'][number] => ({
  ...shard,
  replicas: [...shard.replicas],
  learners: [...shard.learners],
});

const mapNodes = new WeakMap<NodeRecord, MapNode>();

/** Memoized per record. */
function mapNodeOf(record: NodeRecord): MapNode {
  let known = mapNodes.get(record);
  if (known === undefined) {
    const { isDraining: _is, registeredAtMs: _at, downSinceMs: _since, ...facts } = record;
    known = facts;
    mapNodes.set(record, known);
  }
  return known;
}

/** Details are sent once per session, which can outlive a controller or a registration. */
const reportedIn = new WeakMap<RpcSession, NodeDetailsCall>();

export class NodeFeed {
  readonly session: RpcSession;
  readonly bootId: string;
  readonly #maps: EncodedMaps;
  /** Unconfirmed repeats, by topic. */
  readonly #repeats = new Map<'map' | 'tenants' | 'config', number>();
  /** By topic: the heartbeat on which its last repeat was counted. */
  readonly #countedAt = new Map<string, HeartbeatCall | undefined>();
  #known: HeartbeatCall | undefined;
  /** The last heartbeat as the node has sent it, to which its next changes refer. */
  reported: HeartbeatCall | undefined;
  /** Digest of the nodes in the map that the node had when the session began. */
  #nodesDigest: string | undefined;
  #map = { mark: '', epoch: 0, atUs: -Infinity };
  /** The last map sent in this session. */
  #mapSent: MapVersion | undefined;
  #tenants = { revision: asRevision(0), atUs: -Infinity };
  readonly #functions = new FunctionFeed();
  #accessChanges = -1;
  #guardrailChanges = -1;
  #config = { version: '', changes: -1, atUs: -Infinity };

  constructor(session: RpcSession, bootId: string, maps: EncodedMaps) {
    this.session = session;
    this.bootId = bootId;
    this.#maps = maps;
  }

  /** The details that the node has reported in this session. */
  get details(): NodeDetailsCall | undefined {
    return reportedIn.get(this.session);
  }

  onDetails(details: NodeDetailsCall): void {
    reportedIn.set(this.session, details);
  }

  heard(heartbeat: HeartbeatCall): void {
    if (this.#known === undefined) {
      this.#map.epoch = heartbeat.mapEpoch;
      this.#tenants.revision = heartbeat.tenantsRevision;
      this.#config.version = heartbeat.configVersion;
      this.#nodesDigest = heartbeat.nodesDigest;
    }
    this.#known = heartbeat;
  }

  /** Digest of the function libraries that the node has confirmed. */
  get functionsDigest(): string {
    return this.#known?.functionsDigest ?? '';
  }

  /** Topics that the node has not applied despite repeated pushes. */
  get refused(): readonly string[] {
    return [...this.#repeats].flatMap(([topic, count]) => (count >= REPEATS_MIN ? [topic] : []));
  }

  /** Whether a change of the map is held back, to be sent with later ones. */
  awaitsMap(state: ClusterState): boolean {
    return this.#map.mark !== EncodedMaps.markOf(state);
  }

  /** Sends what the node does not have. Returns the size of the map's changes among that. */
  feed(state: ClusterState, nowUs: number): number {
    const known = this.#known;
    if (known === undefined) return 0;
    const changeBytes = this.#feedMap(state, known, nowUs);
    // Before the tenants, without which a node serves nothing.
    this.#functions.feed(this.session, state, known.functionsDigest);
    this.#feedTenants(state, known, nowUs);
    this.#feedConfig(state, known, nowUs);
    this.#feedAccess(state);
    this.#feedGuardrails(state);
    return changeBytes;
  }

  /** Never repeated: pushes within a session are delivered reliably and in order. */
  #feedAccess(state: ClusterState): void {
    const { changes, users, formerSecrets, secretHistories, isGuarded } = state;
    if (this.details?.takesAccess !== true || this.#accessChanges === changes.access) return;
    this.#accessChanges = changes.access;
    const disconnects = [...secretHistories.values()].flatMap(({ tenant, user, spared }) =>
      spared === undefined ? [] : [{ tenant, user, spared }],
    );
    const { revocations } = state;
    this.session.push('access', {
      users: Array.from(users.values(), withCurrentRules),
      formerSecrets: [...formerSecrets.values()],
      ...(disconnects.length === 0 ? {} : { disconnects }),
      ...(revocations.length === 0 ? {} : { revocations }),
      ...(isGuarded ? { isGuarded } : {}),
    });
  }

  /** Never repeated, like `#feedAccess`. */
  #feedGuardrails({ changes, guardrails }: ClusterState): void {
    const takes = this.details?.takesGuardrails === true;
    if (!takes || this.#guardrailChanges === changes.guardrails) return;
    this.#guardrailChanges = changes.guardrails;
    this.session.push('guardrails', { records: [...guardrails.values()] });
  }

  #feedMap(state: ClusterState, { mapEpoch }: HeartbeatCall, nowUs: number): number {
    const { epoch } = state.map;
    const sinceUs = nowUs - this.#map.atUs;
    const mark = EncodedMaps.markOf(state);
    if (this.#mapSent === undefined && this.#hasMap(state, mapEpoch)) {
      this.#mapSent = this.#maps.versionOf(state);
      this.#map = { mark, epoch, atUs: nowUs };
      return 0;
    }
    // Compare with the epoch last sent: the node cannot have confirmed a newer one.
    const isRepeat = mapEpoch < this.#map.epoch && sinceUs >= REPEAT_AFTER_US;
    const isDue =
      this.#map.epoch < epoch ||
      isRepeat ||
      (this.#mapSent?.witnessVersion ?? Infinity) < state.witnesses.current.version ||
      (mark !== this.#map.mark && sinceUs >= NODES_EVERY_US + PER_NODE_US * state.nodes.size);
    if (!isDue) {
      this.#count('map', mapEpoch < epoch, false);
      return 0;
    }
    const before = this.#mapSent;
    const takesChanges = this.details?.takesMapChanges === true || this.#nodesDigest !== undefined;
    const isPart =
      takesChanges && !isRepeat && before?.map.shards.length === state.map.shards.length;
    const push = isPart ? this.#maps.changes(state, before) : this.#maps.whole(state);
    if (!isPart && !this.#maps.wholeMaps.begin(this.session, push.length, nowUs)) return 0;
    this.session.pushEncoded(push);
    this.#count('map', mapEpoch < epoch, isRepeat);
    this.#mapSent = this.#maps.versionOf(state);
    this.#map = { mark, epoch, atUs: nowUs };
    return isPart ? push.length : 0;
  }

  /** Whether the node already had the current map when the session began. */
  #hasMap(state: ClusterState, mapEpoch: Epoch): boolean {
    const digest = this.#nodesDigest;
    if (digest === undefined || mapEpoch !== state.map.epoch) return false;
    return digest === this.#maps.nodesDigest(state);
  }

  #feedTenants(state: ClusterState, { id, tenantsRevision }: HeartbeatCall, nowUs: number): void {
    const { revision } = state.tenantChanges;
    const isRepeat = tenantsRevision < revision && nowUs - this.#tenants.atUs >= REPEAT_AFTER_US;
    this.#count('tenants', tenantsRevision < revision, isRepeat);
    if (this.#tenants.revision >= revision && !isRepeat) return;
    const since = isRepeat ? tenantsRevision : this.#tenants.revision;
    this.session.push('tenants', tenantsPush(state, since, id));
    this.#tenants = { revision, atUs: nowUs };
  }

  #feedConfig(state: ClusterState, { id, configVersion }: HeartbeatCall, nowUs: number): void {
    const changes = state.changes.configs;
    const isRepeat = nowUs - this.#config.atUs >= REPEAT_AFTER_US;
    if (this.#config.changes === changes && !isRepeat) return;
    const config = configOf(state, id);
    this.#count('config', configVersion !== config.version, isRepeat);
    const has = isRepeat ? configVersion : this.#config.version;
    this.#config = { version: config.version, changes, atUs: nowUs };
    if (has !== config.version) {
      this.session.push('config', { version: config.version, values: { ...config.values } });
    }
  }

  #count(topic: 'map' | 'tenants' | 'config', isMissing: boolean, isRepeat: boolean): void {
    if (!isMissing) this.#repeats.delete(topic);
    // The last heartbeat of a silent node is no evidence that it has rejected anything.
    else if (isRepeat && this.#countedAt.get(topic) !== this.#known) {
      this.#countedAt.set(topic, this.#known);
      this.#repeats.set(topic, (this.#repeats.get(topic) ?? 0) + 1);
    }
  }
}

/** The tenants as this node should see them: the changes after `since` if known, or else all. */
function tenantsPush(state: ClusterState, since: Revision, node: NodeId): Push<'tenants'> {
  const { revision } = state.tenantChanges;
  const { namespace: namespaceNext } = state.counters;
  const keys = since === 0 ? undefined : state.tenantChanges.after(since);
  if (keys === undefined) {
    return {
      since: asRevision(0),
      revision,
      tenants: Array.from(state.tenants.values(), (tenant) => state.tenantFor(node, tenant)),
      ...listed([...state.namespaces.values()]),
      removedTenants: [],
      removedNamespaces: [],
      namespaceNext,
    };
  }
  const changed: Namespace[] = [];
  const push: Push<'tenants'> = {
    since,
    revision,
    tenants: [],
    namespaces: [],
    removedTenants: [],
    removedNamespaces: [],
    namespaceNext,
  };
  for (const key of keys) {
    if (key.startsWith(METADATA_KEYS.tenants)) {
      const name = key.slice(METADATA_KEYS.tenants.length);
      const tenant = state.tenants.get(name);
      if (tenant === undefined) push.removedTenants.push(name);
      else push.tenants.push(state.tenantFor(node, tenant));
    } else {
      const path = key.slice(METADATA_KEYS.namespaces.length);
      const namespace = state.namespaces.get(path);
      const [tenant = '', name = ''] = path.split('/');
      if (namespace === undefined) push.removedNamespaces.push({ tenant, name });
      else changed.push(namespace);
    }
  }
  return { ...push, ...listed(changed) };
}

/** Lists single-slot namespaces separately: see `PUSHES`. */
function listed(all: readonly Namespace[]): Pick<Push<'tenants'>, 'namespaces' | 'oneShard'> {
  const oneShard = all.filter(({ slot }) => slot !== undefined);
  const namespaces = all.filter(({ slot }) => slot === undefined);
  return oneShard.length === 0 ? { namespaces } : { namespaces, oneShard };
}

/** Tracks the function libraries sent to one node. Sends nothing if no tenant has any. */
class FunctionFeed {
  #changes = -1;
  /** By tenant number; undefined before the first feed in this session. */
  #sent: ReadonlyMap<number, FunctionsRecord> | undefined;
  #sentRecent: ReadonlyMap<number, RecentFunctions> = new Map();

  /** @param nodeDigest from the node's last heartbeat */
  feed(
    session: RpcSession,
    { changes, functions, recentFunctions }: ClusterState,
    nodeDigest = '',
  ): void {
    if (this.#changes === changes.functions) return;
    this.#changes = changes.functions;
    const digest = digestOfFunctionRecords(functions.values(), recentFunctions);
    const [sent, sentRecent] = [this.#sent, this.#sentRecent];
    this.#sent = new Map(functions);
    this.#sentRecent = new Map(recentFunctions);
    if (sent === undefined && nodeDigest === digest) return;
    const records = [...functions.values()].filter(
      ({ number, digest: own }) =>
        sent?.get(number)?.digest !== own ||
        (sentRecent.has(number) && !recentFunctions.has(number)),
    );
    const recent = [...recentFunctions.values()].filter(
      ({ number, digest: own }) =>
        sentRecent.get(number)?.digest !== own ||
        records.some((record) => record.number === number),
    );
    const removed = [...(sent?.keys() ?? [])].filter((number) => !functions.has(number));
    if (sent !== undefined && records.length + recent.length + removed.length === 0) return;
    const push = { isWhole: sent === undefined, records, removed, digest };
    session.push('functions', recent.length === 0 ? push : { ...push, recent });
  }
}
