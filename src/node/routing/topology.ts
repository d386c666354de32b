/**
 * The cluster topology as the `CLUSTER` command presents it to Redis clients.
 *
 * Clients assume one role per address, but a node is the primary of some shards and a replica of
 * others. So its main port represents its primary shards, and its replicas have a separate port and
 * id (`replica-identity.ts`).
 */
import {
  asEpoch,
  asShardId,
  DEFAULT_ZONE,
  inSlotOrder,
  SLOT_COUNT,
  type NodeId,
  type Shard,
  type ShardMap,
} from '../../model/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { mastersOf } from './masters.ts';

export interface TopologyNode {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
  readonly replicationPort: number;
  readonly state?: 'up' | 'draining' | 'down' | undefined;
  /** Undefined for a standalone node. */
  readonly zone?: string;
  /** 0 for a proxy. */
  readonly memoryBytes?: number;
}

/** The zone shown to clients, or undefined if none was configured. */
export function shownZone(zone: string | undefined): string | undefined {
  return zone === DEFAULT_ZONE ? undefined : zone;
}

/** A departed node, with its former role and the slot to list it for. */
export interface DepartedNode {
  readonly node: NodeId;
  readonly role: 'primary' | 'replica';
  /** The slot, modulo their number. */
  readonly turn: number;
}

export interface Topology {
  /** The endpoint that answers. */
  readonly self: NodeId;
  /** Where the client has reached it. */
  readonly address: Address;
  readonly isToReplica: boolean;
  readonly map: ShardMap;
  readonly nodes: ReadonlyMap<NodeId, TopologyNode>;
  /** The endpoint for replica reads of each node that has one. */
  readonly replicas: ReadonlyMap<NodeId, TopologyNode>;
  /** Whether this node may act as a primary. */
  readonly isOpen: boolean;
}

/** The topology of a standalone node. */
export function loneTopology(self: NodeId, address: Address): Topology {
  const { host, port } = address;
  const epoch = asEpoch(1);
  const shard: Shard = {
    id: asShardId(0),
    slotFirst: 0,
    slotLast: SLOT_COUNT - 1,
    primary: self,
    replicas: [],
    learners: [],
    epoch,
  };
  return {
    self,
    address,
    isToReplica: false,
    map: { epoch, shards: [shard] },
    nodes: new Map([[self, { id: self, host, port, replicationPort: port }]]),
    replicas: new Map(),
    isOpen: true,
  };
}

/** At most 22 extra entries, as ioredis compares every slot's list as text. Then lists repeat. */
const LISTS_MAX = 276;
/** The same for shards without replicas, whose lists can only differ in length. */
const LENGTHS_MAX = 64;

/** Slots of one shard and their nodes: the primary, then the replicas. */
export interface SlotRange {
  readonly shard: Shard;
  readonly first: number;
  readonly last: number;
  readonly nodes: readonly [primary: TopologyNode, ...replicas: TopologyNode[]];
}

/**
 * The ranges for `CLUSTER SLOTS`: all slots, or none if no shard is served. A departed node is
 * still listed for one slot.
 */
export function slotRanges(topology: Topology, departed: readonly DepartedNode[]): SlotRange[] {
  let ranges = servedRanges(topology);
  if (ranges.length === 0) return [];
  for (const { node: id, role, turn } of departed) {
    const node = (role === 'primary' ? topology.nodes : topology.replicas).get(id);
    if (node !== undefined) ranges = withOneMore(ranges, turn % SLOT_COUNT, node, role);
  }
  return ranges;
}

/**
 * Gives each shard a node list that no other shard has in any map, by appending the last replica
 * and the primary in a pattern that encodes the shard's number. Shards move as a whole, so a
 * pipeline for the keys of one list is never split: see `client-compat/ioredis.ts`.
 */
export function apart(ranges: readonly SlotRange[]): SlotRange[] {
  return ranges.map((range) => {
    const [primary, ...replicas] = range.nodes;
    return {
      ...range,
      nodes: [primary, ...replicas, ...markOf(range.shard.id, primary, replicas.at(-1))],
    };
  });
}

