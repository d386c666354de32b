import fc from 'fast-check';
import { expect, test } from 'vitest';
import { MARKS, POSITION_UNIT, readCursor, shardCursor } from './scan-cursor.ts';

test.each(Object.values(MARKS))(
  'a cursor keeps one of %i marks, and skips no position',
  (marks) => {
    const places = fc.record({
      slot: fc.nat(16_383),
      position: fc.nat(2 ** 32 - 1),
      mark: fc.nat(marks - 1),
    });
    fc.assert(
      fc.property(places, (place) => {
        const cursor = shardCursor({ ...place, marks });
        const rounding = marks === MARKS.long ? place.position % POSITION_UNIT : 0;
        const position = place.position - rounding;
        expect(Number.isSafeInteger(cursor)).toBe(true);
        expect(readCursor(String(cursor), undefined)).toEqual({ ...place, position, marks });
      }),
    );
  },
);
