import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  asEpoch,
  asShardId,
  roleOf,
  shardSlots,
  SLOT_COUNT,
  type Shard,
  type ShardMap,
} from '../../model/index.ts';
import { SHARD_ROLE, Routing } from './routing.ts';
import { factsOf, idOf } from '../cluster/test-support.ts';

const DIGITS = ['a', 'b', 'c', 'd'];
const IDS = DIGITS.map(idOf);
const [SELF] = IDS;
const NODES = DIGITS.map((digit, index) => factsOf(digit, 7400 + index));

/** Any valid map over a subset of four nodes, including shards without a primary. */
const maps: fc.Arbitrary<ShardMap> = fc.integer({ min: 1, max: 40 }).chain((count) =>
  fc
    .array(
      fc.tuple(
        fc.shuffledSubarray(IDS, { minLength: 1 }),
        fc.integer({ min: 0, max: 3 }),
        fc.boolean(),
      ),
      { minLength: count, maxLength: count },
    )
    .map((picks) => ({
      epoch: asEpoch(9),
      shards: shardSlots(count).map((slots, index): Shard => {
        const [[first, ...rest], learners, isServed] = picks[index];
        return {
          id: asShardId(index),
          ...slots,
          primary: isServed ? first : null,
          replicas: rest.slice(learners),
          learners: rest.slice(0, learners),
          epoch: asEpoch(4),
        };
      }),
    })),
);

const slot = fc.integer({ min: 0, max: SLOT_COUNT - 1 });
const situations = fc.record({
  isWrite: fc.boolean(),
  takesStale: fc.boolean(),
  isToReplica: fc.boolean(),
  isLeased: fc.boolean(),
  isLeaseDue: fc.boolean(),
  isFresh: fc.boolean(),
  isFrozen: fc.boolean(),
  namesChannels: fc.boolean(),
});

describe('routing', () => {
  test('serves, redirects or rejects according to the map, the lease and the client', () => {
    fc.assert(
      fc.property(maps, slot, situations, (map, at, situation) => {
        const { isWrite, takesStale, isToReplica, isLeased, isLeaseDue, isFresh, isFrozen } =
          situation;
        const isOfChannels = situation.namesChannels && !isWrite;
        const routing = new Routing(SELF);
        routing.apply(map, NODES);
        const shard = map.shards.find((one) => one.slotFirst <= at && at <= one.slotLast);
        if (shard === undefined) throw new Error('a map covers all slots');
        routing.setFrozen(shard.id, isFrozen);
        const verdict = routing.decide(
          at,
          { isWrite, takesStale, isToReplica, isOfChannels },
          { isLeased, isLeaseDue, staleMs: () => (isFresh ? 10 : 11), staleMsMax: 10 },
        );
        const staleRead = takesStale && !isWrite;
        const role = roleOf(shard, SELF);
        const primary = NODES.find(({ id }) => id === shard.primary);
        const moved =
          primary === undefined
            ? 'CLUSTERDOWN Hash slot not served'
            : `MOVED ${at} 127.0.0.1:${primary.port}`;
        if (isToReplica) {
          const isServed = role === 'replica' && (isOfChannels || (staleRead && isFresh));
          expect(verdict).toEqual(isServed ? { kind: 'serve' } : { kind: 'refuse', text: moved });
        } else if (role === 'primary' && isLeased) {
          const kind = isFrozen && !staleRead ? 'hold' : 'serve';
          expect(verdict.kind).toBe(kind);
        } else if ((role === 'primary' || role === 'replica') && staleRead && isFresh) {
          expect(verdict.kind).toBe('serve');
        } else if (role === 'primary' && isLeaseDue) {
          expect(verdict).toEqual({ kind: 'hold', shard: shard.id });
        } else {
          const text = role === 'primary' ? 'CLUSTERDOWN The cluster is down' : moved;
          expect(verdict).toEqual({ kind: 'refuse', text });
        }
        expect(routing.shardRoles[routing.shardBySlot[at]] === SHARD_ROLE.primary).toBe(
          role === 'primary' && !isFrozen,
        );
        expect(routing.isPrimaryOf(at)).toBe(role === 'primary');
      }),
      { numRuns: 500 },
    );
  });

  test('is down for every slot before there is a map', () => {
    const routing = new Routing(SELF);
    const conditions = { isLeased: true, isLeaseDue: false, staleMs: () => 0, staleMsMax: 10 };
    const verdict = routing.decide(
      5,
      { isWrite: false, takesStale: true, isToReplica: false, isOfChannels: false },
      conditions,
    );
    expect(verdict).toEqual({ kind: 'refuse', text: 'CLUSTERDOWN The cluster is down' });
    expect(routing.isPrimaryOf(5)).toBe(false);
  });

  test('keeps operation counts across a map change', () => {
    fc.assert(
      fc.property(maps, (map) => {
        const routing = new Routing(SELF);
        routing.apply(map, NODES);
        routing.operations[0] = 7;
        routing.apply({ ...map, epoch: asEpoch(10) }, NODES);
        expect(routing.operations[0]).toBe(7);
      }),
      { numRuns: 20 },
    );
  });
});
