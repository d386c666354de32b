/** How a suspended request has changed its namespace's key counts, so that reports can leave that out. */
import type { Domain } from '../../engine/index.ts';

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

/** Adds the changes since the mark. */
export function countAddedKeys({ account }: Domain): void {
  for (const domain of account.domains) {
    domain.addedItems += domain.items - domain.markedItems;
    domain.addedVolatileItems += domain.volatileItems - domain.markedVolatileItems;
  }
}

/** Call after the last slice. */
export function forgetAddedKeys({ account }: Domain): void {
  for (const domain of account.domains) domain.addedItems = domain.addedVolatileItems = 0;
}
