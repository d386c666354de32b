import type { Domain } from './domain.ts';
import type { Engine } from './engine.ts';

const SAMPLES = 16;
const DRAWS_MAX = 256;

/** The mean TTL of a few random records that have one. As in Redis, 0 means that none was found. */
export function averageTtlMs(engine: Engine, domain: Domain): number {
  let total = 0;
  let count = 0;
  for (let draw = 0; draw < DRAWS_MAX && count < SAMPLES; draw++) {
    if (domain.volatileItems === 0) break;
    const ref = engine.drawRecord(domain);
    const deadline = ref === 0 ? 0 : engine.arena.deadline(ref);
    if (deadline === 0) continue;
    total += deadline - engine.nowMs;
    count++;
  }
  return count === 0 ? 0 : Math.round(total / count);
}
