import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  asEpoch,
  asShardId,
  nodeIdOfName,
  shardSlots,
  type NodeId,
  type ShardMap,
} from '../../model/index.ts';
import { Outages } from './outages.ts';

const NODES = ['a', 'b', 'c'].map(nodeIdOfName);
const SHARDS = 4;
const HEARTBEAT_MS = 250;
/** The silence after which a node is declared dead. */
const DEAD_MS = 1100;
const TICK_MS = 50;

function mapOf(primaries: ReadonlyArray<NodeId | null>): ShardMap {
  const slots = shardSlots(primaries.length);
  const shards = primaries.map((primary, index) => ({
    id: asShardId(index),
    ...slots[index],
    primary,
    replicas: [],
    learners: [],
    epoch: asEpoch(1),
  }));
  return { epoch: asEpoch(1), shards };
}

/** When a node dies, and how long each of its shards takes to get a new primary. */
const deathArbitrary = fc.record({
  node: fc.nat(2),
  afterMs: fc.integer({ min: 0, max: 5000 }),
  replacedAfterMs: fc.array(fc.integer({ min: DEAD_MS + TICK_MS, max: 4000 }), {
    minLength: SHARDS,
    maxLength: SHARDS,
  }),
});

test('downtime is the time without a live primary, weighted by the share of slots', () => {
  fc.assert(
    fc.property(
      fc.array(fc.nat(2), { minLength: SHARDS, maxLength: SHARDS }),
      deathArbitrary,
      (places, { node, afterMs, replacedAfterMs }) => {
        const startMs = 100_000;
        const diedMs = startMs + afterMs;
        const dead = NODES[node];
        const successor = NODES[(node + 1) % 3];
        const outages = new Outages(startMs * 1000);
        let lostMs = 0;
        for (let nowMs = startMs; nowMs < diedMs + 6000; nowMs += TICK_MS) {
          const isDead = nowMs - diedMs > DEAD_MS;
          const fleet = {
            mayHoldLease: (id: NodeId) => id !== dead || !isDead,
            heardAgoMs: (id: NodeId) => {
              const lastMs = id === dead ? Math.min(nowMs, diedMs) : nowMs;
              return nowMs - Math.floor(lastMs / HEARTBEAT_MS) * HEARTBEAT_MS;
            },
          };
          const primaries = places.map((place, shard) =>
            place === node && nowMs >= diedMs + replacedAfterMs[shard] ? successor : NODES[place],
          );
          lostMs += outages.tick(mapOf(primaries), fleet, nowMs * 1000);
        }
        const own = replacedAfterMs.filter((_, shard) => places[shard] === node);
        const expectedMs = own.reduce((sum, ms) => sum + ms, 0) / SHARDS;
        const slackMs = (own.length * (HEARTBEAT_MS + TICK_MS)) / SHARDS;
        expect(Math.abs(lostMs - expectedMs)).toBeLessThanOrEqual(slackMs);
      },
    ),
  );
});

test('switching from a live primary is no downtime, even to a node not heard from yet', () => {
  const outages = new Outages(1_000_000);
  const fleet = {
    mayHoldLease: () => true,
    heardAgoMs: (id: NodeId) => (id === NODES[0] ? 10 : undefined),
  };
  expect(outages.tick(mapOf([NODES[0]]), fleet, 2_000_000)).toBe(0);
  expect(outages.tick(mapOf([NODES[1]]), fleet, 3_000_000)).toBe(0);
  expect(outages.isRecent(3_000_000)).toBe(false);
});

test('a gap between ticks counts as at most five seconds of downtime', () => {
  const outages = new Outages(0);
  const fleet = { mayHoldLease: () => false, heardAgoMs: () => undefined };
  expect(outages.tick(mapOf([null]), fleet, 1_000_000)).toBe(1000);
  expect(outages.tick(mapOf([null]), fleet, 3_600_000_000)).toBe(5000);
  expect(outages.tick(mapOf([NODES[0]]), fleet, 3_601_000_000)).toBe(1000);
  expect([outages.isRecent(3_605_000_000), outages.isRecent(3_607_000_000)]).toEqual([true, false]);
});
