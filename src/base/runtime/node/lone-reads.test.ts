import fc from 'fast-check';
import { expect, it } from 'vitest';
import { LoneReads } from './lone-reads.ts';

it('takes only the first read of a poll for a lone one, and only after a lone one', () => {
  const poll = fc.record({ hasWaited: fc.boolean(), reads: fc.integer({ min: 1, max: 3 }) });
  fc.assert(
    fc.property(fc.array(poll), (polls) => {
      let idleMs = 0;
      const lone = new LoneReads(() => idleMs);
      lone.isOn = true;
      for (const [at, { hasWaited, reads }] of polls.entries()) {
        if (hasWaited) idleMs += 0.01;
        const isSparse =
          hasWaited && at > 0 && polls[at - 1].hasWaited && polls[at - 1].reads === 1;
        const answers = Array.from({ length: reads }, () => lone.isAlone());
        expect(answers).toEqual(answers.map((_, read) => read === 0 && isSparse));
      }
    }),
  );
});
