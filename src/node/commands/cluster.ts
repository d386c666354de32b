/** `CLUSTER`: topology commands. A standalone node replies as a one-node cluster. */
import { SLOT_COUNT } from '../../model/index.ts';
import {
  writeArrayHeader,
  writeBulkText,
  writeInteger,
  writeMapHeader,
  writeVerbatim,
} from '../../base/resp/index.ts';
import { isSocketPath, type OutputBuffer } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';
import { CARRY } from '../routing/endpoints.ts';
import { CARRY_AGAIN, takeAgain } from '../routing/proxied.ts';
import { isGlide } from '../client-compat/glide.ts';
import { isIoredis } from '../client-compat/ioredis.ts';
import { isRueidis } from '../client-compat/rueidis.ts';
import { CLUSTER_ERRORS } from '../routing/routing.ts';
import { ERRORS } from '../exec/errors.ts';
import {
  apart,
  infoFields,
  loneTopology,
  masterOf,
  nodeLines,
  replicaLines,
  shownZone,
  slotRanges,
  type SlotRange,
  type Topology,
  type TopologyNode,
} from '../routing/topology.ts';
import { writeOnce } from '../routing/encoded-slots.ts';
import { ORIGINS } from '../access/origin.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { slotForClients } from '../slots.ts';
import type { Rest, Work } from '../exec/work.ts';
import { container, subcommandsWith } from './container.ts';
import { eachKey, replyKeysIn, seenBy } from './keyspace.ts';

const group = 'cluster';
const LAG_MS_MAX = 86_400_000;
/** Valkey's name for the field, which its clients look for. */
const ZONE_FIELD = 'availability-zone';
const LAST_SLOT = SLOT_COUNT - 1;

function topologyOf({ session }: Call, node: NodeParts): Topology {
  if (node.cluster !== undefined) return node.cluster.topologyFor(session);
  // Defaults to the address that this client connected to.
  const { host, port } = { ...session.connection.local, ...node.options.announce };
  return loneTopology(node.nodeId, { host, port });
}

/**
 * Some clients cache an empty slot list forever, so reply with an error instead, which makes them
 * try the next node.
 */
function slots(call: Call, node: NodeParts): void {
  const { out, version, session } = call;
  const { cluster } = node;
  // A slot map cannot name a Unix socket.
  if (
    cluster === undefined &&
    (isRueidis(session) || isSocketPath(topologyOf(call, node).address.host))
  ) {
    call.fail('ERR This instance has cluster support disabled');
    return;
  }
  const departed = isGlide(session) ? [] : (cluster?.departed.next(cluster.nowUs) ?? []);
  const topology = topologyOf(call, node);
  const isApart = isIoredis(session);
  const write = (to: OutputBuffer): void => {
    const served = slotRanges(topology, departed);
    if (served.length > 0) writeSlots(to, version, isApart ? apart(served) : served);
  };
  const { length } = out;
  // Departed nodes rotate through the replies, so those replies cannot be cached.
  if (departed.length > 0) write(out);
  else writeOnce(topology, `${version} ${isApart}`, out, write);
  if (out.length === length) call.fail(CLUSTER_ERRORS.down);
}

function writeSlots(
  out: OutputBuffer,
  version: Call['version'],
  ranges: readonly SlotRange[],
): void {
  writeArrayHeader(out, ranges.length);
  for (const { first, last, nodes: all } of ranges) {
    writeArrayHeader(out, 2 + all.length);
    writeInteger(out, first);
    writeInteger(out, last);
    for (const { host, port, id, zone: given } of all) {
      const zone = shownZone(given);
      writeArrayHeader(out, 4);
      writeBulkText(out, host);
      writeInteger(out, port);
      writeBulkText(out, id);
      writeMapHeader(out, zone === undefined ? 0 : 1, version);
      if (zone === undefined) continue;
      writeBulkText(out, ZONE_FIELD);
      writeBulkText(out, zone);
    }
  }
}

