import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import {
  EMPTY_SHARD_MAP,
  SLOT_COUNT,
  type MapNode,
  type NodeId,
  type ShardMap,
} from '../../model/index.ts';
import { DepartedNodes } from './departed-nodes.ts';
import { factsOf, idOf, mapOf } from '../cluster/test-support.ts';
import { replicaEndpointOf, replicaIdOf } from '../routing/replica-identity.ts';
import { slotRanges, type Topology } from '../routing/topology.ts';

const DIGITS = ['a', 'b', 'c', 'd'];
const IDS = DIGITS.map(idOf);
const SHARDS = 4;
const SECOND_US = 1_000_000;
const NAMED_US = 30 * SECOND_US;

const nodes: fc.Arbitrary<ReadonlyMap<NodeId, MapNode>> = fc
  .subarray(DIGITS, { maxLength: 2 })
  .map((down) => {
    const all = DIGITS.map((digit, index): MapNode => {
      const state = down.includes(digit) ? 'down' : 'up';
      return { ...factsOf(digit, 7400 + index), httpPort: 7450 + index, state };
    });
    return new Map(all.map((node) => [node.id, node]));
  });

const sets = fc.array(fc.shuffledSubarray(IDS, { maxLength: 3 }), {
  minLength: SHARDS,
  maxLength: SHARDS,
});

function topologyOf(all: ReadonlyMap<NodeId, MapNode>, map: ShardMap): Topology {
  const replicas = new Map(
    [...all].flatMap(([id, node]) => {
      const endpoint = replicaEndpointOf(node);
      return endpoint === undefined ? [] : [[id, endpoint]];
    }),
  );
  return {
    self: IDS[0],
    address: { host: '127.0.0.1', port: 7400 },
    isToReplica: false,
    isOpen: true,
    nodes: all,
    replicas,
    map,
  };
}

const topologies: fc.Arbitrary<Topology> = fc.tuple(nodes, sets).map(([known, all]) => {
  const primaries = all.map(([primary]) => primary ?? null);
  const map = mapOf(1, primaries);
  const shards = map.shards.map((shard, index) => ({ ...shard, replicas: all[index].slice(1) }));
  return topologyOf(known, { ...map, shards });
});

const course = fc.array(
  fc.record({
    afterUs: fc.constantFrom(0, SECOND_US, 20 * SECOND_US, NAMED_US),
    topology: topologies,
  }),
  { maxLength: 8 },
);

type Ranges = ReturnType<typeof slotRanges>;

/** Node ids by slot, primary first. Asserts that no range is empty or overlaps another. */
function bySlot(ranges: Ranges): string[][] {
  const slots = Array.from({ length: SLOT_COUNT }, (): string[] => []);
  let next = 0;
  for (const { first, last, nodes: all } of ranges) {
    expect(first).toBeGreaterThanOrEqual(next);
    expect(last).toBeGreaterThanOrEqual(first);
    next = last + 1;
    const ids = all.map(({ id }) => id);
    slots.fill(ids, first, next);
  }
  return slots;
}

function isSame(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((id, index) => id === other[index]);
}

/** The endpoints that the map routes clients to: nodes and their replica ports. */
function used({ map }: Pick<Topology, 'map'>): Set<string> {
  return new Set(
    map.shards.flatMap(({ primary, replicas }) =>
      primary === null ? [] : [primary, ...replicas.map(replicaIdOf)],
    ),
  );
}

describe('CLUSTER SLOTS', () => {
  test('lists an unused endpoint for another 30 s, on one slot', () => {
    fc.assert(
      fc.property(course, (steps) => {
        const departed = new DepartedNodes();
        /** When each endpoint was last used, if its node has stayed up since. */
        const endedUs = new Map<string, number>();
        let before: Pick<Topology, 'map'> = { map: EMPTY_SHARD_MAP };
        let nowUs = 0;
        for (const { afterUs, topology } of steps) {
          nowUs += afterUs;
          departed.mapChanged(before.map, topology, nowUs);
          const is = used(topology);
          for (const id of used(before)) if (!is.has(id)) endedUs.set(id, nowUs);
          for (const { id, state } of topology.nodes.values()) {
            for (const endpoint of [id, replicaIdOf(id)]) {
              if (state === 'down' || is.has(endpoint)) endedUs.delete(endpoint);
            }
          }
          before = topology;
          const leaving = [...endedUs].filter(([, atUs]) => nowUs - atUs < NAMED_US);
          const right = bySlot(slotRanges(topology, []));
          const reported = bySlot(slotRanges(topology, departed.next(nowUs)));
          const wrong = reported.flatMap((ids, slot) =>
            isSame(ids, right[slot]) ? [] : { ids, slot },
          );
          const added = wrong.flatMap(({ ids, slot }) =>
            ids.filter((id) => !right[slot].includes(id)),
          );
          const expected = is.size > 0 ? leaving.map(([id]) => id) : [];
          expect(added.toSorted()).toEqual(expected.toSorted());
          // A departed address is listed in its former role.
          const leaders = wrong.map(({ ids }) => ids[0]);
          expect(leaders.filter((id) => !IDS.some((node) => node === id))).toEqual([]);
        }
      }),
      { numRuns: 25 * EFFORT },
    );
  });

  test('lists a departed node on a different slot in each reply', () => {
    const [a, b, c] = IDS;
    const all = new Map(
      IDS.map((id, index): [NodeId, MapNode] => [
        id,
        { ...factsOf(DIGITS[index], 7400 + index), httpPort: 7450 + index },
      ]),
    );
    const topology = topologyOf(all, mapOf(2, [b, b], [c]));
    const departed = new DepartedNodes();
    departed.mapChanged(mapOf(1, [a, b], [c]), topology, 0);
    const slots = Array.from({ length: 200 }, () => {
      const reported = bySlot(slotRanges(topology, departed.next(SECOND_US)));
      const slot = reported.findIndex(([id]) => id === a);
      // Listed as a replica, the real primary would be skipped by fan-outs to all primaries.
      expect(reported[slot]).toEqual([a]);
      return slot;
    });
    expect(new Set(slots).size).toBe(200);
  });
});
