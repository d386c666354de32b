import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asEpoch, type ShardId } from '../../model/index.ts';
import { TrackingCoverage } from './tracking-coverage.ts';
import { idOf, mapOf } from './test-support.ts';

const SELF = idOf('a');
const OTHER = idOf('b');
const STALE_MS_MAX = 10;

/** The node's role for its one shard, and whether it receives the shard's changes. */
const moments = fc.array(
  fc.record({
    role: fc.constantFrom('primary', 'replica', 'none'),
    epoch: fc.constantFrom(1, 2),
    isOpen: fc.boolean(),
    lagMs: fc.constantFrom(0, STALE_MS_MAX, STALE_MS_MAX + 1),
  }),
  { minLength: 1, maxLength: 8 },
);

test('client caches are invalidated as soon as the node can no longer track changes', () => {
  fc.assert(
    fc.property(moments, (all) => {
      let now = all[0];
      const coverage = new TrackingCoverage({
        self: SELF,
        isOpenAt: () => now.isOpen,
        leaseUntilUs: () => -now.lagMs * 1000,
        lagMsOf: (_shard: ShardId) => now.lagMs,
        staleMsMax: STALE_MS_MAX,
      });
      /** Whether clients have cached reads from the primary, or from a replica. */
      let knows = { ofPrimary: false, ofCopy: false };
      let epoch = 0;
      for (now of all) {
        const isPrimary = now.role === 'primary' && now.isOpen;
        const hears = isPrimary || (now.role !== 'none' && now.lagMs <= STALE_MS_MAX);
        const isWarned = {
          ofPrimary: knows.ofPrimary && !(isPrimary && now.epoch === epoch),
          ofCopy: knows.ofCopy && !hears,
        };
        const { shards } = mapOf(
          now.epoch,
          [now.role === 'primary' ? SELF : OTHER],
          now.role === 'replica' ? [SELF] : [],
        );
        const stale = coverage.tick(shards, 0);
        if (isWarned.ofPrimary) expect(stale).toBe('all');
        else if (isWarned.ofCopy) expect(stale).toBe('replica readers');
        else expect(stale).toBe('none');
        knows = { ofPrimary: isPrimary, ofCopy: hears && !isPrimary };
        epoch = asEpoch(now.epoch);
      }
    }),
  );
});
