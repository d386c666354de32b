import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ArrayLinks } from './array-links.ts';
import { createPolicy } from './create-policy.ts';
import { Exclusion, UNDECIDED } from './exclusion.ts';
import { POLICY_NAMES, type PolicyName } from './policy-names.ts';
import { hashOf } from './test-support.ts';

interface Run {
  readonly count: number;
  readonly isKept: boolean;
  readonly seconds: number;
  readonly accesses: number;
}

const run: fc.Arbitrary<Run> = fc.record({
  count: fc.integer({ min: 1, max: 8 }),
  isKept: fc.boolean(),
  seconds: fc.constantFrom(5, 6, 3000, 2 ** 29),
  accesses: fc.nat(3),
});

/** Evicts all that it can, and keeps one more record after each. */
function evictAll(name: PolicyName, runs: readonly Run[]) {
  const links = new ArrayLinks(100_000);
  const policy = createPolicy(name, links, 1);
  const [kept, others] = [new Set<number>(), new Set<number>()];
  const add = ({ isKept, seconds, accesses }: Run): void => {
    const hash = hashOf(kept.size + others.size);
    const ref = links.add(hash, 1);
    links.setDeadline(ref, seconds);
    policy.inserted(ref, hash);
    for (let left = accesses; left > 0; left--) policy.accessed(ref, hash);
    (isKept ? kept : others).add(ref);
    // Some hashes collide.
    pins.count = Math.floor(kept.size * 0.99);
  };
  const pins = { count: 0 };
  for (const each of runs) for (let left = each.count; left > 0; left--) add(each);
  const result = { looks: 0, undecided: 0, deadlines: new Array<number>() };
  const exclusion = new Exclusion((ref) => ++result.looks > 0 && kept.has(ref), pins);
  for (;;) {
    policy.victim();
    const ref = policy.victimExcept?.(exclusion) ?? 0;
    if (ref === 0) return { ...result, left: others.size, keptCount: kept.size };
    if (ref === UNDECIDED) {
      result.undecided++;
      continue;
    }
    expect(others.delete(ref)).toBe(true);
    result.deadlines.push(links.deadlineSeconds(ref));
    policy.removed(ref, links.hash(ref));
    add({ ...runs[0], isKept: true });
  }
}

const VOLATILE = POLICY_NAMES.filter((name) => name.startsWith('volatile'));

test.each(VOLATILE)('%s finds every record that is not kept', (name) => {
  const property = fc.property(fc.array(run, { minLength: 1 }), (runs) => {
    const { left, deadlines } = evictAll(name, runs);
    expect(left).toBe(0);
    if (name === 'volatile-ttl') expect(deadlines).toEqual(deadlines.toSorted((a, b) => a - b));
  });
  fc.assert(property);
});

test.each(VOLATILE)('%s passes many kept records in several searches, and few times', (name) => {
  const alike = { seconds: 5, accesses: 0 };
  const { left, looks, undecided, keptCount } = evictAll(name, [
    { ...alike, count: 40_000, isKept: true },
    { ...alike, count: 1000, isKept: false },
  ]);
  expect(left).toBe(0);
  expect(undecided).toBeGreaterThan(1);
  expect(looks).toBeLessThan(3 * keptCount);
});