/** Enumerates suffixes by length, each with the primary in every position and in none. */
function markOf(
  shard: number,
  primary: TopologyNode,
  replica: TopologyNode | undefined,
): TopologyNode[] {
  if (replica === undefined) {
    return Array.from({ length: shard % LENGTHS_MAX }, () => primary);
  }
  let names = 0;
  let place = shard % LISTS_MAX;
  while (place > names) place -= ++names;
  return Array.from({ length: names }, (_, index) => (index === place ? primary : replica));
}

/** Cuts a slot out of its range, for another node. */
function withOneMore(
  ranges: readonly SlotRange[],
  slot: number,
  node: TopologyNode,
  role: DepartedNode['role'],
): SlotRange[] {
  return ranges.flatMap((range) => {
    const { first, last, nodes } = range;
    if (slot < first || slot > last) return [range];
    const [primary, ...replicas] = nodes;
    const pieces: SlotRange[] = [
      { ...range, last: slot - 1 },
      {
        ...range,
        first: slot,
        last: slot,
        // Do not list the real primary after it: clients would treat that as a replica.
        nodes: role === 'primary' ? [node] : [primary, node, ...replicas],
      },
      { ...range, first: slot + 1 },
    ];
    return pieces.filter((piece) => piece.first <= piece.last);
  });
}

/**
 * One range per shard, even if its neighbour has the same nodes: shards move separately, and some
 * clients apply a redirection to the whole range.
 *
 * An unserved shard is listed with another shard's primary, which refuses requests meanwhile and
 * redirects afterwards. A gap in the slots triggers bugs in clients, and some never ask again.
 */
function servedRanges({ map, nodes, replicas }: Topology): SlotRange[] {
  const shards = inSlotOrder(map.shards);
  const primaries = shards.map(({ primary }) =>
    primary === null ? undefined : nodes.get(primary),
  );
  const standIn = primaries.find((primary) => primary !== undefined);
  if (standIn === undefined) return [];
  return shards.map((shard, index) => {
    const { slotFirst: first, slotLast: last } = shard;
    const primary = primaries[index];
    if (primary === undefined) return { shard, first, last, nodes: [standIn] };
    const others = shard.replicas
      .map((id) => replicas.get(id))
      .filter((replica) => replica !== undefined)
      .filter(({ state }) => state !== 'down');
    return { shard, first, last, nodes: [primary, ...others] };
  });
}

/** A node in Redis' model: a master, possibly without slots, or a replica of one master. */
interface Line {
  readonly node: TopologyNode;
  readonly isReplica: boolean;
  /** The shards that it is the primary of. */
  readonly shards: readonly Shard[];
  /** Undefined for a master, and for a replica without copies. */
  readonly master: NodeId | undefined;
}

/** Always includes the answering endpoint, because some clients fail without it. */
function linesOf({ self, address, isToReplica, map, nodes, replicas }: Topology): Line[] {
  const byPrimary = Map.groupBy(map.shards, ({ primary }) => primary);
  // Cluster clients do not need proxies.
  const shown = [...nodes.values()].filter(({ memoryBytes }) => memoryBytes !== 0);
  const lines: Line[] = shown.map((node) => ({
    node,
    isReplica: false,
    shards: byPrimary.get(node.id) ?? [],
    master: undefined,
  }));
  for (const [holder, master] of mastersOf(map.shards, (id) => replicas.has(id))) {
    const node = replicas.get(holder);
    if (node !== undefined) lines.push({ node, isReplica: true, shards: [], master });
  }
  if (!lines.some(({ node }) => node.id === self)) {
    const known = [...replicas.values()].find(({ id }) => id === self);
    const node = known ?? { id: self, ...address, replicationPort: address.port };
    lines.push({ node, isReplica: isToReplica, shards: [], master: undefined });
  }
  // List this node first.
  return lines.toSorted(
    (one, next) => Number(next.node.id === self) - Number(one.node.id === self),
  );
}

