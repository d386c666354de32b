/** Each database has its own eviction order. As in Redis, a namespace evicts as if they had one. */
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';

/** One use outweighs any idle time. */
const SECONDS_A_USE = 2 ** 32;

/** The database of `chosen`'s namespace whose next victim is worth least; in doubt, `chosen`. */
export function coldestDatabase(chosen: Domain, arena: Arena): Domain {
  let coldest = chosen;
  let worthLeast = worthOfVictim(chosen, arena);
  for (const domain of chosen.account.domains) {
    const worth = domain === chosen ? worthLeast : worthOfVictim(domain, arena);
    if (worth >= worthLeast || Number.isNaN(worth + worthLeast)) continue;
    coldest = domain;
    worthLeast = worth;
  }
  return coldest;
}

/** Infinity if it has no victim, and NaN if its victim cannot be compared. */
function worthOfVictim({ policy, policyName, evictableBytes }: Domain, arena: Arena): number {
  if (evictableBytes === 0) return Infinity;
  const ref = policy.peek?.() ?? policy.victim();
  if (ref === 0 || policyName.endsWith('random')) return NaN;
  if (policyName === 'volatile-ttl') return arena.deadline(ref);
  // TinyLFU's counters age with their own database's requests, so an idle one would keep its keys.
  const uses = policyName === 'tinylfu' ? 0 : (policy.frequency(ref) ?? 0);
  return uses * SECONDS_A_USE - policy.idleSeconds(ref);
}
