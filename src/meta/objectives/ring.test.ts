import { deepEqual } from 'node:assert/strict';
import fc from 'fast-check';
import { test } from 'vitest';
import { Ring } from './ring.ts';

const BUCKET_MS = 100;
const BUCKETS = 4;

const addition = fc.record({
  passedMs: fc.oneof(fc.nat(BUCKET_MS), fc.nat(20 * BUCKET_MS)),
  all: fc.nat(9),
  isWrittenDown: fc.boolean(),
});

test('a ring sums its newest buckets, also after being saved and restored', () => {
  fc.assert(
    fc.property(fc.array(addition), fc.nat(BUCKETS), (additions, asked) => {
      let ring = new Ring(BUCKET_MS, BUCKETS);
      let nowMs = 0;
      const added: Array<{ atMs: number; all: number }> = [];
      for (const { passedMs, all, isWrittenDown } of additions) {
        nowMs += passedMs;
        ring.add(nowMs, { all, bad: all / 2 });
        added.push({ atMs: nowMs, all });
        if (isWrittenDown) ring = new Ring(BUCKET_MS, BUCKETS, ring.record());
        const first = Math.floor(nowMs / BUCKET_MS) - asked;
        const inside = added.filter(({ atMs }) => Math.floor(atMs / BUCKET_MS) >= first);
        const sum = inside.reduce((total, one) => total + one.all, 0);
        deepEqual(ring.sum(nowMs, asked), { all: sum, bad: sum / 2 });
      }
    }),
  );
});
