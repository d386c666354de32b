import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  asEpoch,
  SLOT_COUNT,
  type MapNode,
  type NodeId,
  type ShardMap,
} from '../../model/index.ts';
import { factsOf, idOf, mapOf } from '../cluster/test-support.ts';
import { replicaEndpointOf, replicaIdOf } from './replica-identity.ts';
import {
  apart,
  infoFields,
  nodeLines,
  replicaLines,
  slotRanges,
  type SlotRange,
  type Topology,
  type TopologyNode,
} from './topology.ts';

const IDS = ['a', 'b', 'c', 'd'].map(idOf);
const NODES = new Map<NodeId, MapNode>(
  ['a', 'b', 'c', 'd'].map((digit, index) => [
    idOf(digit),
    { ...factsOf(digit, 7400 + index), httpPort: 7450 + index },
  ]),
);
const REPLICAS = replicasOf(NODES);

/** The last node has no replica port. */
function replicasOf(nodes: ReadonlyMap<NodeId, MapNode>): Map<NodeId, TopologyNode> {
  return new Map(
    [...nodes].slice(0, 3).flatMap(([id, node]) => {
      const endpoint = replicaEndpointOf(node);
      return endpoint === undefined ? [] : [[id, endpoint]];
    }),
  );
}

const maps: fc.Arbitrary<ShardMap> = fc
  .array(fc.tuple(fc.shuffledSubarray(IDS), fc.integer({ min: 0, max: 9 })), {
    minLength: 1,
    maxLength: 50,
  })
  .map((picks) => {
    const map = mapOf(
      9,
      picks.map(([[first]]) => first ?? null),
    );
    const shards = map.shards.map((shard, index) => {
      const [[, ...replicas], epoch] = picks[index];
      return { ...shard, replicas, epoch: asEpoch(epoch) };
    });
    return { ...map, shards };
  });

function topologyOf(map: ShardMap): Topology {
  const address = { host: '127.0.0.1', port: 7400 };
  return {
    self: IDS[0],
    address,
    isToReplica: false,
    map,
    nodes: NODES,
    replicas: REPLICAS,
    isOpen: true,
  };
}

/** Parses slot ranges such as `0-99` and `7`. */
function slotsOf(words: readonly string[]): number[] {
  return words.flatMap((word) => {
    const [first, last = first] = word.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  });
}