function textOf({ node, isReplica, shards, master }: Line, self: NodeId): string {
  const { id, host, port, replicationPort, state } = node;
  const isDown = state === 'down';
  const flags = [
    ...(id === self ? ['myself'] : []),
    isReplica ? 'slave' : 'master',
    ...(isDown ? ['fail'] : []),
  ].join(',');
  const epoch = shards.reduce((most, shard) => Math.max(most, shard.epoch), 0);
  const link = isDown ? 'disconnected' : 'connected';
  const ranges = mergedSlots(shards).map(([first, last]) =>
    first === last ? ` ${first}` : ` ${first}-${last}`,
  );
  const at = `${host}:${port}@${replicationPort}`;
  return `${id} ${at} ${flags} ${master ?? '-'} 0 0 ${epoch} ${link}${ranges.join('')}`;
}

function mergedSlots(shards: readonly Shard[]): Array<readonly [number, number]> {
  const ranges: Array<readonly [number, number]> = [];
  for (const { slotFirst, slotLast } of inSlotOrder(shards)) {
    const before = ranges.at(-1);
    if (before?.[1] === slotFirst - 1) ranges.splice(-1, 1, [before[0], slotLast]);
    else ranges.push([slotFirst, slotLast]);
  }
  return ranges;
}

/** `CLUSTER NODES`. */
export function nodeLines(topology: Topology): string {
  return linesOf(topology)
    .map((line) => `${textOf(line, topology.self)}\n`)
    .join('');
}

/** The master that a replica's port follows; undefined where it has no copies. */
export function masterOf({ self, map, nodes, replicas }: Topology): TopologyNode | undefined {
  for (const [holder, master] of mastersOf(map.shards, (id) => replicas.has(id))) {
    if (replicas.get(holder)?.id === self) return nodes.get(master);
  }
  return undefined;
}

/** The replica endpoints that follow this master and are not down. */
export function followersOf({ self, map, replicas }: Topology): TopologyNode[] {
  return [...mastersOf(map.shards, (id) => replicas.has(id))]
    .map(([holder, master]) => (master === self ? replicas.get(holder) : undefined))
    .filter((replica) => replica !== undefined)
    .filter(({ state }) => state !== 'down');
}

/** The lines of the replicas of a master's shards, or undefined if the master is unknown. */
export function replicaLines(topology: Topology, of: string): string[] | undefined {
  const { self, map, nodes, replicas } = topology;
  const master = [...nodes.keys()].find((id) => id === of);
  if (master === undefined) return undefined;
  const own = map.shards.filter(({ primary }) => primary === master);
  const holders = new Set(own.flatMap((shard) => shard.replicas));
  return [...replicas]
    .filter(([holder]) => holders.has(holder))
    .map(([, node]) => textOf({ node, isReplica: true, shards: [], master }, self));
}

/** The fields of `CLUSTER INFO`. */
export function infoFields({
  self,
  map,
  nodes,
  replicas,
  isOpen,
}: Topology): ReadonlyArray<readonly [string, string | number]> {
  const slotsOf = (shards: readonly Shard[]): number =>
    shards.reduce((sum, { slotFirst, slotLast }) => sum + slotLast - slotFirst + 1, 0);
  const isDown = ({ primary }: Shard): boolean => {
    const node = primary === null ? undefined : nodes.get(primary);
    return node === undefined || node.state === 'down';
  };
  const assigned = slotsOf(map.shards);
  const failed = slotsOf(map.shards.filter(isDown));
  const primaries = new Set(map.shards.map(({ primary }) => primary).filter((id) => id !== null));
  const own = map.shards.filter(({ primary }) => primary === self);
  // Another node may be about to take them over.
  const unconfirmed = isOpen ? 0 : slotsOf(own.filter((shard) => !isDown(shard)));
  const served = assigned - failed - unconfirmed;
  return [
    ['cluster_state', isOpen && served === SLOT_COUNT ? 'ok' : 'fail'],
    ['cluster_slots_assigned', assigned],
    ['cluster_slots_ok', served],
    ['cluster_slots_pfail', unconfirmed],
    ['cluster_slots_fail', failed],
    ['cluster_known_nodes', nodes.size + replicas.size],
    ['cluster_size', primaries.size],
    ['cluster_current_epoch', map.epoch],
    ['cluster_my_epoch', own.reduce((most, { epoch }) => Math.max(most, epoch), 0)],
    ['cluster_stats_messages_sent', 0],
    ['cluster_stats_messages_received', 0],
    ['total_cluster_links_buffer_limit_exceeded', 0],
  ];
}