function shards(call: Call, node: NodeParts): void {
  const { out, version } = call;
  const topology = topologyOf(call, node);
  const ranges = slotRanges(topology, []);
  if (ranges.length === 0) {
    call.fail(CLUSTER_ERRORS.down);
    return;
  }
  const own: ReadonlySet<unknown> = new Set([
    topology.nodes.get(node.nodeId),
    topology.replicas.get(node.nodeId),
  ]);
  writeArrayHeader(out, ranges.length);
  for (const { shard, first, last, nodes: all } of ranges) {
    writeMapHeader(out, 2, version);
    writeBulkText(out, 'slots');
    writeArrayHeader(out, 2);
    writeInteger(out, first);
    writeInteger(out, last);
    writeBulkText(out, 'nodes');
    writeArrayHeader(out, all.length);
    for (const [index, one] of all.entries()) {
      const offset = own.has(one) ? (node.cluster?.states.progressOf(shard.id).offset ?? 0) : 0;
      writeShardNode(call, one, index === 0, offset);
    }
  }
}

function writeShardNode(call: Call, node: TopologyNode, isPrimary: boolean, offset: number): void {
  const { out, version } = call;
  // Some clients, such as go-redis 9.0 to 9.20, reject a reply with unknown fields.
  const zone = shownZone(node.zone);
  const fields = [
    ['id', node.id],
    ['port', node.port],
    ['ip', node.host],
    ['endpoint', node.host],
    ['role', isPrimary ? 'master' : 'replica'],
    ['replication-offset', offset],
    ['health', node.state === 'down' ? 'fail' : 'online'],
    ...(zone === undefined ? [] : [[ZONE_FIELD, zone] as const]),
  ] as const;
  writeMapHeader(out, fields.length, version);
  for (const [field, value] of fields) {
    writeBulkText(out, field);
    if (typeof value === 'number') writeInteger(out, value);
    else writeBulkText(out, value);
  }
}

function nodes(call: Call, node: NodeParts): void {
  const topology = topologyOf(call, node);
  if (topology.map.shards.length === 0) call.fail(CLUSTER_ERRORS.down);
  else writeVerbatim(call.out, 'txt', nodeLines(topology), call.version);
}

function myId(call: Call, node: NodeParts): void {
  writeBulkText(call.out, topologyOf(call, node).self);
}

/** A replica is in its master's shard. */
function myShardId(call: Call, node: NodeParts): void {
  const topology = topologyOf(call, node);
  const master = call.session.isToReplica ? masterOf(topology) : undefined;
  writeBulkText(call.out, master?.id ?? topology.self);
}

function info(call: Call, node: NodeParts): void {
  const fields = infoFields(topologyOf(call, node));
  const text = fields.map(([name, value]) => `${name}:${value}\r\n`).join('');
  writeVerbatim(call.out, 'txt', text, call.version);
}

function links(call: Call, node: NodeParts): void {
  const { out, version } = call;
  const all = node.cluster?.replication.links() ?? [];
  writeArrayHeader(out, all.length);
  for (const { direction, node: other, sinceMs, bytesAllocated, bytesQueued } of all) {
    writeMapHeader(out, 6, version);
    for (const [field, value] of [
      ['direction', direction],
      ['node', other],
      ['create-time', sinceMs],
      ['events', bytesQueued > 0 ? 'rw' : 'r'],
      ['send-buffer-allocated', bytesAllocated],
      ['send-buffer-used', bytesQueued],
    ] as const) {
      writeBulkText(out, field);
      if (typeof value === 'number') writeInteger(out, value);
      else writeBulkText(out, value);
    }
  }
}

function keySlot(call: Call): void {
  writeInteger(call.out, slotForClients(call.bytes, call.starts[2], call.ends[2]));
}

function isSlot(slot: number): boolean {
  return slot >= 0 && slot <= LAST_SLOT;
}

function* countKeysInSlot(call: Call): Work {
  const slot = call.integer(2);
  if (Number.isNaN(slot)) return;
  if (!isSlot(slot)) {
    call.fail('ERR Invalid slot');
    return;
  }
  writeInteger(call.out, yield* eachKey(call, seenBy(call, isInSlot(slot))));
}

function isInSlot(slot: number): (octets: Uint8Array, start: number, end: number) => boolean {
  return (octets, start, end) => slotForClients(octets, start, end) === slot;
}