describe('the topology', () => {
  test('gives each slot its primary, and the endpoints of its replicas', () => {
    fc.assert(
      fc.property(maps, (map) => {
        const ranges = slotRanges(topologyOf(map), []);
        const isServed = map.shards.some(({ primary }) => primary !== null);
        expect(ranges).toHaveLength(isServed ? map.shards.length : 0);
        for (const [index, { first, last, nodes }] of ranges.entries()) {
          // Clients apply a redirect to the whole range.
          const { slotFirst, slotLast, primary, replicas } = map.shards[index];
          expect([first, last]).toEqual([slotFirst, slotLast]);
          const [leader, ...others] = nodes.map(({ id }) => id);
          // No gaps: another primary stands in, and rejects requests until the shard has one.
          if (primary === null) expect([IDS.includes(leader), others]).toEqual([true, []]);
          else expect(leader).toBe(primary);
          const endpoints = replicas.flatMap((id) => REPLICAS.get(id)?.id ?? []);
          if (primary !== null) expect(others).toEqual(endpoints);
        }
      }),
      { numRuns: 60 },
    );
  });

  test('gives each shard a distinct node list across maps, for clients that need it', () => {
    const listOf = ({ nodes }: SlotRange): string => nodes.map(({ port }) => port).join();
    fc.assert(
      fc.property(maps, maps, fc.nat(SLOT_COUNT - 1), (map, other, turn) => {
        const ranges = slotRanges(topologyOf(map), []);
        const reported = apart(ranges);
        expect(reported.map(({ nodes }) => [...new Set(nodes)])).toEqual(
          ranges.map(({ nodes }) => nodes),
        );
        expect(new Set(reported.map(listOf)).size).toBe(ranges.length);
        // Queued requests were grouped by the previous map.
        const shardOf = new Map(reported.map((range) => [listOf(range), range.shard.id]));
        for (const range of apart(slotRanges(topologyOf(other), []))) {
          expect(shardOf.get(listOf(range)) ?? range.shard.id).toBe(range.shard.id);
        }
        // The whole shard, except the slot that lists the departing node.
        const leaving = [{ node: IDS[0], role: 'primary', turn }] as const;
        const pieces = apart(slotRanges(topologyOf(map), leaving)).filter(
          ({ first, last }) => first !== turn || last !== turn,
        );
        expect(new Set(pieces.map(listOf)).size).toBe(ranges.length);
      }),
      { numRuns: 60 },
    );
  });

  test('gives each address one role, in SLOTS and in NODES', () => {
    fc.assert(
      fc.property(maps, (map) => {
        const topology = topologyOf(map);
        const roles = new Map<string, Set<string>>();
        const note = (at: string, role: string): void => {
          roles.set(at, (roles.get(at) ?? new Set()).add(role));
        };
        for (const { nodes } of slotRanges(topology, [])) {
          for (const [index, { host, port }] of nodes.entries()) {
            note(`${host}:${port}`, index === 0 ? 'master' : 'slave');
          }
        }
        for (const line of linesOf(topology)) {
          note(line.at.split('@')[0], line.flags.includes('slave') ? 'slave' : 'master');
        }
        for (const found of roles.values()) expect(found.size).toBe(1);
      }),
      { numRuns: 60 },
    );
  });

  test('gives each node a line with the slots that it is the primary of', () => {
    fc.assert(
      fc.property(maps, (map) => {
        const primaryBySlot = Array.from({ length: SLOT_COUNT }, () => '');
        for (const { id, flags, epoch, link, slots } of linesOf(topologyOf(map))) {
          expect(flags.startsWith('myself,')).toBe(id === IDS[0]);
          expect(link).toBe('connected');
          const own = map.shards.filter(({ primary }) => primary === id);
          expect(Number(epoch)).toBe(Math.max(0, ...own.map((shard) => shard.epoch)));
          for (const slot of slotsOf(slots)) primaryBySlot[slot] = id;
        }
        for (const { slotFirst, slotLast, primary } of map.shards) {
          for (const slot of [slotFirst, slotLast]) expect(primaryBySlot[slot]).toBe(primary ?? '');
        }
      }),
      { numRuns: 60 },
    );
  });

  test('gives each primary a replica of its own, where there are enough', () => {
    fc.assert(
      fc.property(maps, (map) => {
        const topology = topologyOf(map);
        const masters = new Map<string, string>();
        for (const { id, flags, master } of linesOf(topology)) {
          if (flags.includes('slave')) masters.set(id, master);
          else expect(master).toBe('-');
        }
        const holdersOf = (primary: NodeId): string[] =>
          [...REPLICAS]
            .filter(([holder]) =>
              map.shards.some((it) => it.primary === primary && it.replicas.includes(holder)),
            )
            .map(([, { id }]) => id);
        for (const [id, master] of masters) {
          expect(IDS.filter((one) => holdersOf(one).includes(id))).toContain(master);
        }
        const followed = new Set(masters.values());
        expect(followed.size).toBe(mostFollowed(IDS.map(holdersOf)));
        for (const id of IDS) {
          const found = replicaLines(topology, id)?.map((line) => line.split(' ')[0]);
          expect(found).toEqual(holdersOf(id));
        }
        expect(replicaLines(topology, 'nobody')).toBeUndefined();
      }),
      { numRuns: 60 },
    );
  });

  test('lists itself first, even as an empty replica or a node that is not in the map', () => {
    fc.assert(
      fc.property(
        maps,
        fc.constantFrom(...IDS, idOf('e')),
        fc.boolean(),
        (map, node, toReplica) => {
          const self = toReplica ? replicaIdOf(node) : node;
          const topology = { ...topologyOf(map), self, isToReplica: toReplica };
          const [first, ...others] = linesOf(topology);
          expect(first.id).toBe(self);
          expect(first.flags).toBe(`myself,${toReplica ? 'slave' : 'master'}`);
          expect(others.every(({ id, flags }) => id !== self && !flags.includes('myself'))).toBe(
            true,
          );
        },
      ),
      { numRuns: 60 },
    );
  });

  test('omits failed replicas from SLOTS, and flags them in NODES', () => {
    const nodes = new Map(NODES);
    for (const [id, node] of NODES) if (id === IDS[1]) nodes.set(id, { ...node, state: 'down' });
    const map = mapOf(3, [IDS[0], null], [IDS[1]]);
    const topology = { ...topologyOf(map), nodes, replicas: replicasOf(nodes) };
    const [leader] = [NODES.get(IDS[0])];
    expect(slotRanges(topology, []).map(({ nodes: named }) => named)).toEqual([[leader], [leader]]);
    expect(nodeLines(topology)).toContain(' slave,fail ');
    const info = new Map(infoFields(topology));
    expect(info.get('cluster_state')).toBe('fail');
    expect(info.get('cluster_slots_ok')).toBe(8192);
    expect(info.get('cluster_slots_fail')).toBe(8192);
  });

  const DOWN = new Map<NodeId, TopologyNode>(NODES);
  DOWN.set(IDS[1], { ...factsOf('b', 7401), state: 'down' });

  test.each([
    ['all serve', {}, ['ok', 16_384, 0, 0]],
    ['one is down and its shards have no new primary', { nodes: DOWN }, ['fail', 8192, 0, 8192]],
    ['the one that is asked has no lease', { isOpen: false }, ['fail', 8192, 8192, 0]],
    ['and the other is down', { isOpen: false, nodes: DOWN }, ['fail', 0, 8192, 8192]],
  ] as const)('reports slot counts when %s', (_title, change, wanted) => {
    const map = mapOf(3, [IDS[0], IDS[1]]);
    const info = new Map(infoFields({ ...topologyOf(map), self: IDS[0], ...change }));
    const fields = [
      'cluster_state',
      'cluster_slots_ok',
      'cluster_slots_pfail',
      'cluster_slots_fail',
    ];
    expect(fields.map((field) => info.get(field))).toEqual(wanted);
  });
});

interface Line {
  readonly id: string;
  readonly at: string;
  readonly flags: string;
  readonly master: string;
  readonly epoch: string;
  readonly link: string;
  readonly slots: readonly string[];
}

function linesOf(topology: Topology): Line[] {
  return nodeLines(topology)
    .trimEnd()
    .split('\n')
    .map((text) => {
      const [id, at, flags, master, , , epoch, link, ...slots] = text.split(' ');
      return { id, at, flags, master, epoch, link, slots };
    });
}

/** The most primaries that can each get a distinct replica, by brute force. */
function mostFollowed([holders, ...others]: ReadonlyArray<readonly string[] | undefined>): number {
  if (holders === undefined) return 0;
  const without = (taken: string): string[][] =>
    others.map((list = []) => list.filter((one) => one !== taken));
  return Math.max(mostFollowed(others), ...holders.map((one) => 1 + mostFollowed(without(one))));
}
