import fc from 'fast-check';
import { expect, test } from 'vitest';
import { MARKS, POSITION_UNIT, readCursor, shardCursor } from './scan-cursor.ts';

/** How version 0.2.0 decodes a cursor of a scan that goes shard by shard. */
const asReleased = (cursor: number) => ({
  slot: Math.floor(cursor / 2 ** 39),
  position: Math.floor((cursor % 2 ** 39) / 32) % 2 ** 32,
});

test.each(Object.values(MARKS))(
  'a cursor keeps one of %i marks, and neither this version nor 0.2.0 skips a position',
  (marks) => {
    const places = fc.record({
      slot: fc.nat(16_383),
      position: fc.oneof(fc.nat(2 * POSITION_UNIT), fc.nat(2 ** 32 - 1)),
      mark: fc.nat(marks - 1),
    });
    fc.assert(
      fc.property(places, (place) => {
        const cursor = shardCursor({ ...place, marks });
        const read = readCursor(String(cursor), undefined);
        const { slot, position } = asReleased(cursor);
        expect(Number.isSafeInteger(cursor)).toBe(true);
        expect(slot).toBe(place.slot);
        expect(place.position - position).toBeGreaterThanOrEqual(0);
        expect(place.position - position).toBeLessThan(marks === MARKS.long ? POSITION_UNIT : 1);
        // A shard's start is the same at every node.
        expect(read).toMatchObject(
          position === 0 ? { slot, position } : { ...place, position, marks },
        );
      }),
    );
  },
);