function getKeysInSlot(call: Call, node: NodeParts): Rest {
  const slot = call.integer(2);
  if (Number.isNaN(slot)) return;
  const countMax = call.integer(3);
  if (Number.isNaN(countMax)) return;
  if (!isSlot(slot) || countMax < 0) {
    call.fail('ERR Invalid slot or number of keys');
    return;
  }
  return replyKeysIn(call, node, seenBy(call, isInSlot(slot)), countMax);
}

function replicas(call: Call, node: NodeParts): void {
  const lines = replicaLines(topologyOf(call, node), call.text(2));
  if (lines === undefined) {
    call.fail(`ERR Unknown node ${call.quoted(2)}`);
    return;
  }
  writeArrayHeader(call.out, lines.length);
  for (const line of lines) writeBulkText(call.out, line);
}

const sub = subcommandsWith({ flags: ['stale'], complexity: 'O(1)', group, proxy: 'refused' });

const varies = ['nondeterministic_output'];

const SUBCOMMANDS: readonly NodeCommand[] = [
  sub({
    name: 'slots',
    arity: 2,
    tips: varies,
    summary: 'Returns which node serves which slots.',
    syntax: '',
    since: '3.0.0',
    run: slots,
  }),
  sub({
    name: 'shards',
    arity: 2,
    tips: varies,
    summary: 'Returns the shards, their slots and nodes.',
    syntax: '',
    since: '7.0.0',
    run: shards,
  }),
  sub({
    name: 'nodes',
    arity: 2,
    tips: varies,
    summary: 'Returns a line for each node.',
    syntax: '',
    since: '3.0.0',
    run: nodes,
  }),
  sub({
    name: 'info',
    arity: 2,
    tips: varies,
    summary: 'Returns the state of the cluster.',
    syntax: '',
    since: '3.0.0',
    run: info,
  }),
  sub({
    name: 'myid',
    arity: 2,
    summary: 'Returns the id of this node.',
    syntax: '',
    since: '3.0.0',
    run: myId,
  }),
  sub({
    name: 'myshardid',
    arity: 2,
    summary: 'Returns the id of the shard that this node is in.',
    syntax: '',
    since: '7.2.0',
    run: myShardId,
  }),
  sub({
    name: 'keyslot',
    arity: 3,
    summary: 'Returns the slot of a key.',
    syntax: 'key',
    since: '3.0.0',
    run: keySlot,
  }),
  sub({
    name: 'countkeysinslot',
    arity: 3,
    summary: 'Counts the keys of a slot.',
    syntax: 'slot',
    since: '3.0.0',
    complexity: 'O(N) with N keys in the node',
    needsAllKeys: false,
    slotIndex: 2,
    run: countKeysInSlot,
  }),
  sub({
    name: 'getkeysinslot',
    arity: 4,
    tips: varies,
    summary: 'Returns some keys of a slot.',
    syntax: 'slot count',
    since: '3.0.0',
    complexity: 'O(N) with N keys in the node',
    needsAllKeys: false,
    slotIndex: 2,
    run: getKeysInSlot,
  }),
  sub({
    name: 'links',
    arity: 2,
    tips: varies,
    summary: 'Returns the links to other nodes; a standalone node has none.',
    syntax: '',
    since: '7.0.0',
    run: links,
  }),
  sub({
    name: 'replicas',
    arity: 3,
    flags: ['admin', 'stale'],
    tips: varies,
    summary: 'Returns the replicas of a node.',
    syntax: 'node-id',
    since: '5.0.0',
    run: replicas,
  }),
  sub({
    name: 'slaves',
    arity: 3,
    flags: ['admin', 'stale'],
    tips: varies,
    summary: 'An older name for CLUSTER REPLICAS.',
    syntax: 'node-id',
    since: '3.0.0',
    run: replicas,
  }),
];

