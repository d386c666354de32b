/** How a suspended request has changed its namespace's key counts, so that `INFO` can leave that out. */
import type { Domain } from '../../engine/index.ts';

export type KeyCounts = Pick<Domain, 'items' | 'volatileItems'>;

export const NO_KEYS: KeyCounts = { items: 0, volatileItems: 0 };

/** Call before each slice of a request that may be suspended. */
export function markKeyCounts(domain: Domain): void {
  const { domains } = domain.account;
  // A short transaction would notice the iterator.
  if (domains.size === 1) mark(domain);
  else for (const each of domains) mark(each);
}

function mark(domain: Domain): void {
  domain.markedItems = domain.items;
  domain.markedVolatileItems = domain.volatileItems;
}

/** Adds the changes since the mark. Removals are negative. */
export function countAddedKeys({ account }: Domain, added: Map<Domain, KeyCounts>): void {
  for (const domain of account.domains) {
    const { items, volatileItems } = added.get(domain) ?? NO_KEYS;
    added.set(domain, {
      items: items + domain.items - domain.markedItems,
      volatileItems: volatileItems + domain.volatileItems - domain.markedVolatileItems,
    });
  }
}
