/** The policies by name. */
import { LfuPolicy } from './lfu.ts';
import { LruPolicy } from './lru.ts';
import { NearestDeadlinePolicy } from './nearest-deadline.ts';
import { NoEvictionPolicy } from './no-eviction.ts';
import type { PolicyName } from './policy-names.ts';
import type { EvictionPolicy, PolicyLinks } from './policy.ts';
import { RandomPolicy } from './random.ts';
import type { ChunkSource } from './table-chunks.ts';
import { TinyLfuPolicy } from './tiny-lfu.ts';
import { VolatilePolicy } from './volatile.ts';

/**
 * @param seed 32 bits, for the randomized policies
 * @param memory for tables that grow with the records
 */
export function createPolicy(
  name: PolicyName,
  links: PolicyLinks,
  seed: number,
  memory?: ChunkSource,
): EvictionPolicy {
  switch (name) {
    case 'lru':
    case 'allkeys-lru':
      return new LruPolicy(links);
    case 'lfu':
    case 'allkeys-lfu':
      return new LfuPolicy(links, seed);
    case 'tinylfu':
      return new TinyLfuPolicy(links, seed, undefined, memory);
    case 'noeviction':
      return new NoEvictionPolicy(links);
    case 'allkeys-random':
      return new RandomPolicy(links, seed);
    case 'volatile-lru':
      return new VolatilePolicy(links, new LruPolicy(links));
    case 'volatile-lfu':
      return new VolatilePolicy(links, new LfuPolicy(links, seed));
    case 'volatile-random':
      return new VolatilePolicy(links, new RandomPolicy(links, seed));
    case 'volatile-ttl':
      return new VolatilePolicy(links, new NearestDeadlinePolicy(links));
  }
}
