import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TransientSet } from './transient-set.ts';

test('it has the members of a Set, in the same order', () => {
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(20)), { minLength: 600, maxLength: 900 });
  const property = fc.property(steps, (drawn) => {
    const [set, model] = [new TransientSet<number>(), new Set<number>()];
    for (const [isAdded, member] of drawn) {
      for (const each of [set, model]) {
        if (isAdded) each.add(member);
        else each.delete(member);
      }
    }
    expect([set.size, set.first, set.toArray()]).toEqual([model.size, [...model][0], [...model]]);
  });
  fc.assert(property, { numRuns: 10 });
});