function mode(name: string, summary: string, readonlyMode: boolean | undefined): NodeCommand {
  return {
    name,
    arity: 1,
    flags: name === 'asking' ? ['fast'] : ['loading', 'stale', 'fast'],
    categories: ['connection'],
    group,
    summary,
    since: '3.0.0',
    complexity: 'O(1)',
    syntax: '',
    proxy: readonlyMode === undefined ? 'refused' : 'local',
    isSentByProxy: readonlyMode === true,
    isOfConnection: true,
    run: (call) => {
      if (readonlyMode !== undefined) {
        call.session.route.readonlyMode = readonlyMode;
        call.session.route.lagMsMax = Infinity;
      }
      call.ok();
    },
  };
}

function readonlyWithin(call: Call): void {
  const lagMsMax = call.integerWithin(1, 0, LAG_MS_MAX);
  if (Number.isNaN(lagMsMax)) return;
  call.session.route.readonlyMode = true;
  call.session.route.lagMsMax = lagMsMax;
  call.ok();
}

/** Executes this connection's later requests on behalf of another node's or proxy's clients. */
function carry(call: Call, node: NodeParts): void {
  const { session } = call;
  const { cluster } = node;
  const isOfProxy = call.count > 4 && call.is(4, 'proxy');
  const userAt = isOfProxy ? 5 : 4;
  const hasUser = call.count >= userAt + 2 && call.is(userAt, 'user');
  const proofAt = hasUser ? userAt + 2 : userAt;
  const hasProof = call.count >= proofAt + 2 && call.is(proofAt, 'member');
  if (call.count !== (hasProof ? proofAt + 2 : proofAt)) {
    call.fail(ERRORS.syntax);
    return;
  }
  const caller = {
    origin: isOfProxy ? ORIGINS.proxy : ORIGINS.node,
    user: hasUser ? Buffer.from(call.copy(userAt + 1)).toString() : undefined,
    proof: hasProof ? Buffer.from(call.copy(proofAt + 1)).toString() : undefined,
  };
  const space = Number(call.text(2));
  if (cluster?.auth.admitNode(session, call.text(1), space, caller) !== true) {
    call.fail('NOPERM only nodes of this cluster may run this command');
    return;
  }
  session.setVersion(call.is(3, '3') ? 3 : 2);
  // For `CARRY.DETACH`.
  if (session.origin.kind === 'proxy') writeInteger(call.out, session.id);
  else call.ok();
}

export const CLUSTER_COMMANDS: readonly NodeCommand[] = [
  {
    name: CARRY,
    arity: -4,
    flags: ['noscript', 'loading', 'stale', 'fast', 'skip_monitor', 'no_auth'],
    categories: ['connection'],
    group,
    summary: "For nodes and proxies: forwards their clients' requests.",
    since: '7.2.0',
    complexity: 'O(1)',
    syntax: 'boot-id namespace protocol [PROXY] [USER username] [MEMBER proof]',
    proxy: 'local',
    run: carry,
  },
  {
    name: CARRY_AGAIN,
    arity: -2,
    flags: ['noscript', 'loading', 'stale', 'fast', 'skip_monitor'],
    categories: ['connection'],
    group,
    summary: 'For proxies: marks the start of the resent requests that a shard had rejected.',
    complexity: 'O(1)',
    syntax: 'shard [slot slot]',
    proxy: 'local',
    isAlwaysAllowed: true,
    run: (call, { cluster }) => {
      const named =
        call.count < 4 ? undefined : { slotFirst: call.integer(2), slotLast: call.integer(3) };
      takeAgain(call.session.route, named ?? cluster?.routing.map.shards[call.integer(1)]);
      call.ok();
    },
  },
  container(
    { name: 'cluster', group, summary: 'Cluster commands.', since: '3.0.0', proxy: 'refused' },
    SUBCOMMANDS,
  ),
  mode('readonly', 'Allows this connection to read from replicas.', true),
  {
    name: 'readonly.within',
    arity: 2,
    flags: ['loading', 'stale', 'fast'],
    categories: ['connection'],
    group,
    summary: 'Like READONLY, with a limit on replica lag.',
    complexity: 'O(1)',
    syntax: 'milliseconds',
    proxy: 'refused',
    run: readonlyWithin,
  },
  mode('readwrite', 'Ends READONLY.', false),
  mode('asking', 'Accepted for compatibility: slots are never half-migrated.', undefined),
];
