import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asEpoch, asShardId, changeShards } from '../../model/index.ts';
import { Freezes } from './freezes.ts';
import { idOf, mapOf } from './test-support.ts';

const [SELF, OTHER] = ['a', 'b'].map(idOf);
const EPOCH = asEpoch(3);
const MOVED = asShardId(1);

const MAP = mapOf(EPOCH, [SELF, SELF, SELF], [OTHER]);

const order = fc.record({
  kind: fc.constantFrom('freeze' as const, 'thaw' as const),
  id: fc.integer({ min: 1, max: 12 }),
});

test('the newest freeze or thaw wins, regardless of arrival order', () => {
  // The leader gives each decision a unique revision, and may resend it.
  const orders = fc.array(order, { minLength: 1, maxLength: 14 }).map((list) => {
    const byId = new Map(list.map((one) => [one.id, one]));
    return list.map(({ id }) => byId.get(id) ?? list[0]);
  });
  fc.assert(
    fc.property(orders, (list) => {
      const freezes = new Freezes();
      for (const { kind, id } of list) {
        if (kind === 'thaw') freezes.thaw({ id, shard: MOVED, epoch: EPOCH });
        else freezes.freeze({ id, shard: MOVED, epoch: EPOCH }, MAP, SELF);
      }
      const youngest = list.toSorted((one, other) => other.id - one.id)[0];
      const expected = youngest.kind === 'freeze' ? youngest.id : undefined;
      expect(freezes.frozenBy(MOVED)).toBe(expected);
    }),
  );
});

test('a freeze is idempotent, and accepted only by the primary of its epoch', () => {
  const freezes = new Freezes();
  const push = { id: 5, shard: MOVED, epoch: EPOCH };
  expect(freezes.freeze({ ...push, epoch: asEpoch(2) }, MAP, SELF)).toBe(false);
  expect(freezes.freeze(push, MAP, OTHER)).toBe(false);
  expect(freezes.freeze({ ...push, shard: asShardId(9) }, MAP, SELF)).toBe(false);
  expect(freezes.freeze(push, MAP, SELF)).toBe(true);
  expect(freezes.freeze(push, MAP, SELF)).toBe(true);
});

test("a freeze outlasts another epoch's thaw, and a map that does not change its shard", () => {
  const freezes = new Freezes();
  freezes.freeze({ id: 5, shard: MOVED, epoch: EPOCH }, MAP, SELF);
  expect(freezes.thaw({ id: 6, shard: MOVED, epoch: asEpoch(4) })).toBe(false);
  const elsewhere = changeShards(MAP, [{ id: asShardId(0), primary: OTHER, replicas: [] }]);
  expect(freezes.mapChanged(elsewhere)).toEqual([]);
  expect(freezes.frozenBy(MOVED)).toBe(5);
  const here = changeShards(elsewhere, [{ id: MOVED, primary: OTHER, replicas: [] }]);
  expect(freezes.mapChanged(here)).toEqual([MOVED]);
  expect(freezes.frozenBy(MOVED)).toBeUndefined();
});
