/** Picks a random unexpired record of a domain. */
import type { Random } from '../base/runtime/index.ts';
import type { Domain } from './domain.ts';

/** Gives up after drawing this many expired records that cannot be removed yet. */
const PASSED_MAX = 1000;

/**
 * @param lives whether a record is unexpired; removes an expired one if allowed
 * @returns 0 if there is none, or too few among the retained expired records
 */
export function randomRecord(
  domain: Domain,
  random: Random,
  lives: (ref: number) => boolean,
): number {
  for (let passed = 0; domain.items > 0 && passed < PASSED_MAX;) {
    const ref = domain.index.sample(random.uint32());
    if (ref === 0) continue;
    const { items } = domain;
    if (lives(ref)) return ref;
    if (domain.items === items) passed++;
  }
  return 0;
}
